package registration_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// A NATS cluster with one election after another accepts messages for only one second in every seven. The Keeper still
// refreshes an entry before its TTL ends.
func TestKeeper_RefreshesBetweenElections(t *testing.T) {
	for name, failDuringElection := range map[string]func(context.Context) error{
		"requests time out": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
		"requests fail at once": func(context.Context) error { return errors.New("no responders") },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				const ttl = 30 * time.Second // the shortest that a service can have
				began := time.Now()
				stream, _ := startServerWithStream(t)
				publisher := &interceptedPublisher{
					Publisher: registration.NewJetStream(stream, ourOrigin),
					beforePublish: func(ctx context.Context) error {
						if hasLeader := time.Since(began)%(7*time.Second) <= time.Second; hasLeader {
							return nil
						}
						return failDuringElection(ctx)
					},
				}
				keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{MaxAge: stream.MaxAge})

				keeper.Set(bySubject(entryWithTTL("web", ttl)))
				time.Sleep(time.Hour)

				if gap := publisher.longestGapBetweenMessages(); gap >= ttl {
					t.Errorf("%s without a refresh, want less than %s", gap, ttl)
				}
				// The entry can only have stayed alive with at least one refresh for each TTL.
				if got, want := keeper.Counts().Refreshes, int(time.Hour/ttl); got < want {
					t.Errorf("%d refreshes in an hour, want at least %d", got, want)
				}
			})
		})
	}
}

// After a failure, the Keeper retries a publication. Its retries must not time out too early for a slow link: here the
// link is down for a second, and then takes three seconds for each message. The entry still gets published.
func TestKeeper_RecoversOverASlowLink(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const outage, latency = time.Second, 3 * time.Second
		began := time.Now()
		stream, _ := startServerWithStream(t)
		publisher := &interceptedPublisher{
			Publisher: registration.NewJetStream(stream, ourOrigin),
			beforePublish: func(ctx context.Context) error {
				if time.Since(began) < outage {
					return errors.New("no route")
				}
				select {
				case <-ctx.Done():
					return ctx.Err()
				case <-time.After(latency):
					return nil
				}
			},
		}
		keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{MaxAge: stream.MaxAge})

		keeper.Set(bySubject(entryWithTTL("web", 30*time.Second)))
		time.Sleep(40 * time.Second) // enough for several retries

		wantEqual(t, "publishes", keeper.Counts().Publishes, 1)
	})
}

// interceptedPublisher is a Publisher that lets a test delay or fail each publication.
type interceptedPublisher struct {
	registration.Publisher
	beforePublish func(context.Context) error

	mu          sync.Mutex
	lastMessage time.Time
	longestGap  time.Duration
}

func (p *interceptedPublisher) Publish(ctx context.Context, entry *model.Registration, after uint64) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // as a Conn does
	defer cancel()
	if err := p.beforePublish(ctx); err != nil {
		return 0, fmt.Errorf("%w: %w", registration.ErrUnavailable, err)
	}
	p.mu.Lock()
	if !p.lastMessage.IsZero() {
		p.longestGap = max(p.longestGap, time.Since(p.lastMessage))
	}
	p.lastMessage = time.Now()
	p.mu.Unlock()
	return p.Publisher.Publish(ctx, entry, after)
}

func (p *interceptedPublisher) longestGapBetweenMessages() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.longestGap
}

// Readers may keep entries that expire during an outage. So that they learn of the Keeper's return, it refreshes its
// other entries after a long outage. A short outage causes no such messages.
func TestKeeper_RefreshesAllEntriesAfterALongOutage(t *testing.T) {
	for name, c := range map[string]struct {
		outage        time.Duration
		wantRefreshed bool
	}{
		"a short outage": {outage: 12 * time.Second, wantRefreshed: false},
		"a long outage":  {outage: 45 * time.Second, wantRefreshed: true},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				stream, _ := startServerWithStream(t)
				var isDown atomic.Bool
				publisher := &interceptedPublisher{
					Publisher: registration.NewJetStream(stream, ourOrigin),
					beforePublish: func(context.Context) error {
						if isDown.Load() {
							return errors.New("no responders")
						}
						return nil
					},
				}
				keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{MaxAge: stream.MaxAge})
				short, lasting := entryWithTTL("short", 30*time.Second), entryWithoutTTL("lasting")
				keeper.Set(bySubject(short, lasting))
				waitUntilWritten(t, keeper)
				before := storedMessages(t, stream)[registration.Subject(lasting)]

				isDown.Store(true)
				time.Sleep(c.outage)
				keeper.Set(removalOf(short))
				isDown.Store(false)
				time.Sleep(10 * time.Second)

				after := storedMessages(t, stream)[registration.Subject(lasting)]
				wantEqual(t, "the lasting entry was refreshed", after.Sequence != before.Sequence, c.wantRefreshed)
			})
		})
	}
}

// The only entry of a cluster expires during an outage, and is removed meanwhile. A reader that keeps expired entries
// learns of that removal afterwards.
func TestWatch_ReportsTheWithdrawalOfAnExpiredEntry(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
		stream := connectStream(t, server, registration.StreamOptions{ReportRefreshes: true})
		_, err := stream.Ensure(t.Context())
		noError(t, err)
		var isDown atomic.Bool
		publisher := &interceptedPublisher{
			Publisher: registration.NewJetStream(stream, ourOrigin),
			beforePublish: func(context.Context) error {
				if isDown.Load() {
					return errors.New("no responders")
				}
				return nil
			},
		}
		keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{MaxAge: stream.MaxAge})
		only := entryWithTTL("only", 30*time.Second)
		keeper.Set(bySubject(only))
		waitUntilWritten(t, keeper)
		isDown.Store(true)
		time.AfterFunc(time.Minute, func() { keeper.Set(removalOf(only)) })

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		var events []registration.EventType
		err = registration.Watch(ctx, stream, model.RegistrationFilter{}, func(event registration.Event) error {
			events = append(events, event.Type)
			return nil
		})

		wantErrorIs(t, err, context.DeadlineExceeded)
		wantEqual(t, "events", events, []registration.EventType{
			registration.EventRegister, registration.EventSynced, registration.EventRemove, registration.EventWithdraw,
		})
	})
}
