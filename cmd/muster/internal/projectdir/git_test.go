package projectdir_test

import (
	"os/exec"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestRepository(t *testing.T) {
	tier.Require(t, tier.Quick, "git")
	dir := t.TempDir()
	sh := func(script string) {
		t.Helper()
		if out, err := exec.Command("sh", "-ec", "cd "+dir+";"+script).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	of := func(name string) string { return projectdir.Repository(t.Context(), dir+name) }
	sh("git init a; git clone a b; mkdir a/shop a/tmp; echo tmp >a/.gitignore")
	if of("/a") == "" || of("/a") != of("/b") || of("") != "" || of("/a/tmp") != "" {
		t.Errorf("original %q, clone %q, outside %q, ignored %q", of("/a"), of("/b"), of(""), of("/a/tmp"))
	}
	for _, remote := range []string{
		"git@git.example:Team/apps.git",
		"ssh://git@git.example:2222/team/apps",
		"https://token:se/cr@t@git.example/team/apps.git/",
	} {
		sh("git -C a config remote.origin.url " + remote)
		if got := of("/a/shop"); got != "git.example/team/apps#shop" {
			t.Errorf("%s: got %s", remote, got)
		}
	}
}
