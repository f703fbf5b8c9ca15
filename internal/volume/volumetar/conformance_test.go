package volumetar_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/treetest"
	"github.com/muster-cloud/muster/internal/volume/volumetar"
)

func TestTreeConformance(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	treetest.Run(t, treetest.Copier{
		Copy: func(t *testing.T, from, to string) error {
			var packed bytes.Buffer
			pack(t, from, &packed)
			check(t, os.Mkdir(to, 0o700))
			_, err := volumetar.Unpack(t.Context(), to, &packed)
			return err
		},
		Drops: treetest.Reasons{
			"tar has no type for them":                   {treetest.Sockets},
			"an import must not give access to hardware": {treetest.Devices},
			"they are read from open files":              {treetest.LinkAttributes},
		},
	})
}

// The upper directory of a real overlayfs hides the same files after its copy, also by way of GNU tar.
func TestTreeConformance_DeletedFilesStayDeleted(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	dir := t.TempDir()
	smalldisk.Mount(t, dir, 32)
	inOverlay := func(upper, script string) string {
		return string(sh(t, dir, `mount -t overlay -o index=off,lowerdir=lower,workdir=work,upperdir=`+upper+` none view
			trap 'umount view' EXIT; (cd view; `+script+`)`))
	}
	sh(t, dir, "mkdir -p lower/d upper work view ours gnu by-gnu; touch lower/a lower/b lower/kept lower/d/old")
	inOverlay("upper", "rm -r a b d; mkdir d; touch d/new")
	sh(t, dir, "mknod upper/null c 1 3; mknod upper/block b 0 0")
	var ours bytes.Buffer
	pack(t, dir+"/upper", &ours)
	check(t, os.WriteFile(dir+"/ours.tar", ours.Bytes(), 0o600))
	sh(t, dir, "tar -x --xattrs --xattrs-include='*' -f ours.tar -C by-gnu")
	for name, packed := range map[string][]byte{"ours": ours.Bytes(), "gnu": sh(t, dir, "tar -c --xattrs -C upper .")} {
		_, err := volumetar.Unpack(t.Context(), dir+"/"+name, bytes.NewReader(packed))
		check(t, err)
	}
	for _, upper := range []string{"ours", "gnu", "by-gnu"} {
		if got, want := inOverlay(upper, "echo * d/*"), "d kept d/new\n"; got != want {
			t.Errorf("%s shows %q, want %q", upper, got, want)
		}
	}
}
