package registration_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// A reader can tell a retired entry from one that was only removed, whether the entry was retired while it was in the
// feed or afterwards. An entry that returns is retired no more.
func TestFindRetired_FollowsTheKeeper(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		keeper, stream := startKeeperOnNewStream(t)
		web := entryWithoutTTL("web")
		subject := registration.Subject(web)
		known := []*model.Entry{{Registration: *web, Origin: ourOrigin}}
		for _, step := range []struct {
			name        string
			act         func()
			wantRetired int
		}{
			{name: "it is published", act: func() { keeper.Set(bySubject(web)) }},
			{name: "it is retired", act: func() { keeper.Retire(subject) }, wantRetired: 1},
			{name: "it returns", act: func() { keeper.Set(bySubject(web)) }},
			{name: "it fails", act: func() { keeper.Set(removalOf(web)) }},
			{name: "it is retired after its failure", act: func() { keeper.Retire(subject) }, wantRetired: 1},
			{name: "its removal is repeated", act: func() { keeper.Set(removalOf(web)) }, wantRetired: 1},
		} {
			step.act()
			waitUntilWritten(t, keeper)

			retired, err := registration.FindRetired(t.Context(), stream, known)

			noError(t, err)
			wantEqual(t, "retired entries after "+step.name, len(retired), step.wantRetired)
		}
	})
}

// ccm's readers fail at a marker with an unknown reason. So the marker of a retired entry is an ordinary one with one
// more header. A server that restarts retires the entry again, and finds that there is nothing to write.
func TestKeeper_RetiresWithOneOrdinaryMarker(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, js := startServerWithStream(t)
		keeper, _ := startKeeper(t, registration.NewJetStream(stream, ourOrigin), registration.KeeperOptions{})
		web := entryWithoutTTL("web")
		keeper.Set(bySubject(web))
		waitUntilWritten(t, keeper)

		for range 2 {
			keeper.Retire(registration.Subject(web))
			waitUntilWritten(t, keeper)
		}

		marker, err := natsStream(t, js).GetLastMsgForSubject(t.Context(), registration.Subject(web))
		noError(t, err)
		wantEqual(t, "payload", string(marker.Data), "")
		wantEqual(t, "reason for ccm", marker.Header.Get("Nats-Marker-Reason"), "Remove")
		wantEqual(t, "reason for muster", marker.Header.Get("Muster-Reason"), "Retired")
		wantEqual(t, "markers", keeper.Counts().Markers, 1)
	})
}

// Two clusters can publish the same subject. Neither retires the entry of the other.
func TestKeeper_RetiresNoEntryOfAnotherCluster(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		keeper, stream := startKeeperOnNewStream(t)
		other := registration.NewJetStream(stream, "c-other")
		live, failed, ours := entryWithoutTTL("live"), entryWithoutTTL("failed"), entryWithoutTTL("ours")
		publishEntries(t, other, live, failed)
		removeEntry(t, other, failed)

		keeper.Retire(registration.Subject(live), registration.Subject(failed), registration.Subject(ours))
		waitUntilWritten(t, keeper)

		wantStreamHolds(t, stream, live)
		wantEqual(t, "markers: only that of our entry", keeper.Counts().Markers, 1)
		retired, err := registration.FindRetired(t.Context(), stream, []*model.Entry{
			{Registration: *live, Origin: "c-other"},
			{Registration: *failed, Origin: "c-other"},
			{Registration: *ours, Origin: "c-other"},
		})
		noError(t, err)
		wantEqual(t, "retired entries of the other cluster", len(retired), 0)
	})
}
