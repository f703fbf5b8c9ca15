package e2e_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/sys/dockerfirewall"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestSystemd_DockerRemedy runs the remedy twice, and then starts Docker's unit without any rules, as after a boot.
func TestSystemd_DockerRemedy(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "ufw")
	h := testhost.Boot(t, testhost.Options{Packages: []string{"iptables"}})
	remedy := dockerfirewall.Remedy("iptables-nft", "mb0123456789ab")
	h.Run(t, "sh", "-c", `printf '[Service]\nExecStart=sleep 1d\n' >/etc/systemd/system/docker.service`)
	for _, step := range []string{remedy, remedy, "nft flush ruleset && systemctl start docker", "systemctl restart docker"} {
		h.Run(t, "sh", "-c", step)
		if rules := h.Run(t, "iptables-nft", "-S", "DOCKER-USER"); strings.Count(rules, "mb0123456789ab -j ACCEPT") != 2 {
			t.Errorf("after %s, the rules are:\n%s", step, rules)
		}
	}
}
