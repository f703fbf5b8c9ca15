package remote_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// The real ssh says which socket it would use. Nothing connects.
func TestTunnel_SharesALoginOnlyForOneMachine(t *testing.T) {
	tier.Require(t, tier.Quick, "ssh")
	file := filepath.Join(t.TempDir(), "config")
	socketOf := func(host, config string) string {
		t.Helper()
		if err := os.WriteFile(file, []byte("HostName 192.0.2.2\n"+config+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		login := remote.NewTunnel(remote.Address{Host: host}, []string{"-F", file}).Login()
		out, err := exec.Command("ssh", slices.Concat(login.Options, []string{"-G", login.Host})...).Output()
		socket := regexp.MustCompile(`(?m)^controlpath /.*`).Find(out)
		if err != nil || socket == nil {
			t.Fatalf("ssh shares no login: %v\n%s", err, out)
		}
		return string(socket)
	}
	for name, c := range map[string]struct {
		first, second, secondHost string
		shares                    bool
	}{
		"the same machine":      {"ProxyJump a", "ProxyJump a", "staging", true},
		"a gateway by its name": {"ProxyCommand gate %n", "ProxyCommand gate %n", "production", false},
		"another command":       {"ProxyCommand a", "ProxyCommand b", "staging", false},
		"another jump host":     {"ProxyJump a", "ProxyJump b", "staging", false},
		"another first key":     {"IdentityFile a\nIdentityFile c", "IdentityFile b\nIdentityFile c", "staging", false},
	} {
		if shares := socketOf("staging", c.first) == socketOf(c.secondHost, c.second); shares != c.shares {
			t.Errorf("%s: the login is shared: %t, want %t", name, shares, c.shares)
		}
	}
}
