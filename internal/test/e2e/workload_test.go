package e2e_test

import (
	"path/filepath"
	"testing"

	_ "github.com/lib/pq" // for testdata/guestbook: go test downloads it, because an isolated test cannot

	"github.com/muster-cloud/muster/internal/test/program"
)

// buildWorkload returns the static program of a folder in testdata. All tests share one build.
func buildWorkload(t testing.TB, name string) string {
	t.Helper()
	muster, err := program.Path()
	check(t, err)
	path := filepath.Join(filepath.Dir(muster), name)
	command(t, "flock", "testdata", "env", "CGO_ENABLED=0",
		"go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "./testdata/"+name)
	return path
}
