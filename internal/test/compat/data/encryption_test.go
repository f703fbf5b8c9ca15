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
	if *record { // this step records no answer
		return
	}
	search := func(server string) []string {
		const marked = `s3cr3t|t0k3n|"MODE":|PRIVATE KEY`
		found, _ := exec.Command("grep", "-rlE", "--exclude=ca.pem", marked, filepath.Join(o.dir, server)).Output()
		return strings.Fields(string(found))
	}
	status := o.ask([]byte(`{"query": "{ encryption { status } }"}`))["encryption"].(map[string]any)["status"]
	if plain := search(servers[0]); (len(plain) == 0) != (status == "ON") {
		o.t.Fatalf("encryption is %v, and plain values are in %v", status, plain)
	}
	answer := o.ask([]byte(`{"query": "mutation { enableEncryption(input: {}) { copies } }"}`))
	for _, server := range servers {
		for _, left := range search(server) {
			if !strings.Contains(left, ".before-v") || !strings.Contains(fmt.Sprint(answer), left) {
				o.t.Errorf("plain values are in %s, and the answer is %v", left, answer)
			}
		}
	}
}

func TestServer_Encrypts(t *testing.T) {
	since(t, first, func(t *testing.T, r release) { openServer(t, r).encrypt("server") })
}
