package health_test

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// If only the agent of a node has failed, its apps keep serving. A recovery on another node would then run the app
// twice, with data that diverges. So the server refuses a recovery while it has a sign of life, unless the caller
// confirms.

// While the ingress sees an app on a silent node answer visitors, every request that would give the app's volume a
// second copy is refused and changes nothing. With evenIfServing, the same request succeeds.
func TestRecover_EachWayNeedsAConfirmationWhileTheAppServes(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		prepare func(*testing.T, *testCluster) // may be nil
		request func(cluster *testCluster, evenIfServing bool) error
	}{
		{
			name: "recover the project",
			request: func(cluster *testCluster, evenIfServing bool) error {
				return recoverProject(cluster, model.RecoverProjectInput{Name: "shop", EvenIfServing: evenIfServing})
			},
		},
		{
			name: "recover the app",
			request: func(cluster *testCluster, evenIfServing bool) error {
				_, err := cluster.Restores.RecoverApp(fixture.Ctx,
					model.RecoverAppInput{ID: "shop/web", EvenIfServing: evenIfServing})
				return err
			},
		},
		{
			name: "recover the app without its data",
			request: func(cluster *testCluster, evenIfServing bool) error {
				input := model.RecoverAppInput{ID: "shop/web", Empty: true, EvenIfServing: evenIfServing}
				_, err := cluster.Restores.RecoverApp(fixture.Ctx, input)
				return err
			},
		},
		{
			name: "restore the volume",
			request: func(cluster *testCluster, evenIfServing bool) error {
				input := model.RestoreVolumeInput{Name: "data", StopApps: true, EvenIfServing: evenIfServing}
				_, _, err := cluster.Restores.RestoreVolume(fixture.Ctx, input)
				return err
			},
		},
		{
			name: "stop the app and import the volume",
			prepare: func(t *testing.T, cluster *testCluster) {
				_, _, err := cluster.StopApp(fixture.Ctx, "shop/web") // the silent node does not learn of that
				fixture.NoError(t, err)
				cluster.RunFor(10 * time.Second)
				// An import needs this feature on the node that receives the files.
				cluster.editNode("n2", func(node *model.Node) {
					node.Features = append([]string{model.FeatureVolumeFiles}, node.Features...)
				})
			},
			request: func(cluster *testCluster, evenIfServing bool) error {
				input := model.ImportVolumeInput{Name: "data", NodeID: new("n2"), EvenIfServing: evenIfServing}
				_, _, err := cluster.Restores.ImportVolume(fixture.Ctx, input)
				return err
			},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
				const unconfirmed, confirmed = false, true
				web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
				ingress := deployBehindIngress(t, cluster, web) // the app is on n1, the ingress on n2
				cluster.silenceAgents("n1")
				cluster.RunFor(40 * time.Second) // the server notices the silence
				ingress.reportSuccessfulRequests()
				cluster.RunFor(20 * time.Second)
				ingress.reportNoRequests() // no further visitors; the last answer is still recent
				if test.prepare != nil {
					test.prepare(t, cluster)
				}

				err := test.request(cluster, unconfirmed)

				wantRefusalBecauseAppServes(t, err, "shop/web has answered a visitor")
				cluster.RunFor(20 * time.Second)
				volumesByNode := fmt.Sprint(cluster.AllVolumes()) // "NODE VOLUME"; only n1 may have data
				wantNotContains(t, volumesByNode, "n2 data", "n3 data")

				fixture.NoError(t, test.request(cluster, confirmed))
			})
		})
	}
}

// If only the agent of a node has failed, its app may still serve, so a recovery is refused while the app shows a sign
// of life. If the app has no visitors, the server asks another node to connect to its replica, and a connection is such
// a sign. A restore under another name needs no confirmation, because it leaves the app alone.
func TestRecover_AsksOtherNodesAboutAnAppWithoutVisitors(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		deployBehindIngress(t, cluster, appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}) // on n1
		replica := cluster.Apps.ReplicasOf(appstate.AppAt(cluster.View(), "shop/web"))[0]
		addressOfReplica := net.JoinHostPort(cluster.View().AnyInstance(replica.InstanceID).Addr, "80")
		answerProbes(t, cluster, fakeProber{Node: "n2", CanConnectTo: addressOfReplica})
		cluster.silenceAgents("n1")
		cluster.RunFor(40 * time.Second) // the server notices the silence

		err := recoverProject(cluster, model.RecoverProjectInput{Name: "shop"})
		wantRefusalBecauseAppServes(t, err, "shop/web accepts connections from n2")

		_, _, err = cluster.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "data", As: "beside"})
		fixture.NoError(t, err)
	})
}

// After minutes of silence, the server removes a node and its replicas. If that node has an ingress, the server still
// asks another node to connect to it, and takes a connection as a sign of life. The node may still serve its app, so a
// recovery on another node is refused.
func TestRecover_AsksTheIngressOfAPrunedNode(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		deployBehindIngress(t, cluster, appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}) // on n1
		// n1 also has an ingress, on the ports 80 and 443 of its address.
		cluster.editNode("n1", func(node *model.Node) {
			node.Addr, node.Features = "192.0.2.77", append(model.Features(), model.IngressFeature(80, 443))
		})
		answerProbes(t, cluster, fakeProber{Node: "n2", CanConnectTo: "192.0.2.77:443"})
		cluster.silenceAgents("n1")
		cluster.RunFor(6 * time.Minute) // n1 is removed

		err := recoverProject(cluster, model.RecoverProjectInput{Name: "shop"})

		wantRefusalBecauseAppServes(t, err, "its ingress accepts connections from n2")
	})
}

// The recovery of an app on a silent node is refused while the app answers visitors, with the advice to switch the
// machine off. Ten seconds after the last answer, and with no node able to connect, the recovery needs no confirmation.
func TestRecover_NeedsNoConfirmationOnceTheMachineIsOff(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)  // the app is on n1, the ingress on n2
		answerProbes(t, cluster, fakeProber{Node: "n2"}) // it can connect to nothing
		cluster.silenceAgents("n1")
		cluster.RunFor(40 * time.Second) // the server notices the silence
		ingress.reportSuccessfulRequests()
		cluster.RunFor(20 * time.Second)
		wantRefusalBecauseAppServes(t, recoverProject(cluster, model.RecoverProjectInput{Name: "shop"}),
			"has answered a visitor")

		ingress.reportNoRequests() // the machine is switched off
		cluster.RunFor(10 * time.Second)

		fixture.NoError(t, recoverProject(cluster, model.RecoverProjectInput{Name: "shop"}))
	})
}

func recoverProject(cluster *testCluster, input model.RecoverProjectInput) error {
	_, err := cluster.Restores.RecoverProject(fixture.Ctx, input)
	return err
}

// wantRefusalBecauseAppServes requires a conflict that names the sign of life, and the three ways to go on.
func wantRefusalBecauseAppServes(t *testing.T, err error, signOfLife string) {
	t.Helper()
	fixture.WantCode(t, err, model.Conflict)
	refusal, _ := errors.AsType[*model.Error](err)
	wantContains(t, refusal.Field, model.EvenIfServingField)
	wantContains(t, err.Error(), signOfLife, "restart muster-agent", "switch that machine off",
		model.WarnAppStillServes)
}

// fakeProber is the agent of a node, which the server asks to try connections.
type fakeProber struct {
	Node         model.NodeID
	CanConnectTo string // the only address that answers; may be empty
}

// answerProbes answers the server's requests to an agent until the test ends.
func answerProbes(t *testing.T, cluster *testCluster, prober fakeProber) {
	node := cluster.node(prober.Node)
	var answering sync.WaitGroup
	answering.Go(func() {
		_ = cluster.AgentCalls.AgentRequests(t.Context(), node.UID, node.Incarnation, func(request *model.AgentRequest) error {
			answer := model.AgentAnswerInput{UID: node.UID, Incarnation: node.Incarnation, ID: request.ID}
			answer.Message = model.ProbeNoAnswer
			if probe := request.Probe; probe != nil && probe.Machine == "" && probe.Target == prober.CanConnectTo {
				answer.Message = model.ProbeConnected
			}
			_, err := cluster.AgentCalls.AnswerAgentRequest(fixture.Ctx, answer)
			return err
		})
	})
	t.Cleanup(answering.Wait)
	synctest.Wait()
}
