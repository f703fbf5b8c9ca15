package registration_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// Each message of a batch has its own headers and its own result, and followers get what they would have decoded.
func TestFeed_PublishesInBatches(t *testing.T) {
	virtually(t, func(t *testing.T) {
		var sendings atomic.Int64
		f, r, _ := opened(t, registration.FeedOptions{Permit: func(context.Context) error { sendings.Add(1); return nil }})
		time.Sleep(5 * time.Second)
		_, _, s := f.Parts()
		refused, taken := entry("refused", "10.0.0.1", 80, time.Millisecond), entry("taken", "10.0.0.1", 80, 0)
		if _, err := registration.NewJetStream(s, "uid-2").Publish(t.Context(), taken, 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		annotated, bare := entry("annotated", "::1", 80, model.RegistrationTTLForever), entry("bare", "10.0.0.1", 0, 0)
		annotated.Annotations, bare.Annotations = model.Map{"a": "<b>"}, model.Map{}
		all := manyDesired(100)
		for subject, e := range wanted(refused, taken, annotated, bare) {
			all[subject] = e
		}
		f.Replace(all)
		time.Sleep(100 * time.Millisecond)
		if c := f.Counts(); c.Publishes != 103 || c.Overtaken != 1 || sendings.Load() != 2 {
			t.Errorf("after %d sendings: %+v", sendings.Load(), c)
		}
		if err := f.Refused()[registration.Subject(refused)]; !errors.Is(err, registration.ErrRefused) {
			t.Errorf("the invalid entry has %v", err)
		}
		if findings, err := f.Verify(t.Context(), false); err != nil || len(findings) > 0 {
			t.Errorf("got %v, %v", findings, err)
		}
		held := live(t, s)
		r.mu.Lock()
		defer r.mu.Unlock()
		for subject, m := range held {
			if diff := cmp.Diff(*m, r.there[subject]); diff != "" {
				t.Error(diff)
			}
		}
	})
}

func TestFeed_AdoptsItsEntriesAfterARestart(t *testing.T) {
	virtually(t, func(t *testing.T) {
		options := registration.FeedOptions{Embedded: registration.EmbeddedOptions{Dir: t.TempDir()}}
		named := func(service string) *model.Registration { return entry(service, "10.0.0.1", 80, 4*time.Minute) }
		early, late, changed, removed := named("early"), named("late"), named("changed"), named("removed")
		f, _, stop := opened(t, options)
		f.Replace(wanted(early, late, named("changed"), removed))
		wait(t, f.Keeper)
		stop()

		var sendings atomic.Int64
		options.Permit = func(context.Context) error { sendings.Add(1); return nil }
		f, _, _ = opened(t, options)
		for _, e := range []*model.Registration{early, late} {
			f.Set(wanted(e))
			wait(t, f.Keeper)
		}
		if n := sendings.Load(); n != 0 {
			t.Errorf("%d sendings for entries that the stream has", n)
		}
		_, _, s := f.Parts()
		subject := registration.Subject(removed)
		if _, err := registration.NewJetStream(s, "uid-2").Remove(t.Context(), subject, live(t, s)[subject].Sequence); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		changed.Priority = 7
		f.Set(wanted(changed, removed))
		for _, pause := range []time.Duration{time.Second, 5 * time.Minute} {
			time.Sleep(pause)
			if findings, err := f.Verify(t.Context(), false); err != nil || len(findings) > 0 || f.Counts().Publishes != 2 {
				t.Errorf("after %s: %v, %v, %+v", pause, findings, err, f.Counts())
			}
		}
	})
}
