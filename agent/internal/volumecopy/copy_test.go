package volumecopy_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/volumecopy"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// pair is a volume and its copy.
type pair struct {
	*volumecopy.Copy
	t      *testing.T
	from   string
	age    time.Duration // that the source's clock adds to all files
	source *volumecopy.Source
	before func(call int) error // runs before each request of a pass
	calls  int
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newPair fills a volume by a script. It is in /var/tmp, because the times of a tmpfs are never trusted.
func newPair(t *testing.T, script string) *pair {
	t.Setenv("TMPDIR", "/var/tmp")
	p := &pair{t: t, from: t.TempDir(), before: func(int) error { return nil }}
	var turn sync.Mutex
	p.Copy = &volumecopy.Copy{Dir: t.TempDir(), Call: func(ctx context.Context, request []byte) ([]byte, error) {
		turn.Lock()
		defer turn.Unlock()
		p.calls++
		if err := p.before(p.calls); err != nil {
			return nil, err
		}
		return p.source.Answer(ctx, request), nil
	}}
	p.restartSource()
	check(t, p.run(script))
	return p
}

func (p *pair) restartSource() {
	p.source = &volumecopy.Source{
		Locate: func(context.Context, string, bool) (string, error) { return p.from, nil },
		Now:    func() time.Time { return time.Now().Add(p.age) },
	}
}

// run runs a script in the volume, and lets the kernel's clock tick.
func (p *pair) run(script string) error {
	c := exec.Command("sh", "-ec", script+"\nsleep 0.02")
	c.Dir = p.from
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// afterList runs a script once, between the list and the content of the next pass.
func (p *pair) afterList(script string) {
	run := sync.OnceValue(func() error { return p.run(script) })
	p.before = func(call int) error {
		if call == 2 {
			return run()
		}
		return nil
	}
}

func (p *pair) update(final bool) volumecopy.Stats {
	p.t.Helper()
	p.calls = 0
	stats, err := p.Update(p.t.Context(), final)
	check(p.t, err)
	if final {
		if diff := cmp.Diff(describe(p.t, p.from), describe(p.t, p.Dir)); diff != "" {
			p.t.Errorf("the copy differs:\n%s", diff)
		}
	}
	return stats
}

func describe(t *testing.T, root string) (lines []string) {
	first, buffer := map[uint64]string{}, make([]byte, 4096)
	check(t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		var s unix.Stat_t
		check(t, errors.Join(err, unix.Lstat(path, &s)))
		name := strings.TrimPrefix(path, root)
		target, _ := os.Readlink(path)
		line := fmt.Sprintf("%q %o %d:%d %v %q %q", name, s.Mode, s.Uid, s.Gid, s.Mtim, target, first[s.Ino])
		first[s.Ino] = name
		if d.Type().IsRegular() {
			data, err := os.ReadFile(path)
			check(t, err)
			line += fmt.Sprintf(" %x, %d MiB on disk", sha256.Sum256(data), s.Blocks>>11)
		}
		n, _ := unix.Llistxattr(path, buffer)
		for _, attribute := range slices.Sorted(strings.SplitSeq(string(buffer[:max(n, 0)]), "\x00")) {
			n, _ := unix.Lgetxattr(path, attribute, buffer)
			line += fmt.Sprintf(" %s=%q", attribute, buffer[:max(n, 0)])
		}
		lines = append(lines, line)
		return nil
	}))
	return lines
}

func TestUpdate_KeepsEveryKindOfFileThroughEveryChange(t *testing.T) {
	tier.Require(t, tier.Full, tier.ContainerRoot)
	p := newPair(t, `mkdir -p dir/deep empty to-file
		for f in a c d gone to-dir same-time setuid to-file/x "$(printf 'dir/\377\n x')"; do echo "$f" > "$f"; done
		ln a dir/deep/a2; ln a a3; ln -s /nowhere out; ln -s a link; ln -P link link2; mkfifo pipe; : > none
		head -c 2200000 /dev/urandom > big; cp big to-sparse; cp big shrinks
		truncate -s 5M sparse; echo middle >> sparse; truncate -s 9M sparse
		if [ "$(id -u)" = 0 ]; then chown -h 70:71 . setuid out dir; fi
		chmod 6755 setuid; chmod 1770 dir; touch -h -d '1960-01-02 03:04:05.123456789' out dir same-time`)
	p.age = time.Hour
	for _, name := range []string{".", "a", "dir", "big"} {
		check(t, unix.Setxattr(filepath.Join(p.from, name), "user.note", []byte("\x00"+name), 0))
	}
	p.update(true)
	p.update(false)
	check(t, unix.Removexattr(filepath.Join(p.from, "big"), "user.note"))
	check(t, p.run(`rm -r gone to-dir to-file a3; mkdir to-dir; echo > to-file; echo own > a3; ln -f c d; ln -sf c link
		echo SAME-TIME > same-time; touch -h -r out same-time; echo more >> setuid; chmod 6755 setuid; mv dir moved
		: > to-sparse; truncate -s 2M to-sparse; echo end >> to-sparse; truncate -s 100 shrinks; chmod 600 pipe`))
	p.update(true)
}

func TestUpdate_SendsOnlyChangedBlocks(t *testing.T) {
	for name, c := range map[string]struct {
		age      time.Duration
		restarts bool
		compared int
	}{
		"old files are skipped":                   {time.Hour, false, 1},
		"files of the last tick are compared":     {0, false, 3},
		"after a restart, all files are compared": {time.Hour, true, 3},
	} {
		t.Run(name, func(t *testing.T) {
			began := time.Now()
			p := newPair(t, `for f in a b c; do head -c 1000000 /dev/urandom > $f; done`)
			p.source.Now = func() time.Time { return began.Add(time.Second + c.age) }
			p.update(false)
			check(t, p.run(`echo changed | dd of=b bs=1 seek=70000 conv=notrunc`))
			if c.restarts {
				p.Copy = &volumecopy.Copy{Dir: p.Dir, Call: p.Call}
			}
			if got, want := p.update(true), (volumecopy.Stats{Compared: c.compared, Received: 64 << 10}); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestUpdate_NoticesWritesToAMappedFile(t *testing.T) {
	tier.Require(t, tier.Quick, tier.SharedMemory)
	p := newPair(t, `echo data > db`)
	p.age = time.Hour
	f, err := os.OpenFile(filepath.Join(p.from, "db"), os.O_RDWR, 0)
	check(t, err)
	defer f.Close()
	page, err := unix.Mmap(int(f.Fd()), 0, 4, unix.PROT_WRITE, unix.MAP_SHARED)
	check(t, err)
	page[0] = '1'
	check(t, p.run(":"))
	p.Dir, err = os.MkdirTemp("/dev/shm", "copy") // writing the copy to its disk must not clean the page
	check(t, err)
	defer os.RemoveAll(p.Dir)
	p.update(false)
	page[0] = '2'
	check(t, unix.Munmap(page))
	p.update(true)
}

func TestUpdate_FollowsNoLinkThatReplacesAFile(t *testing.T) {
	p := newPair(t, `mkdir dir ../outside; echo outside > ../outside/f; echo inside. | tee dir/f g h`)
	p.age = time.Hour
	outside := describe(t, p.from+"/../outside")
	p.afterList(`mv dir away; ln -s ../outside dir; ln -sf ../outside/f g; rm h; mkfifo h`)
	if stats := p.update(false); stats.Received > 0 {
		t.Errorf("%d bytes were read through links", stats.Received)
	}
	check(t, p.run(`rm dir; mv away dir`)) // dir/f has the times with which it was listed
	p.update(true)
	check(t, p.run(`rm g; echo inside. > g`))
	p.update(true)
	if diff := cmp.Diff(outside, describe(t, p.from+"/../outside")); diff != "" {
		t.Errorf("the copy has written through a link:\n%s", diff)
	}
}

func TestUpdate_TheFinalPassRefusesAChangingFile(t *testing.T) {
	p := newPair(t, `echo one > log`)
	p.afterList(`echo two >> log`)
	if _, err := p.Update(t.Context(), true); err == nil || !strings.Contains(err.Error(), "log has changed") {
		t.Errorf("got %v", err)
	}
}

func TestUpdate_ContinuesAfterInterruptions(t *testing.T) {
	p := newPair(t, `head -c 3000000 /dev/urandom > big
		long=$(printf '%0250d/' 1 2 3 4 5 6 7 8 9 10 11 12); mkdir -p $long; cd $long; touch $(seq 350)`)
	lost := errors.New("the connection is lost")
	p.before = func(call int) error {
		if call == 2 { // between the pages of the list
			p.restartSource()
		}
		if call > 6 {
			return lost
		}
		return nil
	}
	if _, err := p.Update(t.Context(), false); !errors.Is(err, lost) {
		t.Fatalf("got %v", err)
	}
	p.before = func(int) error { return nil }
	if stats := p.update(true); stats.Received > 2_000_000 {
		t.Errorf("%d bytes were sent again", stats.Received)
	}
}

func TestUpdate_RefusesADamagedMessage(t *testing.T) {
	p := newPair(t, `echo original > f`)
	p.Call = func(ctx context.Context, request []byte) ([]byte, error) {
		return []byte(strings.Replace(string(p.source.Answer(ctx, request)), "original", "originaX", 1)), nil
	}
	if _, err := p.Update(t.Context(), true); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v", err)
	}
}
