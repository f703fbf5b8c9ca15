package volumefill_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/volume/volumefill"
)

func TestFill_RemovesDeletedFiles(t *testing.T) {
	for name, c := range map[string]struct {
		service             string
		prune               bool
		removed, kept, live string
	}{
		"those of git":               {"", false, "[d d/b]", "[image local]", "a image local"},
		"none after a write":         {"echo x >node/new", false, "[]", "[d d/b image local]", "a d image local new"},
		"all on request":             {"", true, "[d d/b image local]", "[]", "a"},
		"on request, only safe ones": {"echo x >>node/d/b", true, "[local]", "[d d/b image]", "a d image"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, tree+`echo c >src/local; printf '\0' >src/image`)
			s.options.Tracked = map[string]bool{"a": true, "d/b": true}
			s.options.DeletedInGit = func(deleted map[string]bool) []string {
				maps.DeleteFunc(deleted, func(_ string, wasTracked bool) bool { return !wasTracked })
				return slices.Collect(maps.Keys(deleted))
			}
			first := s.up()
			s.sh("rm -r src/d src/local src/image;" + c.service)
			s.options.Prune = c.prune
			p := s.up()
			s.expect(fmt.Sprint(p.Removed, p.Kept), c.removed+" "+c.kept)
			s.expect(s.sh("ls node/"), c.live)
			s.expect(s.up().Fill.Checksums, fmt.Sprint(p.Fill.Checksums))
			if c.service == "" {
				s.expect(s.sh("cat volume/kept/*/d/b"), "b")
				s.apply(first)
				s.expect(s.sh("cat node/d/b node/local"), "b c")
			}
		})
	}
}

func TestPrepare_RefusesALargeSourceWithoutReadingIt(t *testing.T) {
	s := newSite(t, "mkdir src; truncate -s 4T src/sparse") // reading it would outlast the test
	if _, err := s.prepare(); err == nil || !strings.Contains(err.Error(), "more than 15 GiB") {
		t.Fatal(err)
	}
}

func TestPlan_LacksData(t *testing.T) {
	s := newSite(t, tree)
	s.up()
	for _, step := range []struct{ script, want string }{
		{"mv src away", "false"},
		{"echo x >node/rows", "true"},
		{"mkdir src; touch src/.gitkeep", "true"},
		{"rm -r src; mv away src", "false"},
	} {
		s.sh(step.script)
		s.expect(s.send().LacksData(), step.want)
	}
}

func TestFill_StartsAfreshFromAnEmptyDirectory(t *testing.T) {
	s := newSite(t, tree)
	s.up()
	s.sh("echo x >node/rows; rm -r src; mkdir src")
	s.options = volumefill.Options{ReplaceData: true}
	kept := s.up().KeptAs
	s.expect(s.sh("ls -A node/; cat "+kept+"/rows"), "x")
}

func (s *site) snapshot() *volumefill.Snapshot {
	snapshot, err := volumefill.TakeSnapshot(s.t.Context(), s, "v")
	s.check(err)
	return snapshot
}

func TestSnapshot_FindsUnsentFilesWhateverTheirTimes(t *testing.T) {
	for script, want := range map[string]string{
		"touch src/a":                             "",
		"echo x >node/a":                          "",
		"echo x >node/dump; cp node/dump src/":    "",
		"echo x >src/d/dump; touch -d @7 src/d/*": "d/dump",
		"echo x >src/a; touch -r node/a src/a":    "a",
		"ln -s a src/link":                        "link",
		"rm src/d/b":                              "d/b",
	} {
		t.Run(script, func(t *testing.T) {
			s := newSite(t, tree)
			s.options.Tracked = map[string]bool{"d/b": true}
			sentAt, err := time.Parse(time.RFC3339Nano, s.up().Source.ChangedAt)
			s.check(err)
			s.sh(script)
			const coarsestClock = 10 * time.Millisecond // the edit may have the time of the last one
			s.expect(s.snapshot().FindUnsent(t.Context(), "src", sentAt.Add(-coarsestClock)), want)
		})
	}
}

func TestSnapshot_SeesEachWrite(t *testing.T) {
	s := newSite(t, tree)
	s.up()
	for _, step := range []struct{ script, same string }{
		{"cat node/a", "true"},
		{"echo x >>node/d/b", "false"},
		{"rm node/a", "false"},
		{"cd node; seq 2000 | xargs touch", "false"},
		{"true", "false"}, // too many files to tell
	} {
		before := s.snapshot()
		s.sh(step.script)
		s.expect(s.snapshot().IsSame(before), step.same)
	}
}
