package reflink_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/volume/reflink"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func contentsOf(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	check(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(name)
		files[strings.TrimPrefix(name, dir+"/")] = string(content)
		return err
	}))
	return files
}

// settledNow returns a time after all changes so far, once the clock of file times has reached it.
func settledNow(t *testing.T) time.Time {
	now := time.Now()
	for tick := (unix.Timespec{}); tick.Nano() <= now.UnixNano(); {
		check(t, unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &tick))
	}
	return now
}

func TestPlain_EqualsTheOriginalAfterEachUpdate(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()+"/copy"
	large := make([]byte, 17<<20+5) // for two workers
	rand.Read(large)
	c := reflink.NewPlain(from, to, nil)
	write := func(name string, content []byte) error { return os.WriteFile(from+"/"+name, content, 0o600) }
	update := func(change string, errs ...error) {
		t.Helper()
		check(t, errs...)
		_, err := c.Update(t.Context())
		check(t, err)
		if !maps.Equal(contentsOf(t, from), contentsOf(t, to)) {
			t.Fatalf("the copy differs after %s", change)
		}
	}
	update("the first files", write("large", large), write("a", []byte("one")), os.Chmod(from+"/a", 0o400))
	clear(large[8000:70000])
	large[len(large)-1]++
	update("zeros and a last byte", write("large", large))
	update("a truncation", write("large", large[:300_000]))
	update("a hole at the end", os.Truncate(from+"/large", 600_000))
	update("a second name", os.Link(from+"/large", from+"/link"))
	update("the end of the link", os.Remove(from+"/link"), write("link", []byte("own")))

	file, err := os.OpenFile(from+"/large", os.O_RDWR, 0)
	check(t, err)
	defer file.Close()
	mapped, err := unix.Mmap(int(file.Fd()), 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	check(t, err)
	defer func() { _ = unix.Munmap(mapped) }()
	var system unix.Statfs_t
	check(t, unix.Statfs(from, &system))
	if system.Type != unix.TMPFS_MAGIC { // there no write changes a time, so a backup notes none
		c.NoteSettled(settledNow(t))
	}
	for range 2 { // the second write changes no time
		mapped[0]++
		settledNow(t)
		update("a write to mapped memory")
	}
}

func TestPlain_OnlyUnchangedFilesGetStandIns(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()+"/copy"
	text, old := bytes.Repeat([]byte("x"), 8192), time.Unix(1000, 0)
	check(t, os.Mkdir(from+"/dir", 0o700))
	for _, name := range []string{"still", "hidden", "late", "dir/moved"} {
		check(t, os.WriteFile(from+"/"+name, text, 0o600), os.Chtimes(from+"/"+name, old, old))
	}
	earlier, whole := reflink.Scan(from, nil, settledNow(t))
	other := bytes.Repeat([]byte("y"), len(text))
	check(t, os.WriteFile(from+"/hidden", other, 0o600), os.Chtimes(from+"/hidden", old, old))
	check(t, os.Rename(from+"/dir", from+"/renamed"))
	var still unix.Stat_t
	check(t, unix.Stat(from+"/still", &still))
	size := reflink.Size{Bytes: whole.Bytes - 2*still.Blocks*512, Inodes: 6}
	if _, needed := reflink.Scan(from, earlier, settledNow(t)); needed == whole || needed != size {
		t.Errorf("with two stand-ins, a copy of %+v needs %+v, want %+v", whole, needed, size)
	}

	c := reflink.NewPlain(from, to, earlier)
	c.NoteSettled(settledNow(t))
	_, err := c.Update(t.Context())
	check(t, err, os.WriteFile(from+"/late", other, 0o600))
	_, err = c.Update(t.Context())
	check(t, err)
	want := contentsOf(t, from)
	want["still"] = string(make([]byte, len(text)))
	if !maps.Equal(want, contentsOf(t, to)) || c.CountUnchanged() != 1 {
		t.Errorf("%d files count as unchanged, or the stand-in is not only the file still", c.CountUnchanged())
	}
}
