package external_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/core/external"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// If most checked addresses stop answering, the server itself may be cut off. Those services then share one problem,
// while others keep their own. For five minutes no lease is removed, even across a restart, because its program may be
// unable to reach the server. A lease is a service that is removed when it has stopped reporting to its TTL check.
func TestCutOff_RaisesOneProblemAndPausesLeases(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const untilTimedOut = checkInterval + checkTimeout + time.Second
		setup, hosts := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		for _, address := range []string{hostA, hostB, hostC, hostD, hostE} {
			register(t, server, tcpCheckedDB(address))
		}
		neverRenewed := register(t, server, leasedDB(hostF)) // never reports, so it fails and has no entry
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA, hostB, hostC, hostD, hostE)

		// Two of five are no majority. E does not count, because a refusal is an answer.
		hosts.Set(outside.Silent, hostA, hostB)
		hosts.Set(outside.Refuses, hostE)
		time.Sleep(untilTimedOut)
		wantDBEntriesAt(t, server, hostC, hostD)

		// Three of five are a majority. They leave the feed all the same, because D still serves their name. E and
		// the lease each have a problem of their own.
		hosts.Set(outside.Silent, hostC)
		time.Sleep(untilTimedOut)
		wantDBEntriesAt(t, server, hostD)
		wantProblems(t, server, problemcode.ServerCutOff, problemcode.ServiceUnhealthy, problemcode.ServiceUnhealthy)
		cutOff := external.Symptoms(server.View())[0] // the problem SERVER_CUT_OFF
		want := fmt.Sprintf("these services may be down: db@%s, db@%s, db@%s", hostA, hostB, hostC)
		fixture.Equal(t, "services in the problem", want, cutOff.Because[1])

		// The lease outlasts a restart and four more minutes, and the failed services stay out of the feed.
		restartAfterDowntime(t, server, setup, time.Second)
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostD)
		time.Sleep(4 * time.Minute) // far longer than leaseRemoveAfter
		wantDBEntriesAt(t, server, hostD)
		fixture.Equal(t, "status of the lease", model.ServiceRunning, server.Service(neverRenewed.ID).Status)

		// The end of the five minutes brings no failed service back either.
		time.Sleep(time.Minute)
		wantDBEntriesAt(t, server, hostD)
	})
}
