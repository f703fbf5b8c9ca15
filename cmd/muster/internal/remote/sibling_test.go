package remote_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const twoMachines = `Host prod
HostName 127.0.0.1
User ann
Port 2201
IdentityFile "/keys/of prod"
Host 127.0.0.3
Port 2203
`

// The real ssh says which settings it would use. Nothing connects.
func TestTunnel_SharesALoginsSettingsWithItsSiblings(t *testing.T) {
	tier.Require(t, tier.Quick, "ssh")
	file := t.TempDir() + "/config"
	if err := os.WriteFile(file, []byte(twoMachines), 0o600); err != nil {
		t.Fatal(err)
	}
	first := remote.NewTunnel(remote.Address{Host: "prod"}, []string{"-F", file})
	for host, port := range map[string]string{"127.0.0.2": "2201", "127.0.0.3": "2203"} {
		sibling, err := first.Sibling(host)
		if err != nil {
			t.Fatal(err)
		}
		login := sibling.Login()
		out, err := exec.Command("ssh", slices.Concat(login.Options, []string{"-G", login.Host})...).Output()
		for _, want := range []string{
			"hostname " + host, "port " + port, "user ann", "identityfile /keys/of prod", "stricthostkeychecking ask",
		} {
			if !strings.Contains(string(out), want+"\n") {
				t.Errorf("%s lacks %q: %v", host, want, err)
			}
		}
	}
	if _, err := first.Sibling("-v"); err == nil {
		t.Error("an option passes for a host")
	}
}
