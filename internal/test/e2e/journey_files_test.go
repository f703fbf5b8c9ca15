package e2e_test

import (
	"os"
	"path/filepath"
)

// mountVersionFile lets the shop answer with the content of a file that is mounted through a link. So the checks after
// all later steps show that the file survives reboots and moves.
func (j *journey) mountVersionFile() {
	file := filepath.Join(j.t.TempDir(), "version")
	j.shop.version = "from-a-file"
	check(j.t, os.WriteFile(file, []byte(j.shop.version), 0o600))
	deploy := []string{"deploy", j.shop.web, "--mount-file", file + ":/var/run/secrets/version"}
	j.muster(append(deploy, "--wait")...)
	says(j.t, j.muster(append(deploy, "--plan")...), "would not change")
}
