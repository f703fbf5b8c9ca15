package registration_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// A desired entry never expires. The Keeper refreshes it after a third of its TTL. An entry without a TTL would expire
// at the stream's age limit, so it is refreshed after a third of that.
func TestKeeper_RefreshesWhileDesired(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const shortTTL = 30 * time.Second
		stream := startStreamToOutlast(t)
		options := registration.KeeperOptions{MaxAge: stream.MaxAge}
		keeper, _ := startKeeper(t, registration.NewJetStream(stream, ourOrigin), options)
		short := entryWithTTL("short", shortTTL)
		withoutTTL := entryWithoutTTL("without-ttl")
		forever := entryWithTTL("forever", model.RegistrationTTLForever)
		keeper.Replace(bySubject(short, withoutTTL, forever))
		waitUntilWritten(t, keeper)

		for range 20 {
			time.Sleep(shortTTL / 2)
			wantStreamHolds(t, stream, short, withoutTTL, forever)
		}

		// In these 300 s, the short entry was refreshed every 10 s, or up to a tenth earlier.
		counts := keeper.Counts()
		if counts.Refreshes < 30 || counts.Refreshes > 34 {
			t.Errorf("%d refreshes, want 30 to 34", counts.Refreshes)
		}
		wantEqual(t, "publishes: one for each entry", counts.Publishes, 3)
		wantEqual(t, "removal markers", counts.Markers, 0)
		wantEqual(t, "overtaken messages", counts.Overtaken, 0)

		// The other two outlast the age limit. The short entry is dropped, which saves its refreshes.
		keeper.Replace(bySubject(withoutTTL, forever))
		time.Sleep(stream.MaxAge() * 5 / 4)
		wantStreamHolds(t, stream, withoutTTL, forever)
	})
}

// An entry that is no longer desired is removed without waiting for its TTL, and is not refreshed again.
func TestKeeper_RemovesAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		keeper, stream := startKeeperOnNewStream(t)
		web, db := entryWithTTL("web", time.Minute), entryWithTTL("db", time.Minute)
		keeper.Replace(bySubject(web, db))
		waitUntilWritten(t, keeper)

		began := time.Now()
		keeper.Set(removalOf(web))
		waitUntilWritten(t, keeper)
		wantStreamHolds(t, stream, db)
		if took := time.Since(began); took > time.Second {
			t.Errorf("the removal took %s", took)
		}

		// Replace removes the other entry by omitting it. Each removal has written one marker to the stream.
		keeper.Replace(nil)
		waitUntilWritten(t, keeper)
		wantStreamHoldsNoEntry(t, stream)
		counts := keeper.Counts()
		wantEqual(t, "removal markers", counts.Markers, 2)
		wantEqual(t, "desired entries", counts.Entries, 0)
		wantEqual(t, "pending subjects", counts.Pending, 0)

		time.Sleep(time.Hour)
		wantEqual(t, "refreshes an hour later: no further one", keeper.Counts().Refreshes, counts.Refreshes)
	})
}

// Setting an equal entry again sends nothing. Setting a changed one publishes it.
func TestKeeper_PublishesChangesAndNothingElse(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		keeper, stream := startKeeperOnNewStream(t)

		for range 3 {
			keeper.Replace(bySubject(entryWithTTL("web", time.Minute)))
			waitUntilWritten(t, keeper)
		}
		changed := withPriority(entryWithTTL("web", time.Minute), 7)
		keeper.Set(bySubject(changed))
		waitUntilWritten(t, keeper)

		wantEqual(t, "stored entry", storedMessages(t, stream)[registration.Subject(changed)].Entry, changed)
		wantEqual(t, "publishes: the first version and the changed one", keeper.Counts().Publishes, 2)
		wantEqual(t, "refreshes", keeper.Counts().Refreshes, 0)
	})
}

// If an entry is removed while its publication hangs, the entry ends up removed, whether that publication succeeds or
// fails. The publication is not retried.
func TestKeeper_LateRetriesDoNotResurrect(t *testing.T) {
	for _, test := range []struct {
		name         string
		publishError error
	}{
		{name: "the publication succeeds"},
		{name: "the publication times out", publishError: timeoutError()},
	} {
		t.Run(test.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				stream, _ := startServerWithStream(t)
				publisher := &controlledPublisher{Publisher: registration.NewJetStream(stream, ourOrigin)}
				publisher.failWith(test.publishError) // takes effect when the publication is released; nil: no failure
				release := publisher.blockPublications()
				keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{MaxAge: stream.MaxAge})
				web := entryWithTTL("web", time.Minute)
				keeper.Set(bySubject(web))
				synctest.Wait() // the publication hangs

				keeper.Set(removalOf(web))
				time.Sleep(10 * time.Second)
				release()
				waitUntilWritten(t, keeper)
				time.Sleep(10 * time.Minute) // time for any retry or refresh

				wantStreamHoldsNoEntry(t, stream)
				wantEqual(t, "attempts to publish", publisher.attemptCount(), 1)
			})
		})
	}
}

// During an outage, the Keeper retries one entry at a time, however many are waiting. It reports the beginning and the
// end of the outage, and then publishes each entry once.
func TestKeeper_AnOutageCostsOneTryAtATime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const entryCount, outage = 1000, 30 * time.Minute
		stream, _ := startServerWithStream(t)
		publisher := &controlledPublisher{Publisher: registration.NewJetStream(stream, ourOrigin)}
		publisher.failWith(fmt.Errorf("%w: no route", registration.ErrUnavailable))
		states := make(chan registration.State, 10)
		keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{
			OnState: func(state registration.State) { states <- state },
		})

		began := time.Now()
		keeper.Replace(manyEntries(entryCount))

		if state := <-states; state.Up || state.Since != began || state.Reason == "" {
			t.Errorf("state = %+v, want down since %s, with a reason", state, began)
		}
		time.Sleep(outage)
		const (
			firstAttempts = 32                              // sent together, before the first failure is known
			quickRetries  = 4 * 30                          // four a second, for 30 s
			slowRetries   = int(outage / (5 * time.Second)) // then one every 5 s
			margin        = 10
			maxAttempts   = firstAttempts + quickRetries + slowRetries + margin
			minAttempts   = 300 // the keeper must not give up
		)
		if attempts := publisher.attemptCount(); attempts < minAttempts || attempts > maxAttempts {
			t.Errorf("%d attempts during the outage, want %d to %d", attempts, minAttempts, maxAttempts)
		}

		// The outage ends. Wake makes the keeper retry at once.
		publisher.failWith(nil)
		keeper.Wake()
		waitUntilWritten(t, keeper)

		if state := <-states; !state.Up || state.Since.Sub(began) != outage {
			t.Errorf("state = %+v, want up since the end of the outage", state)
		}
		wantEqual(t, "stored entries", len(storedMessages(t, stream)), entryCount)
		wantEqual(t, "publishes", keeper.Counts().Publishes, entryCount)
	})
}

// If NATS refuses an entry, the Keeper reports that entry, retries it seldom, and still publishes the others.
func TestKeeper_ReportsARefusedEntryAndPublishesTheOthers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, _ := startServerWithStream(t)
		// This publisher passes each message on, and counts the attempts.
		publisher := &controlledPublisher{Publisher: registration.NewJetStream(stream, ourOrigin)}
		keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{MaxAge: stream.MaxAge})
		valid := entryWithTTL("valid", time.Minute)
		invalid := entryWithTTL("invalid", 100*time.Millisecond) // NATS refuses a TTL under a second

		keeper.Replace(bySubject(valid, invalid))
		noError(t, keeper.Wait(t.Context(), registration.Subject(valid)))
		time.Sleep(time.Minute)

		refused := keeper.Refused()
		wantEqual(t, "refused entries", len(refused), 1)
		wantErrorIs(t, refused[registration.Subject(invalid)], registration.ErrRefused)
		wantEqual(t, "counter of refused entries", keeper.Counts().Refused, 1)
		const maxAttempts = 20
		if attempts := publisher.attemptCount(); attempts > maxAttempts {
			t.Errorf("%d attempts in a minute, want at most %d", attempts, maxAttempts)
		}

		// Once the invalid entry is no longer desired, the keeper stops reporting it.
		keeper.Set(removalOf(invalid))
		waitUntilWritten(t, keeper)

		wantEqual(t, "refused entries after the removal", len(keeper.Refused()), 0)
		wantStreamHolds(t, stream, valid)
	})
}

// controlledPublisher is a Publisher that counts publications, and that a test can block or make fail.
type controlledPublisher struct {
	registration.Publisher
	mu       sync.Mutex
	err      error
	released chan struct{} // nil: publications are not blocked
	attempts int
}

// failWith makes each publication fail with an error; nil lets publications through.
func (p *controlledPublisher) failWith(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = err
}

func (p *controlledPublisher) blockPublications() (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	released := make(chan struct{})
	p.released = released
	return func() { close(released) }
}

func (p *controlledPublisher) attemptCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.attempts
}

func (p *controlledPublisher) Publish(ctx context.Context, entry *model.Registration, after uint64) (uint64, error) {
	p.mu.Lock()
	err, released := p.err, p.released
	p.attempts++
	p.mu.Unlock()
	if released != nil {
		<-released
	}
	if err != nil {
		return 0, err
	}
	return p.Publisher.Publish(ctx, entry, after)
}
