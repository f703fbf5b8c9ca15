package build_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestMain(m *testing.M) {
	tier.Select()
	m.Run()
}

func TestMakefile_OnMacOS(t *testing.T) {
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
