package registration_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// flaky is a Publisher that asks answer before each message, and records the longest time between two that arrive.
type flaky struct {
	registration.Publisher
	answer  func(context.Context) error
	last    time.Time
	longest atomic.Int64
}

func (f *flaky) Publish(ctx context.Context, r *model.Registration, after uint64) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // as a Conn does
	defer cancel()
	if err := f.answer(ctx); err != nil {
		return 0, fmt.Errorf("%w: %w", registration.ErrUnavailable, err)
	}
	if !f.last.IsZero() {
		f.longest.Store(max(f.longest.Load(), int64(time.Since(f.last))))
	}
	f.last = time.Now()
	return f.Publisher.Publish(ctx, r, after)
}

// keepFlaky starts a Keeper of one entry with the shortest time to live of a service.
func keepFlaky(t *testing.T, answer func(context.Context) error) (*registration.Keeper, *flaky) {
	s, _ := stream(t, registration.StreamOptions{})
	pub := &flaky{Publisher: registration.NewJetStream(s, "uid-1"), answer: answer}
	k := registration.NewKeeper(pub, registration.KeeperOptions{Origin: "uid-1", MaxAge: s.MaxAge, Logger: quiet()})
	running(t, k.Run)
	k.Set(wanted(entry("a", "10.0.0.1", 80, 30*time.Second)))
	return k, pub
}

func TestKeeper_RefreshesBetweenElections(t *testing.T) {
	for name, election := range map[string]func(context.Context) error{
		"no answer":     func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		"no responders": func(context.Context) error { return errors.New("no responders") },
	} {
		t.Run(name, func(t *testing.T) {
			virtually(t, func(t *testing.T) {
				began := time.Now()
				k, pub := keepFlaky(t, func(ctx context.Context) error {
					if time.Since(began)%(7*time.Second) <= time.Second {
						return nil
					}
					return election(ctx)
				})
				time.Sleep(time.Hour)
				longest, c := time.Duration(pub.longest.Load()), k.Counts()
				if longest >= 30*time.Second || c.Refreshes < 120 {
					t.Errorf("up to %s without a refresh; %+v", longest, c)
				}
			})
		})
	}
}

func TestKeeper_RecoversOverASlowLink(t *testing.T) {
	virtually(t, func(t *testing.T) {
		began := time.Now()
		k, _ := keepFlaky(t, func(ctx context.Context) error {
			if time.Since(began) < time.Second {
				return errors.New("no route")
			}
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(3 * time.Second):
				return nil
			}
		})
		time.Sleep(40 * time.Second)
		if c := k.Counts(); c.Publishes != 1 {
			t.Errorf("%+v", c)
		}
	})
}
