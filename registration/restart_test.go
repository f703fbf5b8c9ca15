package registration_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// A Keeper that starts leaves the entries that the feed already has, refreshes them in time, and publishes only those
// that differ.
func TestKeeper_ARestartPublishesNothingAgain(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s, _ := stream(t, registration.StreamOptions{})
		start := func() (*registration.Keeper, func()) {
			options := registration.KeeperOptions{Origin: "uid-1", MaxAge: s.MaxAge, Logger: quiet()}
			k := registration.NewKeeper(registration.NewJetStream(s, "uid-1"), options)
			return k, running(t, k.Run)
		}
		day, changed := entry("day", "10.0.0.1", 80, 0), entry("changed", "10.0.0.1", 80, 0)
		short := entry("short", "10.0.0.1", 80, 30*time.Second)
		never := entry("never", "10.0.0.1", 80, model.RegistrationTTLForever)
		k, stop := start()
		k.Replace(wanted(day, short, changed, never))
		wait(t, k)
		stop()
		sequences := func() map[string]uint64 {
			of := map[string]uint64{}
			for _, m := range live(t, s) {
				of[m.Entry.Service] = m.Sequence
			}
			return of
		}
		before := sequences()
		time.Sleep(15 * time.Second)

		next := *changed
		next.Priority = 7
		k, _ = start()
		k.Replace(wanted(day, short, &next, never))
		wait(t, k)
		time.Sleep(time.Second)
		after := sequences()
		for service, again := range map[string]bool{"day": false, "never": false, "short": true, "changed": true} {
			if wrote := after[service] != before[service]; wrote != again {
				t.Errorf("that %s was written again is %t", service, wrote)
			}
		}
		if c := k.Counts(); c.Publishes != 1 || c.Refreshes != 1 || c.Pending != 0 {
			t.Errorf("got %+v", c)
		}
		time.Sleep(30 * time.Hour) // longer than the stream retains an entry that is not refreshed
		if got := live(t, s); len(got) != 4 {
			t.Errorf("a day later the feed holds %d", len(got))
		}
	})
}

// Update changes what it mentions, as Replace with the complete set would.
func TestKeeper_UpdateIsAPartialReplace(t *testing.T) {
	bubble(t, func(t *testing.T, k *registration.Keeper, s *registration.Stream, _ *gate) {
		a, b := entry("a", "10.0.0.1", 80, time.Hour), entry("b", "10.0.0.1", 80, time.Hour)
		c := entry("c", "10.0.0.1", 80, time.Hour)
		k.Replace(wanted(a, b))
		wait(t, k)
		k.Update(desired{registration.Subject(a): nil, registration.Subject(c): c})
		wait(t, k)
		got := live(t, s)
		if len(got) != 2 || got[registration.Subject(b)] == nil || got[registration.Subject(c)] == nil {
			t.Errorf("the feed holds %v", got)
		}
		strays := func(want ...registration.Finding) {
			t.Helper()
			findings, err := k.Verify(t.Context(), s, false)
			if diff := cmp.Diff(want, findings); err != nil || diff != "" {
				t.Errorf("%v %s", err, diff)
			}
		}
		spared := entry("spared", "10.0.0.1", 80, time.Hour)
		subject := registration.Subject(spared)
		if _, err := registration.NewJetStream(s, "uid-1").Publish(context.Background(), spared, 0); err != nil {
			t.Fatal(err)
		}
		strays(registration.Finding{Subject: subject, Damage: registration.Stray})
		k.Update(nil, subject)
		strays()
		k.Update(desired{subject: nil})
		strays(registration.Finding{Subject: subject, Damage: registration.Stray})
		k.Update(wanted(spared))
		wait(t, k)
		strays()
	})
}
