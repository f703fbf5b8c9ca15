package health_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// For an app that fails soon after an update, why advises a rollback. A day later, the update is no likely cause. Then
// why advises reading the log first, and offers a restore of the volume with a warning of what that would lose.
func TestAdvice_OffersARollbackOnlyAfterARecentUpdate(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Command: "serve-v1", Domain: "shop.localhost", BackedUpVolume: "data"}
		deployBehindIngress(t, cluster, web)
		web.Command = "serve-v2"
		cluster.deployAndWait(t, shopProject(web)) // the update

		// The app fails just after the update, and recovers.
		cluster.simulateCommand("serve-v2", runsUnhealthy)
		cluster.RunFor(time.Minute)
		why := whyText(t, cluster, "shop/web")
		wantContains(t, why, "muster app rollback")
		wantNotContains(t, why, "volume restore")
		cluster.simulateCommand("serve-v2", runsHealthy)
		cluster.RunFor(time.Minute)

		// A day later, somebody restarts the app, which does not count as an update. Then it fails again.
		cluster.setClockForward(25 * time.Hour)
		cluster.restartServer() // so that it starts with the new time
		cluster.RunFor(time.Minute)
		_, err := cluster.Apps.RestartApp(fixture.Ctx, model.RestartAppInput{ID: "shop/web"})
		fixture.NoError(t, err)
		cluster.RunFor(time.Minute)
		cluster.simulateCommand("serve-v2", runsUnhealthy)
		cluster.RunFor(time.Minute)

		firstFix := askWhy(t, fixture.Ctx, cluster.Server, "shop/web").Remedies[0]
		fixture.Equal(t, "the first fix", "muster logs shop/web", firstFix.Command)
		newestBackup := cluster.View().VolumeRecord("data").Backups[0]
		why = whyText(t, cluster, "shop/web")
		wantNotContains(t, why, "rollback")
		wantContains(t, why,
			"only if the log shows damaged data",
			"loses what it wrote after "+newestBackup.At.UTC().Format(time.RFC3339),
			"muster volume restore data --backup "+newestBackup.ID+" --stop-apps")
	})
}

// If an app fails on restored data, its newest backup has that same data. So why advises an older backup, or the return
// to the data that the restore has set aside.
func TestAdvice_AnAppThatFailsAfterARestore(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		deployBehindIngress(t, cluster, appSpec{Name: "web", Command: "serve", Domain: "shop.localhost", BackedUpVolume: "data"})
		cluster.RunFor(time.Minute)

		_, _, err := cluster.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "data", StopApps: true})
		fixture.NoError(t, err)
		cluster.RunFor(time.Minute)
		cluster.simulateCommand("serve", runsUnhealthy)
		cluster.RunFor(time.Minute)

		previousData := cluster.View().VolumeRecord("data").Kept[0].Name
		why := whyText(t, cluster, "shop/web")
		wantNotContains(t, why, "restore the newest backup")
		wantContains(t, why,
			"muster volume list-backups data",
			"muster app stop shop/web --wait && muster volume export "+previousData+" - | muster volume import data - && "+
				"muster app start shop/web")
	})
}

// Agents on other machines go silent if the server's address changes. why then names the old address, and gives the
// command that sets MUSTER_SERVER to the new one. An agent on the server's own machine does not need that.
func TestAdvice_TheServerHasAnotherAddress(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		const oldAddress, newAddress, addressOfABridge = "192.0.2.1:9000", "192.0.2.9:9000", "172.17.0.1:9000"
		// n1 is on another machine, and has reached the server at its old address. n2 and n3 are on loopback.
		cluster.editNode("n1", func(node *model.Node) { node.Addr = "192.0.2.5" })
		cluster.Heartbeats.NoteServerAddress(netip.MustParseAddrPort(oldAddress))
		cluster.RunFor(10 * time.Second)
		cluster.silenceAgents("n1", "n2", "n3")

		// While the server has the same address, the advice is to look at the agent.
		restartServerListeningAt(cluster, oldAddress)
		cluster.RunFor(2 * time.Minute)
		wantContains(t, whyText(t, cluster, "n1"), "systemctl status muster-agent")
		wantNotContains(t, whyText(t, cluster, "n1"), "MUSTER_SERVER")

		// The server has two other addresses. The advice must pick newAddress, which is in the network of n1.
		restartServerListeningAt(cluster, addressOfABridge, newAddress)
		cluster.RunFor(2 * time.Minute)
		whyOfNode := cluster.Insight.WhyNode(fixture.Ctx, cluster.View().LiveNode("n1"))
		worstProblem := cluster.Insight.WhyCluster(fixture.Ctx).Problems[0]
		for _, why := range []*model.Why{whyOfNode, worstProblem} {
			wantContains(t, fmt.Sprint(why.Because), "no longer has the address "+oldAddress)
			wantContains(t, why.Remedies[0].Command,
				"://"+newAddress+"' >>/etc/default/muster-agent && systemctl restart muster-agent")
		}
		wantNotContains(t, whyText(t, cluster, "n2"), "MUSTER_SERVER") // n2 is on the server's machine

		// The server has no address that another machine could reach.
		restartServerListeningAt(cluster)
		cluster.RunFor(2 * time.Minute)
		wantContains(t, whyText(t, cluster, "n1"), "listens only on loopback")
	})
}

// restartServerListeningAt restarts the server, and tells it that these are its addresses beside loopback.
func restartServerListeningAt(cluster *testCluster, addresses ...string) {
	var parsed []netip.AddrPort
	for _, address := range addresses {
		parsed = append(parsed, netip.MustParseAddrPort(address))
	}
	cluster.Setup.Opts.ListensAt = func() ([]netip.AddrPort, bool) { return parsed, true }
	cluster.restartServer()
}
