// Package program provides the muster binary to tests, so that one run of the tests builds it once.
package program

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Variable is the environment variable with the path of a built program. The file must be named muster.
const Variable = "TEST_PROGRAM"

// confined is the linker flag that keeps the program from public ACME authorities and from resolving real host names.
const confined = "-X github.com/muster-cloud/muster/server/internal/acmeclient.forTests=true"

// Path returns the absolute path of the program. Unless Variable is set, it brings bin/test/muster up to date and sets
// Variable for child processes.
func Path() (string, error) {
	if path := os.Getenv(Variable); path != "" {
		return path, nil
	}
	module, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("find the module: %w", err)
	}
	top := filepath.Dir(strings.TrimSpace(string(module)))
	path := filepath.Join(top, "bin", "test", "muster")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w "+confined, "-o", path, "./cmd/muster")
	build.Dir = top
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the program: %w: %s", err, out)
	}
	return path, os.Setenv(Variable, path)
}
