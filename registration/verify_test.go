package registration_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/registration"
)

// Verify reports each way in which the stream differs from the desired entries, and repairs them on request. It ignores
// an entry of another cluster that this cluster does not desire.
func TestKeeper_VerifyFindsAndRepairsEachDamage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		keeper, stream := startKeeperOnNewStream(t)
		intact := entryWithTTL("intact", time.Hour)
		changed := entryWithTTL("changed", time.Hour)
		expired := entryWithTTL("expired", time.Hour)
		longer := entryWithTTL("longer", time.Hour)
		removed := entryWithTTL("removed", time.Hour)
		takenOver := entryWithTTL("taken-over", time.Hour)
		keeper.Replace(bySubject(intact, changed, expired, longer, removed, takenOver))
		waitUntilWritten(t, keeper)

		// Write to the stream behind the keeper's back. Only intact is left alone. A service's name decides its
		// subject, so a new entry named "longer" or "expired" replaces the keeper's message.
		asUs, asOtherCluster := registration.NewJetStream(stream, ourOrigin), registration.NewJetStream(stream, otherOrigin)
		undesired, neighbour := entryWithTTL("undesired", time.Hour), entryWithTTL("neighbour", time.Hour)
		removeEntry(t, asUs, removed)
		publishEntries(t, asUs, withPriority(changed, 1))
		publishEntries(t, asUs, entryWithTTL("longer", 2*time.Hour))
		publishEntries(t, asUs, undesired)
		publishEntries(t, asOtherCluster, takenOver, neighbour)
		publishEntries(t, asUs, entryWithTTL("expired", time.Second))
		time.Sleep(3 * time.Second) // the TTL of one second passes

		want := []registration.Finding{
			{Subject: registration.Subject(changed), Damage: registration.Different},
			{Subject: registration.Subject(expired), Damage: registration.Missing},
			{Subject: registration.Subject(longer), Damage: registration.Different}, // the payload has the TTL too
			{Subject: registration.Subject(removed), Damage: registration.Missing},
			{Subject: registration.Subject(takenOver), Damage: registration.Foreign},
			{Subject: registration.Subject(undesired), Damage: registration.Stray},
		}
		wantEqual(t, "findings without repair", verifyKeeper(t, keeper, stream, withoutRepair), want)
		wantEqual(t, "findings with repair", verifyKeeper(t, keeper, stream, withRepair), want)
		waitUntilWritten(t, keeper)
		wantEqual(t, "findings after the repair", verifyKeeper(t, keeper, stream, withoutRepair), nil)
		wantStreamHolds(t, stream, intact, changed, expired, longer, removed, takenOver, neighbour)
	})
}

// Verify also finds and repairs messages that no Publisher of this package would write. It compares the TTL in the
// header, which NATS goes by, and it treats any message with our origin as ours, even one that is no entry. The origin
// is the header that names the muster cluster which has published a message.
func TestKeeper_VerifyRepairsHandMadeMessages(t *testing.T) {
	web := entryWithTTL("web", time.Hour)
	webSubject, webPayload := registration.Subject(web), encode(t, web)
	for _, test := range []struct {
		name       string
		subject    string
		payload    string
		headers    map[string]string
		wantDamage registration.Damage
	}{
		{
			name:       "another TTL in the header",
			subject:    webSubject,
			payload:    webPayload,
			headers:    map[string]string{"Nats-TTL": "2h0m0s", "Muster-Origin": ourOrigin},
			wantDamage: registration.WrongTTL,
		},
		{
			name:       "no TTL in the header",
			subject:    webSubject,
			payload:    webPayload,
			headers:    map[string]string{"Muster-Origin": ourOrigin},
			wantDamage: registration.WrongTTL,
		},
		{
			name:       "no origin",
			subject:    webSubject,
			payload:    webPayload,
			headers:    map[string]string{"Nats-TTL": "1h0m0s"},
			wantDamage: registration.Foreign,
		},
		{
			name:       "invalid JSON with our origin",
			subject:    webSubject,
			payload:    "{",
			headers:    map[string]string{"Nats-TTL": "1h0m0s", "Muster-Origin": ourOrigin},
			wantDamage: registration.Different,
		},
		{
			name:       "invalid JSON without an origin",
			subject:    webSubject,
			payload:    "{",
			wantDamage: registration.Foreign,
		},
		{
			name:       "an invalid subject with our origin",
			subject:    registration.Prefix + ".prod.http.web.!",
			payload:    "{",
			headers:    map[string]string{"Muster-Origin": ourOrigin},
			wantDamage: registration.Malformed,
		},
		{
			name:       "a removal marker",
			subject:    webSubject,
			headers:    map[string]string{"Nats-Marker-Reason": "Remove", "Nats-TTL": "1h0m0s"},
			wantDamage: registration.Missing,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				stream, js := startServerWithStream(t) // no whole Feed, which would repair some damage before Verify
				keeper, _ := startKeeper(t, registration.NewJetStream(stream, ourOrigin), registration.KeeperOptions{})
				keeper.Replace(bySubject(web))
				waitUntilWritten(t, keeper)
				publishMessage(t, js, test.subject, test.payload, test.headers) // replaces what the subject holds
				time.Sleep(time.Second)

				findings := verifyKeeper(t, keeper, stream, withRepair)

				wantEqual(t, "findings", findings, []registration.Finding{{Subject: test.subject, Damage: test.wantDamage}})
				waitUntilWritten(t, keeper)
				wantEqual(t, "findings after the repair", verifyKeeper(t, keeper, stream, withoutRepair), nil)
				stored := storedMessages(t, stream)
				wantEqual(t, "messages after the repair", len(stored), 1)
				wantEqual(t, "payload after the repair", string(stored[webSubject].Data), webPayload)
			})
		})
	}
}
