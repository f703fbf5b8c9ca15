package e2e_test

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/muster-cloud/muster/internal/test/program"
)

// buildPackages writes packages to a directory and returns it. The settings are those of package.sh. By default there
// is one Debian package for this machine.
func buildPackages(t *testing.T, dir string, settings ...string) string {
	t.Helper()
	args := append([]string{"OUT=" + dir, "ARCH=" + runtime.GOARCH, "FORMAT=deb", "VERSION=", "PROGRAM="}, settings...)
	command(t, "env", append(args, "../../build/package.sh")...)
	return dir
}

// sharedProgram returns the setting that packs the program of the tests instead of building another.
func sharedProgram() string { return "PROGRAM=" + os.Getenv(program.Variable) }

// buildTwoVersions returns a directory with packages in 0.0.1 and 0.0.2.
func buildTwoVersions(t *testing.T, settings ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, version := range []string{"0.0.1", "0.0.2"} {
		buildPackages(t, filepath.Join(dir, version), append(settings, "VERSION="+version)...)
	}
	return dir
}
