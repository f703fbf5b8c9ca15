package main

import (
	"io"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestLanes_ReuseOnlyWhatCannotHaveChanged runs go test on a small module.
func TestLanes_ReuseOnlyWhatCannotHaveChanged(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	testFile := func(imports, fails string) *fstest.MapFile {
		return file(`package a; import ("testing"; "` + imports + `")` +
			"\nfunc TestA(t *testing.T) { if " + fails + " { t.Fail() } }")
	}
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod":             file("module " + module),
		"tool/tool.go":       file(`package tool; import "os/exec"; func Run() error { return exec.Command("true").Run() }`),
		"tool/a_test.go":     file("package tool; import `testing`\nfunc TestA(t *testing.T) {}"),
		"pure/a_test.go":     testFile("os", "len(os.Args) == 0"),
		"indirect/a_test.go": testFile(module+"/tool", "tool.Run() != nil"),
		"direct/a_test.go":   testFile("os/exec", `exec.Command("/bin/sh", "-c", "exit $GOGC").Run() != nil`),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOGC", "200")
	t.Setenv("RAPID_SEED", t.TempDir()) // no earlier run of this test had it
	declared, external, err := findTests()
	if err != nil {
		t.Fatal(err)
	}
	var tests []tier.Test
	for _, one := range declared {
		tests = append(tests, one.Test)
	}
	wantCached := func(when string, m tier.Machine, want map[string]bool) {
		t.Helper()
		var out strings.Builder
		r := newReport(&out, plan{run: tests})
		l := lanes{report: r, events: io.Discard, cacheKey: cacheKey(m, false, false), external: external}
		if err := l.run(); err != nil || !r.summarize() {
			t.Fatalf("%s: %v\n%s", when, err, &out)
		}
		if diff := cmp.Diff(want, r.cached); diff != "" {
			t.Errorf("%s: %s", when, diff)
		}
	}
	wantCached("at first", tier.Machine{}, map[string]bool{})
	wantCached("again", tier.Machine{}, map[string]bool{"pure": true, "tool": true})
	tests = []tier.Test{{Package: "pure", Name: "TestA"}}
	wantCached("with other privileges", tier.Machine{Capabilities: 1}, map[string]bool{})
	t.Setenv("RAPID_SEED", t.TempDir())
	wantCached("with another seed", tier.Machine{}, map[string]bool{})
}

// The test of this module fails with any privilege.
func TestLanes_DropPrivileges(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod": {Data: []byte("module " + module)},
		"a/a_test.go": {Data: []byte(`package a; import ("testing"; "syscall")
			func TestA(t *testing.T) { if syscall.Geteuid() == 0 || syscall.Chroot("/") == nil { t.Fail() } }`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	asUser, err := ordinaryUser()
	if err != nil {
		t.Fatal(err)
	}
	one := tier.Test{Package: "a", Name: "TestA"}
	for _, privileged := range []bool{false, true} {
		var out strings.Builder
		r := newReport(&out, plan{run: []tier.Test{one}, privileged: map[tier.Test]bool{one: privileged}})
		err := lanes{report: r, events: io.Discard, flags: []string{"-count=1"}, asUser: asUser, loopback: true}.run()
		if hadPrivileges := err != nil; hadPrivileges != privileged {
			t.Errorf("privileged %t: %v\n%s", privileged, err, &out)
		}
	}
}
