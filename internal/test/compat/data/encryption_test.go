package data_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// encrypt turns encryption on. Afterwards, only the copies that it names may have the recorded variables and keys.
func (o *opened) encrypt(servers ...string) {
	o.t.Helper()
	if *record { // the releases have no encryption, and this step records no answer
		return
	}
	search := func(server string) []string {
		const marked = `s3cr3t|t0k3n|"MODE":|PRIVATE KEY`
		found, _ := exec.Command("grep", "-rlE", "--exclude=ca.pem", marked, filepath.Join(o.dir, server)).Output()
		return strings.Fields(string(found))
	}
	answer := o.ask([]byte(`{"query": "mutation { enableEncryption(input: {}) { copies } }"}`))
	for _, server := range servers {
		left := search(server)
		if len(left) != 1 || !strings.Contains(left[0], ".before-v") || !strings.Contains(fmt.Sprint(answer), left[0]) {
			o.t.Errorf("plain values are in %v, and the answer is %v", left, answer)
		}
	}
}

func TestServer_Encrypts(t *testing.T) {
	since(t, first, func(t *testing.T, r release) { openServer(t, r).encrypt("server") })
}
