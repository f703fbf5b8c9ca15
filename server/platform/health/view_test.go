package health_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// While a project rolls out, some paths may fail because its apps have different versions. So a few failing paths
// become a problem of the domain only when the rollout has ended.
func TestProblems_CountFailingPathsOnceARolloutHasEnded(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)
		addWorker := shopProject(appSpec{Name: "worker", Command: "worker"})
		addWorker.Keep = []string{"web"}                 // the update leaves web as it is
		cluster.simulateCommand("worker", runsUnhealthy) // keeps the rollout from ending
		cluster.startUpdate(t, addWorker)

		ingress.reportOutage(outage{Cause: routing.BrokenPages, Partial: true, FailingPaths: 7, NamesNoReplica: true})
		cluster.RunFor(10 * time.Second)
		fixture.Equal(t, "the problems during the rollout", 0, len(openProblems(t, cluster, "HOST_NOT_SERVED")))

		cluster.simulateCommand("worker", runsHealthy) // the rollout ends
		cluster.RunFor(15 * time.Second)
		// The status says that an ingress routes the domain, and the state how its requests fare.
		wantDomain(t, cluster,
			domainState{Status: model.HostReady, State: "DEGRADED", ReasonContains: "7 paths of shop/web"})
	})
}

// An outage that an ingress reports shows with the same cause in the domain, the URL, the app and the project. The
// domain is DEGRADED while some requests succeed, and DOWN when none does.
func TestProblems_EachViewHasAnOutage(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		const cause = "shop/web-1 answers with server errors"
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)

		// The ingress blames the replica web-1. The status of the domain stays READY, since it is still routed.
		ingress.reportOutage(outage{Cause: routing.Errors, Partial: true})
		cluster.RunFor(10 * time.Second)
		wantDomain(t, cluster, domainState{Status: model.HostReady, State: "DEGRADED", ReasonContains: cause})
		wantContains(t, whyTextOfURL(t, cluster, "https://shop.localhost"), "some of its requests fail", cause)

		ingress.reportOutage(outage{Cause: routing.Errors, Partial: false})
		cluster.RunFor(10 * time.Second)
		wantDomain(t, cluster, domainState{Status: model.HostReady, State: "DOWN", ReasonContains: cause})
		wantContains(t, whyTextOfURL(t, cluster, "https://shop.localhost"), "is not served", cause,
			"muster logs shop/web")
		verdictOfApp := cluster.Insight.AppVerdict(fixture.Ctx, appstate.AppAt(cluster.View(), "shop/web"))
		wantContains(t, fmt.Sprint(verdictOfApp), "DEGRADED CRITICAL", cause) // its state and its severity
		wantContains(t, whyText(t, cluster, "shop"), "DEGRADED", cause)
	})
}

// The server keeps the reports of ingresses only in memory. After a restart, it keeps the problem of an outage until
// the ingress has reported again.
func TestProblems_AnOutageOutlivesARestartUntilTheIngressReports(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)
		ingress.reportOutage(outage{Cause: routing.Errors})
		cluster.RunFor(20 * time.Second)

		cluster.restartServer()
		cluster.Wait(10 * time.Second) // the nodes report, but the ingress does not
		fixture.Equal(t, "the problems before the ingress reports", 1, len(openProblems(t, cluster, "HOST_NOT_SERVED")))

		ingress.reportNoOutage()
		cluster.RunFor(15 * time.Second)
		fixture.Equal(t, "the problems afterwards", 0, len(openProblems(t, cluster, "HOST_NOT_SERVED")))
	})
}

// An agent reports a port that another program holds only as a notice. But if the cluster's only ingress lacks port 80,
// nobody serves plain HTTP. That gets an alert, and the domain is DEGRADED, while HTTPS may still work.
func TestProblems_TheOnlyIngressLacksPort80(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		// The ingress is on n2.
		deployBehindIngress(t, cluster, appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"})

		// nginx holds the port for plain HTTP. The message is the agent's advice.
		cluster.keepReportingConditions(t, "n2",
			model.NodeConditionInput{Code: model.IngressPortInUse, Message: "stop nginx", Notice: true})
		cluster.RunFor(70 * time.Second) // until the alert is sent

		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "node/n2"})
		wantContains(t, whyTextOfURL(t, cluster, "http://shop.localhost"), "is not served", "stop nginx")
		wantContains(t, whyTextOfURL(t, cluster, "https://shop.localhost"), "may be served")
		wantDomain(t, cluster, domainState{Status: model.HostReady, State: "DEGRADED", ReasonContains: "plain HTTP"})

		cluster.keepReportingConditions(t, "n2") // no conditions: the port is free again
		cluster.RunFor(70 * time.Second)

		allClear := wantNewAlert(t, cluster, alert{Type: notify.Resolved, Subject: "node/n2"})
		fixture.Equal(t, "the all-clear", "the condition INGRESS_PORT_IN_USE has ended on node n2", allClear.Summary)
	})
}

// An app keeps running if only the agent of its node fails. So why judges an app on a silent node by what the ingress
// sees, and advises a recovery only while no visitor gets an answer.
func TestProblems_AnAppOutlivesItsAgent(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web) // the app is on n1, the ingress on n2

		// Without visitors, nothing is known of the app. why advises a recovery in case the node does "not return".
		cluster.silenceAgents("n1")
		cluster.RunFor(40 * time.Second)
		wantContains(t, whyText(t, cluster, "shop/web"),
			"CRITICAL", "is UNREACHABLE", "muster why n1", "not return: muster project recover")
		wantContains(t, whyText(t, cluster, "data"), "is on node n1, which is UNHEALTHY")

		// Visitors get answers.
		ingress.reportSuccessfulRequests()
		cluster.RunFor(10 * time.Second)
		for _, object := range []string{"shop", "shop/web"} {
			wantContains(t, whyText(t, cluster, object), "WARNING", "still served")
			wantNotContains(t, whyText(t, cluster, object), "DOWN", "recover")
		}
		wantNotContains(t, whyTextOfURL(t, cluster, "https://shop.localhost"), "not served")

		// The ingress can no longer connect.
		ingress.reportOutage(outage{Cause: routing.NoConnection})
		cluster.RunFor(10 * time.Second)
		wantContains(t, whyText(t, cluster, "shop/web"), "is DOWN", "not return: muster project recover")
		wantContains(t, whyTextOfURL(t, cluster, "https://shop.localhost"), "is not served")
	})
}

// If a scan finds that all backups of a volume are gone, its project is DEGRADED until the next backup.
func TestProblems_AVolumeWithoutAnyBackup(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		// The app runs on n1, and its volume has a first backup.
		deployBehindIngress(t, cluster, appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"})
		wantContains(t, whyText(t, cluster, "data"), "nothing is wrong")

		clear(cluster.Disks.Backups) // somebody empties the backup destination
		_, _, err := cluster.Backups.ScanVolumeBackups(fixture.Ctx, "data", "")
		fixture.NoError(t, err)
		cluster.RunFor(20 * time.Second)

		wantContains(t, whyText(t, cluster, "shop"), "DEGRADED", "the volume data has no backup",
			"muster volume backup data")
		// The volume is on n1. For a key that is limited to n2, why counts only the problems that this key can list.
		keyOfN2 := viewerOfNode("n2")
		fixture.Equal(t, "the count in why", len(listProblems(keyOfN2, cluster)),
			cluster.Insight.WhyCluster(keyOfN2).ProblemCount)

		_, _, err = cluster.Backups.BackUpVolume(fixture.Ctx, "data")
		fixture.NoError(t, err)
		cluster.RunFor(20 * time.Second)
		wantContains(t, whyText(t, cluster, "shop"), "RUNNING")
	})
}

// If a replica listens on the right port but does not answer, it is frozen. why for its URL then advises a restart, and
// does not suspect the port.
func TestProblems_AFrozenReplicaIsNoWrongPort(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, cluster *fixture.IngressCluster) {
		app := webApp() // has the port 80
		app.Hosts = []model.HostInput{{Host: "shop.localhost"}}
		cluster.MustDeploy(app)
		cluster.RunUntil(model.AppRunning)

		// These are the agent's findings when why asks it to examine the replica.
		cluster.AnswerProbesWith(t, map[model.LinkKind]string{
			model.LinkRoute:    model.ProbeNoAnswer, // a request gets no answer
			model.LinkListener: "[::]:80",           // the address at which the replica listens
		})

		const wantAdvice = "muster app restart web"
		cluster.WantWhy("https://shop.localhost", wantAdvice)
	})
}
