package build_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestMakefile_OnMacOS(t *testing.T) {
	tier.Require(t, tier.Quick, "make")
	bin := t.TempDir()
	write(t, filepath.Join(bin, "uname"), "#!/bin/sh\necho Darwin\n")
	write(t, filepath.Join(bin, "go"), "#!/bin/sh\n")
	write(t, filepath.Join(bin, "git"), "#!/bin/sh\n")
	for target, want := range map[string]string{
		"client": "go build -tags=client",
		"run":    "`make run` needs Linux",
		"test":   "`make test` needs Linux",
	} {
		cmd := exec.Command("make", "--dry-run", target)
		cmd.Dir = "../.."
		cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		saysIt := strings.Contains(string(out), want) && strings.Count(string(out), "\n") == 1
		if !saysIt || (err == nil) != (target == "client") {
			t.Errorf("make %s: %v, want one line with %q:\n%s", target, err, want, out)
		}
	}
}

// weakerOptimisation matches the flags of Go's compiler and of gcc that make a slower program.
var weakerOptimisation = regexp.MustCompile(`[= ]-(l|N|O[01gs])\b`)

// `make install` installs the binary that any target has built, so no target may trade its speed for a quick build.
func TestMakefile_BuildsWithFullOptimisation(t *testing.T) {
	tier.Require(t, tier.Quick, "make")
	cmd := exec.Command("make", "--silent", "env")
	cmd.Dir = "../.."
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GOENV=off", "GOTOOLCHAIN=local"}
	settings, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	if weakerOptimisation.Match(settings) || !strings.Contains(string(settings), "CGO_CFLAGS=-O2") {
		t.Errorf("make builds with %s", settings)
	}
}
