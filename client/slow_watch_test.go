package client_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// A handler that needs 150 s for the present state gets all of it, although the server ends the connection long before.
// The watch then resumes at the cursor of SYNCED.
func TestWatch_SlowHandlerGetsThroughThePresentState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newScriptedServer(t,
			opened(func(p *peer) {
				time.AfterFunc(40*time.Second, func() { _ = p.conn.Close() }) // no ping was answered
				for range 300 {
					p.event("PRESENT", 1)
				}
				p.event("SYNCED", 7)
				p.drain()
			}),
			opened(func(p *peer) { p.event("CHANGE", p.since()+1); p.drain() }),
		)
		var got []string
		collect := until(302, &got)

		err := c.WatchHealth(t.Context(), nil, client.WatchOptions{}, func(e client.Event) error {
			if e.Type == client.EventRestart {
				return errors.New("the watch starts over")
			}
			time.Sleep(500 * time.Millisecond)
			return collect(e)
		})

		want := append(slices.Repeat([]string{"PRESENT 1"}, 300), "SYNCED 7", "CHANGE 8")
		if !errors.Is(err, errEnough) || !slices.Equal(got, want) {
			t.Errorf("the watch ended with %v after %d events, want 300 PRESENT, SYNCED 7 and CHANGE 8", err, len(got))
		}
	})
}

// The present state needs 100 s on a slow link, and no ping gets through before its end. The client still shows that it
// is alive, because a server closes a connection that has been silent for about a minute.
func TestWatch_SendsPongsWhileItReadsFromASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pongs atomic.Int32
		_, c := newScriptedServer(t, opened(func(p *peer) {
			p.conn.SetPongHandler(func(string) error {
				pongs.Add(1)
				return nil
			})
			var sending sync.WaitGroup
			defer sending.Wait()
			sending.Go(func() {
				for range 100 {
					time.Sleep(time.Second)
					p.event("PRESENT", 1)
				}
				p.event("SYNCED", 1)
			})
			p.drain()
		}))
		var got []string

		err := c.WatchHealth(t.Context(), nil, client.WatchOptions{}, until(101, &got))

		synctest.Wait()
		if !errors.Is(err, errEnough) || pongs.Load() != 5 {
			t.Errorf("the watch ended with %v after %d pongs, want one pong in every 20 s", err, pongs.Load())
		}
	})
}

// Beyond 32 MiB, the watch delivers the present state before it is complete. A lost connection then voids that part.
func TestWatch_HoldsAtMost32MiBOfThePresentState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		threeMiB := strings.Repeat(" ", 3<<20)
		_, c := newScriptedServer(t,
			opened(func(p *peer) {
				for range 12 {
					p.say(`{"id":"1","type":"next",%s"payload":{"data":{"healthChanges":{"type":"PRESENT"}}}}`, threeMiB)
				}
				p.closeWith(1001)
			}),
			opened(func(p *peer) { p.event("SYNCED", 7); p.drain() }),
		)
		var got []string

		err := c.WatchHealth(t.Context(), nil, client.WatchOptions{}, func(e client.Event) error {
			got = append(got, string(e.Type))
			if e.Type == model.EventSynced {
				return errEnough
			}
			return nil
		})

		want := append(slices.Repeat([]string{"PRESENT"}, 12), "RESTART", "SYNCED")
		if !errors.Is(err, errEnough) || !slices.Equal(got, want) {
			t.Errorf("the watch ended with %v after %q, want %q", err, got, want)
		}
	})
}

func TestWatch_EndsWithItsContextWhileItDeliversThePresentState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newScriptedServer(t, opened(func(p *peer) {
			p.event("PRESENT", 1)
			p.event("PRESENT", 2)
			p.event("SYNCED", 2)
			p.drain()
		}))
		ctx, cancel := context.WithCancel(t.Context())
		calls := 0

		err := c.WatchHealth(ctx, nil, client.WatchOptions{}, func(client.Event) error {
			calls++
			cancel()
			return nil
		})

		if !errors.Is(err, context.Canceled) || calls != 1 {
			t.Errorf("the watch ended with %v after %d calls, want one call", err, calls)
		}
	})
}

// Many short pauses delay the answer to a ping as much as a long one, so the error must not blame the server.
func TestWatch_SaysThatItWasTooSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newScriptedServer(t, opened(func(p *peer) {
			for revision := range 80 {
				p.event("CHANGE", revision+1)
			}
		}))
		ctx, cancel := context.WithCancel(t.Context())
		var loss error
		options := client.WatchOptions{Since: "c0", OnDisconnect: func(err error, _ time.Duration) {
			loss = err
			cancel()
		}}

		_ = c.WatchHealth(ctx, nil, options, func(client.Event) error {
			time.Sleep(500 * time.Millisecond)
			return nil
		})

		if loss == nil || !strings.Contains(loss.Error(), "too slow") {
			t.Errorf("the connection was lost with %v", loss)
		}
	})
}
