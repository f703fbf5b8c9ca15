package cli_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

// The path has a blank, and a file with the name before it must survive.
func TestServer_TheRemedyForAnotherLogCanBePasted(t *testing.T) {
	m, other, parent := newServerMachine(t), newServerMachine(t), t.TempDir()
	dir, beside := filepath.Join(parent, "my data"), filepath.Join(parent, "my")
	m.env["MUSTER_DATA_DIR"] = dir
	m.check(os.WriteFile(beside, []byte("precious"), 0o600))
	stop := m.start()
	m.importImage("web", 1)
	stop()
	other.start()
	log, err := os.ReadFile(other.env["MUSTER_DATA_DIR"] + "/muster.db-wal")
	m.check(err)
	m.check(os.WriteFile(dir+"/muster.db-wal", log, 0o600))

	said := m.expect(exit.Conflict, "does not belong to the database", "", "server", "--listen", "127.0.0.1:0",
		"--default-registry", "none", "--acme-directory", "none")
	_, remedy, _ := strings.Cut(said, "move the log away: ")
	if out, err := exec.Command("sh", "-c", remedy).CombinedOutput(); err != nil {
		t.Errorf("%s: %v: %s", remedy, err, out)
	}

	m.start()
	m.expect(exit.OK, "web", "", "image", "list")
	_, err = os.Stat(beside)
	m.check(err)
}
