package volumefill_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/volume/upload"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
)

// site has the directories src and volume, and a store of uploads. node is a link to the files in the volume.
type site struct {
	t        *testing.T
	store    *upload.Store
	deployed model.VolumeFill
	options  volumefill.Options
	expired  bool         // the server has deleted the transient parts
	stopping func() error // what the writers do when the node waits for them
}

func newSite(t *testing.T, script string) *site {
	t.Chdir(t.TempDir())
	store, err := upload.Open(upload.Options{Dir: "store"})
	s := &site{t: t, store: store, stopping: func() error { return nil }}
	s.check(err)
	s.sh("mkdir volume; ln -s volume/files node;" + script)
	return s
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) sh(script string) string {
	s.t.Helper()
	out, err := exec.Command("sh", "-ec", "umask 022;"+script).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func (s *site) expect(got any, want string) {
	s.t.Helper()
	if fmt.Sprint(got) != want {
		s.t.Errorf("got %v, want %s", got, want)
	}
}

func (s *site) openPart(n int) (*os.File, error) {
	if s.expired && n >= len(s.deployed.LastingParts()) {
		return nil, volumefill.ErrNoContent
	}
	return s.store.Open(upload.MountKey{}.ID(s.deployed.Checksums[n]))
}

func (s *site) FillState(_ context.Context, _ string, question []byte) (*model.FillState, error) {
	answer, err := volumefill.Describe("volume", question)
	return &model.FillState{Manifest: s.manifest(s.deployed), Answer: answer}, err
}

func (s *site) manifest(of model.VolumeFill) []byte {
	if of.Volume == "" {
		return nil
	}
	f, err := s.store.Open(upload.MountKey{}.ID(of.Checksums[0]))
	s.check(err)
	defer f.Close()
	content, err := upload.FileIn(f)
	s.check(err)
	packed, err := io.ReadAll(content)
	s.check(err)
	return packed
}

func (s *site) FillConflicts(_ context.Context, check model.FillCheck) (paths []string, err error) {
	conflicts, err := volumefill.FindConflicts("volume", check.Files)
	for n, conflict := range conflicts {
		if conflict {
			paths = append(paths, check.Files[n].Path)
		}
	}
	return paths, err
}

func (s *site) UploadMountedFile(ctx context.Context, body io.Reader, size int64) (string, error) {
	checksum, _, err := s.store.PutMount(ctx, nil, body, size, nil)
	return checksum, err
}

func (s *site) prepare() (*volumefill.Plan, error) {
	return volumefill.Prepare(s.t.Context(), s, "v", "src", s.options)
}

func (s *site) send() *volumefill.Plan {
	s.t.Helper()
	p, err := s.prepare()
	s.check(err)
	s.check(p.Upload(s.t.Context(), s))
	return p
}

func (s *site) apply(p *volumefill.Plan) []string {
	s.t.Helper()
	s.deployed = p.Fill
	conflicts, err := volumefill.Apply(s.t.Context(), "volume", volumefill.Node{OpenPart: s.openPart, AwaitWriters: s.stopping, AfterFailure: p.Fill.AfterFailure})
	s.check(err)
	return conflicts
}

func (s *site) up() *volumefill.Plan {
	s.t.Helper()
	p := s.send()
	s.expect(s.apply(p), "[]")
	return p
}

const tree = "mkdir -p src/d; echo a >src/a; echo b >src/d/b;"

func TestFill_CopiesATree(t *testing.T) {
	s := newSite(t, tree+"chmod 2750 src; chmod 600 src/a; touch -d @7 src/-empty; ln -s /x src/link; mkfifo src/pipe")
	s.expect(s.up().Skipped, "[pipe]")
	s.expect(s.sh("cd node; stat -c %a . a; stat -c %Y ./-empty; readlink link; cat a d/b"), "2750 600 7 /x a b")
}

func TestFill_SendsOnlyChanges(t *testing.T) {
	s := newSite(t, tree)
	first := s.up()
	s.sh("touch -d @7 src/a; rm -r src/d")
	again := s.up()
	s.expect(fmt.Sprint(again.Bytes, again.Kept, again.Fill.Checksums), fmt.Sprint("0 [d d/b] ", first.Fill.Checksums))
	for _, text := range []string{"one", "two"} {
		s.sh("echo " + text + " >src/a")
		p := s.up()
		s.expect(fmt.Sprint(p.Bytes, p.Changed, len(p.Fill.Checksums)), "4 [a] 3")
	}
	s.sh("rm -r volume/* src")
	s.up()
	s.expect(s.sh("cat node/a node/d/b"), "two b")
}

func TestFill_KeepsWhatAServiceWrote(t *testing.T) {
	for name, c := range map[string]struct{ script, want string }{
		"different files":    {"echo 1 >src/a; echo 2 >node/d/b", "644 1 2"},
		"the same change":    {"echo 1 >src/a; echo 1 >node/a", "644 1 b"},
		"deleted there":      {"echo 1 >src/a; rm node/d/b", "644 1"},
		"mode there":         {"echo 1 >src/a; chmod 600 node/a", "600 1 b"},
		"mode here":          {"chmod 755 src/a", "755 a b"},
		"mode and content":   {"chmod 755 src/a; echo 2 >node/a", "644 2 b"},
		"both changed":       {"echo 1 >src/a; echo 2 >node/a", "CONFLICT"},
		"both added":         {"echo 1 >src/n; echo 2 >node/n", "CONFLICT"},
		"changed and gone":   {"echo 1 >src/a; rm node/a", "CONFLICT"},
		"a pipe there":       {"echo 1 >src/a; rm node/a; mkfifo node/a", "CONFLICT"},
		"a link out there":   {"echo 1 >src/d/n; rm -r node/d; ln -s $PWD node/d", "CONFLICT"},
		"now a directory":    {"rm src/a; mkdir src/a", "INVALID"},
		"a name is not text": {`touch src/$(printf '\377')`, "INVALID"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, tree)
			s.up()
			s.sh(c.script)
			if _, err := s.prepare(); err != nil {
				s.expect(model.CodeOf(err), c.want)
				return
			}
			s.up()
			s.expect(s.sh("stat -c %a node/a; cat node/a $(find node/d -type f)"), c.want)
		})
	}
}

func TestFill_AfterTheAppWasRemoved(t *testing.T) {
	s := newSite(t, tree)
	s.up()
	s.deployed = model.VolumeFill{}
	s.sh("echo 2 >node/a; rm -r src/d")
	s.up()
	s.expect(s.sh("cat node/a node/d/b"), "2 b")
}

func TestFill_ReportsAWriteAfterTheCheck(t *testing.T) {
	s := newSite(t, "echo a >src")
	s.up()
	s.sh("echo 1 >src")
	p := s.send()
	s.sh("echo 2 >node")
	s.expect(s.apply(p), "[.]")
	s.expect(model.CodeOf(p.CheckApplied(t.Context())), "CONFLICT")
	_, err := s.prepare()
	s.expect(fmt.Sprint(model.CodeOf(err), " ", s.sh("cat node")), "CONFLICT 2")
}

func TestFill_ContinuesAfterAnInterruption(t *testing.T) {
	s := newSite(t, tree+"truncate -s 64M src/big; echo end >>src/big")
	p := s.send()
	s.deployed = p.Fill
	_, err := volumefill.Apply(t.Context(), "volume", volumefill.Node{OpenPart: func(n int) (*os.File, error) {
		if n == 2 {
			return nil, io.ErrClosedPipe
		}
		return s.openPart(n)
	}})
	s.expect(fmt.Sprint(errors.Is(err, io.ErrClosedPipe), s.sh("ls volume")), "true")
	s.sh("mkdir -p volume/next-fill/files; cp src/a volume/next-fill/files") // as after a kill
	s.expect(s.apply(p), "[]")
	s.sh("diff -r src node/")
}

func TestFill_RefusesAFileThatChangesMeanwhile(t *testing.T) {
	s := newSite(t, tree)
	p, err := s.prepare()
	s.check(err)
	s.sh("echo x >src/a")
	if err := p.Upload(t.Context(), s); err == nil || !strings.Contains(err.Error(), "changed while") {
		t.Error(err)
	}
}
