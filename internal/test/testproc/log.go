package testproc

import (
	"os"
	"path/filepath"
	"testing"
)

// NewLog returns a file for the output of processes. Its end is shown when the test fails.
func NewLog(t testing.TB) *os.File {
	t.Helper()
	logs, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			b, _ := os.ReadFile(logs.Name())
			t.Logf("the logs end with:\n%s", b[max(0, len(b)-8000):])
		}
		_ = logs.Close()
	})
	return logs
}
