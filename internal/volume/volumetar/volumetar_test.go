package volumetar_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/volume/volumetar"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sh(t testing.TB, dir, script string) []byte {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	check(t, err)
	return out
}

func pack(t *testing.T, dir string, to io.Writer) volumetar.Summary {
	root, err := os.OpenRoot(dir)
	check(t, err)
	defer root.Close()
	w := tar.NewWriter(to)
	summary, err := volumetar.Pack(t.Context(), w, root, ".")
	check(t, errors.Join(err, w.Close()))
	return summary
}

func TestCopy_AgreesWithGNUTar(t *testing.T) {
	tier.Require(t, tier.Full, tier.ContainerRoot)
	from := t.TempDir()
	sh(t, from, `mkdir d; echo a >d/a; ln d/a same; ln -s ../../out link; mkfifo pipe; echo b >$(printf 'b\377')
		truncate -s 8M holes; [ $(id -u) != 0 ] || chown -h 70:71 . d/a link; chmod 4750 d/a; chmod 2750 .; touch -d @7 d`)
	check(t, unix.Setxattr(from+"/d", "user.tag", []byte("a\x00b"), 0))
	describe := func(dir string) string {
		tag := make([]byte, 3)
		_, err := unix.Getxattr(dir+"/d", "user.tag", tag)
		check(t, err)
		return string(tag) + string(sh(t, dir, `find . -printf '%p %y %m %U:%G %n %l\n' | sort; stat -c %Y d; cksum holes same b*`))
	}
	var ours bytes.Buffer
	if summary := pack(t, from, &ours); summary.Changed != "" {
		t.Errorf("%s counts as changed", summary.Changed)
	}
	for name, archive := range map[string][]byte{"ours": ours.Bytes(), "GNU": sh(t, from, "tar -czS --xattrs .")} {
		to := t.TempDir()
		_, err := volumetar.Unpack(t.Context(), to, bytes.NewReader(archive))
		check(t, err)
		if got, want := describe(to), describe(from); got != want {
			t.Errorf("%s: got\n%swant\n%s", name, got, want)
		}
		sh(t, to, "test $(stat -c %b holes) -lt 100")
	}
	to := t.TempDir()
	check(t, os.WriteFile(to+"/ours.tar", ours.Bytes(), 0o600))
	sh(t, to, "mkdir x; tar -xp --xattrs -f ours.tar -C x")
	if got, want := describe(to+"/x"), describe(from); got != want {
		t.Errorf("GNU tar extracts\n%swant\n%s", got, want)
	}
}

func TestUnpack_RefusesEveryPartOfAStream(t *testing.T) {
	for _, flags := range []string{"-c", "-cz"} {
		whole := sh(t, t.TempDir(), "echo a >a; head -c 2048 /dev/zero >b; tar -b1 "+flags+" a b | cat")
		whole = whole[:max(len(bytes.TrimRight(whole, "\x00")), len(whole)*(3-len(flags)))] // tar pads gzip too
		for n := 0; n < len(whole); n += max(len(whole)/18, 1) {
			if _, err := volumetar.Unpack(t.Context(), t.TempDir(), bytes.NewReader(whole[:n])); err == nil {
				t.Errorf("tar %s: %d of %d bytes pass for all", flags, n, len(whole))
			}
		}
	}
}

func TestUnpack_NamesTheCause(t *testing.T) {
	for script, want := range map[string]string{
		"true":                                "is empty",
		"seq 1000":                            "not a tar file",
		"tar -c -T /dev/null":                 "no entries",
		"touch a; tar -c a; tar -c a":         "more data",
		"touch a; tar -cP $PWD/a":             "outside",
		"ln -s $PWD l; touch a; tar -c l l/a": `"l/a"`,
	} {
		_, err := volumetar.Unpack(t.Context(), t.TempDir(), bytes.NewReader(sh(t, t.TempDir(), script)))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", script, err, want)
		}
	}
}

// truncater empties a file when its header is written.
type truncater string

func (file truncater) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("db\x00")) {
		return len(p), os.Truncate(string(file), 0)
	}
	return len(p), nil
}

func TestPack_NamesAFileThatChanges(t *testing.T) {
	dir := t.TempDir()
	sh(t, dir, "echo rows >db")
	if got := pack(t, dir, truncater(dir+"/db")).Changed; got != "db" {
		t.Errorf("got %q", got)
	}
}
