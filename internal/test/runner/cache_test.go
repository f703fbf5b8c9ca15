package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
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
		"bin/test/empty":     file(""),
		"tool/tool.go":       file(`package tool; import "os/exec"; func Run() error { return exec.Command("true").Run() }`),
		"pure/a_test.go":     testFile("os", "len(os.Args) == 0"),
		"indirect/a_test.go": testFile(module+"/tool", "tool.Run() != nil"),
		"direct/a_test.go":   testFile("os/exec", `exec.Command("/bin/sh", "-c", "exit $GOGC").Run() != nil`),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOGC", "200")
	t.Setenv("RAPID_SEED", t.TempDir()) // no earlier run of this test had it
	tests, external, err := findTests()
	if err != nil {
		t.Fatal(err)
	}
	wantCached := func(when string, m machine, want map[string]bool) {
		t.Helper()
		var out strings.Builder
		r := newReport(&out, plan{run: tests})
		if err := runLanes(r, nil, m.cacheKey(), external); err != nil || !r.summarize() {
			t.Fatalf("%s: %v\n%s", when, err, &out)
		}
		if diff := cmp.Diff(want, r.cached); diff != "" {
			t.Errorf("%s: %s", when, diff)
		}
	}
	wantCached("at first", machine{}, map[string]bool{})
	wantCached("again", machine{}, map[string]bool{"pure": true})
	tests = []test{{"pure", "TestA"}}
	wantCached("with other privileges", machine{capabilities: 1}, map[string]bool{})
	t.Setenv("RAPID_SEED", t.TempDir())
	wantCached("with another seed", machine{}, map[string]bool{})
}
