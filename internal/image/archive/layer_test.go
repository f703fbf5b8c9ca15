package archive_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// listLayer describes a tree: each path with its content, target or kind.
func listLayer(t *testing.T, dir string) string {
	var all []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		name := strings.TrimPrefix(strings.TrimPrefix(path, dir), "/")
		switch {
		case err != nil:
		case entry.IsDir() && archive.IsOpaque(path):
			all = append(all, name+"/:opaque")
		case entry.Type().IsRegular():
			text, _ := os.ReadFile(path)
			all = append(all, name+"="+string(text))
		case entry.Type() == fs.ModeSymlink:
			target, _ := os.Readlink(path)
			all = append(all, name+"->"+target)
		case entry.Type() == fs.ModeNamedPipe:
			all = append(all, name+":pipe")
		case !entry.IsDir():
			all = append(all, name+":whiteout")
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(all, " ")
}

func TestUnpackLayer(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	file, link := ocitest.File, ocitest.Symlink
	special := func(name string, kind byte, target string) ocitest.Entry {
		return ocitest.Entry{Header: tar.Header{Name: name, Typeflag: kind, Linkname: target, Devmajor: 8}}
	}
	for name, c := range map[string]struct {
		entries       []ocitest.Entry
		want, refusal string
	}{
		"empty":                 {},
		"absolute paths":        {entries: entries(ocitest.Dir("/"), file("/a", "1"), special("/b", tar.TypeLink, "/a")), want: "a=1 b=1"},
		"the last entry counts": {entries: entries(file("a", "1"), link("a", "x"), file("a", "2"), ocitest.Dir("d"), ocitest.Dir("d")), want: "a=2"},
		"a link that climbs":    {entries: entries(link("a", "../../etc")), want: "a->../../etc"},
		"devices and pipes":     {entries: entries(special("d/disk", tar.TypeBlock, ""), special("p", tar.TypeFifo, ""), special("q", tar.TypeLink, "p")), want: "p:pipe q:pipe"},
		"a whiteout":            {entries: entries(file("d/.wh.a", "")), want: "d/a:whiteout"},
		"deleted and created":   {entries: entries(file(".wh.a", ""), file("a", "1"), file("d/b", "2"), file(".wh.d", "")), want: "a=1 d/:opaque d/b=2"},
		"an opaque directory":   {entries: entries(file("d/a", "1"), file("d/.wh..wh..opq", ""), file("d/e/.wh.b", "")), want: "d/:opaque d/a=1"},
		"an opaque root":        {entries: entries(file(".wh..wh..opq", "")), want: "/:opaque"},
		"files of AUFS":         {entries: entries(file(".wh..wh.aufs", ""), file(".wh..wh.plnk/1.2", "x"))},

		"a path that climbs":       {entries: entries(file("/a/../../b", "")), refusal: "leads out"},
		"a whiteout of the parent": {entries: entries(file("d/.wh...", "")), refusal: "names no file"},
		"a whiteout behind a link": {entries: entries(link("d", "/etc"), file("d/.wh.passwd", "")), refusal: "behind the symbolic link"},
		"a link over a directory":  {entries: entries(file("d/.wh.a", ""), link("d", "/etc")), refusal: "appears twice"},
		"a hard link to the host":  {entries: entries(special("a", tar.TypeLink, "/etc/passwd")), refusal: "not an earlier file"},
	} {
		t.Run(name, func(t *testing.T) {
			layer, dir := ocitest.Layer(t, c.entries...), t.TempDir()
			checked, checkErr := archive.CheckLayer(t.Context(), bytes.NewReader(ocitest.Gzip(t, layer)), archive.Limits{})
			made, err := archive.UnpackLayer(t.Context(), dir, bytes.NewReader(layer), archive.Limits{})
			if c.refusal != "" {
				if err == nil || checkErr == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("got %v and %v, want %s", err, checkErr, c.refusal)
				}
				return
			}
			if err != nil || checked != made || made.Digest != ocitest.Digest(layer) {
				t.Fatalf("checked %+v, %v; unpacked %+v, %v", checked, checkErr, made, err)
			}
			if got := listLayer(t, dir); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestUnpackLayer_ZerosAreNoBomb(t *testing.T) {
	const size = 66 << 20
	packer, _ := zstd.NewWriter(nil) // fails only for options
	content := strings.Repeat("\x00", size-1<<20) + "x" + strings.Repeat("\x00", 1<<20-1)
	packed, dir := packer.EncodeAll(ocitest.Layer(t, ocitest.File("lastlog", content)), nil), t.TempDir()
	checked, checkErr := archive.CheckLayer(t.Context(), bytes.NewReader(packed), archive.Limits{})
	made, err := archive.UnpackLayer(t.Context(), dir, bytes.NewReader(packed), archive.Limits{})
	err = errors.Join(checkErr, err, archive.Limits{}.CheckSum(int64(len(packed)), made.Unpacked, 1))
	if err != nil || checked != made {
		t.Fatalf("checked %+v, unpacked %+v: %v", checked, made, err)
	}
	var info syscall.Stat_t
	got, _ := os.ReadFile(dir + "/lastlog")
	if syscall.Stat(dir+"/lastlog", &info) != nil || string(got) != content || info.Blocks*512 > 1<<20 {
		t.Errorf("the file differs, or is not sparse: %d bytes in %d blocks", len(got), info.Blocks)
	}
	if _, err := archive.CheckLayer(t.Context(), bytes.NewReader(packed), archive.Limits{Unpacked: size - 1}); err == nil {
		t.Error("zeros do not count against the size")
	}
	packed = packer.EncodeAll(ocitest.Layer(t, ocitest.File("bomb", strings.Repeat("x", size))), nil)
	if _, err := archive.CheckLayer(t.Context(), bytes.NewReader(packed), archive.Limits{}); err == nil {
		t.Error("other bytes do not count against the ratio")
	}
}

func entries(all ...ocitest.Entry) []ocitest.Entry { return all }

// What the server accepts, a node can unpack, and nothing is written beside the layer.
func FuzzLayer(f *testing.F) {
	f.Add([]byte{0, 1, 2, 1, 3, 2, 2, 0, 4})
	f.Add([]byte{2, 0, 9, 0, 3, 0, 0, 5, 0, 3, 1, 0, 4, 0, 0})
	names := []string{"a", "b", "a/b", "a/.wh.b", ".wh.a", "a/.wh..wh..opq", "/a", "a/b/c", "..", "../outside", "a/b/.wh.c"}
	kinds := []byte{tar.TypeReg, tar.TypeDir, tar.TypeSymlink, tar.TypeLink, tar.TypeChar, tar.TypeFifo}
	f.Fuzz(func(t *testing.T, choices []byte) {
		var all []ocitest.Entry
		for ; len(choices) >= 3 && len(all) < 12; choices = choices[3:] {
			h := tar.Header{Typeflag: kinds[int(choices[0])%len(kinds)], Name: names[int(choices[1])%len(names)]}
			h.Linkname = names[int(choices[2])%len(names)]
			all = append(all, ocitest.Entry{Header: h})
		}
		layer, beside := ocitest.Layer(t, all...), t.TempDir()
		if err := os.Mkdir(beside+"/layer", 0o755); err != nil {
			t.Fatal(err)
		}
		_, checkErr := archive.CheckLayer(t.Context(), bytes.NewReader(layer), archive.Limits{})
		_, err := archive.UnpackLayer(t.Context(), beside+"/layer", bytes.NewReader(layer), archive.Limits{})
		_, refused := errors.AsType[*archive.Refused](err)
		if there, _ := os.ReadDir(beside); len(there) != 1 || (err == nil) != (checkErr == nil) || err != nil && !refused {
			t.Errorf("checked: %v; unpacked: %v; beside it: %v", checkErr, err, there)
		}
	})
}
