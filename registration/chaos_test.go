package registration_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// The desired entries change at random, while the network loses and delays messages, other programs damage the stream,
// and the server crashes. Once all that has ended, the stream has the desired entries and keeps them. A Mirror, which
// follows the stream, reports as many entries as the stream has.
func TestFeed_ConvergesAfterChaos(t *testing.T) {
	tier.Require(t, tier.Full)
	for seed := range load.Size[uint64](4, 20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 1))
				feed := startFeedOnLossyNetwork(t, rand.New(rand.NewPCG(random.Uint64(), 2)))

				for range 150 {
					feed.changeOrDamageAtRandom(t, random)
					time.Sleep(time.Duration(random.IntN(3000)) * time.Millisecond)
				}
				feed.network.repairAndDeliverDelayedMessages()
				time.Sleep(2 * time.Minute) // a keeper takes an overwritten entry back after 30 s
				waitUntilWritten(t, feed.keeper)

				feed.wantStreamAndMirrorAsDesired(t)
				time.Sleep(time.Hour) // many times the entries' TTLs, so they must have been refreshed
				feed.wantStreamAndMirrorAsDesired(t)
			})
		})
	}
}

// chaosFeed has the parts of a Feed, with a lossy network between the Keeper and the server.
type chaosFeed struct {
	server   *registration.Embedded
	js       jetstream.JetStream
	stream   *registration.Stream
	network  *lossyPublisher
	keeper   *registration.Keeper
	follower *recordingFollower
	desired  entriesBySubject
}

func startFeedOnLossyNetwork(t *testing.T, random *rand.Rand) *chaosFeed {
	f := &chaosFeed{follower: newRecordingFollower(), desired: entriesBySubject{}}
	f.server = startServer(t, registration.EmbeddedOptions{})
	conn := connect(t, registration.ConnectOptions{Embedded: f.server})
	f.js = conn.JetStream()
	f.stream = registration.NewStream(conn, registration.StreamOptions{Heal: f.server.Heal, Logger: discardLogger()})
	f.network = &lossyPublisher{Publisher: registration.NewJetStream(f.stream, ourOrigin), random: random}
	f.keeper = registration.NewKeeper(f.network, registration.KeeperOptions{Origin: ourOrigin, Logger: discardLogger()})
	mirrorOptions := registration.MirrorOptions{Logger: discardLogger()}
	mirror := registration.NewMirrorWithKeeper(f.stream, f.keeper, f.follower, mirrorOptions)
	runInBackground(t, f.stream.Run)
	runInBackground(t, f.keeper.Run)
	runInBackground(t, mirror.Run)
	time.Sleep(time.Second)
	return f
}

// changeOrDamageAtRandom takes one random step. Damage may fail, because the server or the stream may be missing.
func (f *chaosFeed) changeOrDamageAtRandom(t *testing.T, random *rand.Rand) {
	entry := entryWithoutTTL(fmt.Sprint("s", random.IntN(6)))
	ttls := []*time.Duration{nil, new(5 * time.Second), new(time.Minute), new(model.RegistrationTTLForever)}
	entry.TTL = ttls[random.IntN(len(ttls))]
	subject := registration.Subject(entry)
	switch random.IntN(12) {
	case 0, 1, 2, 3: // the entry is added or changed
		entry.Priority = 1 + random.IntN(3)
		f.desired[subject] = entry
		f.keeper.Set(bySubject(entry))
	case 4, 5, 6: // the entry is no longer desired
		delete(f.desired, subject)
		f.keeper.Set(removalOf(entry))
	case 7: // another program purges it
		if stream, err := f.js.Stream(t.Context(), "REGISTRATION"); err == nil {
			_ = stream.Purge(t.Context(), jetstream.WithPurgeSubject(subject))
		}
	case 8: // another cluster overwrites it
		otherCluster := registration.NewJetStream(f.stream, otherOrigin)
		if last, err := otherCluster.Last(t.Context(), subject); err == nil && last != nil {
			_, _ = otherCluster.Publish(t.Context(), entry, last.Sequence)
		}
	case 9:
		if random.IntN(4) == 0 {
			f.server.Crash()
		}
	case 10:
		if random.IntN(4) == 0 {
			_ = f.js.DeleteStream(t.Context(), "REGISTRATION")
		}
	}
}

func (f *chaosFeed) wantStreamAndMirrorAsDesired(t *testing.T) {
	t.Helper()
	wantEqual(t, "findings of Verify", verifyKeeper(t, f.keeper, f.stream, withoutRepair), nil)
	stored := storedMessages(t, f.stream)
	for subject := range f.desired {
		if _, ok := stored[subject]; !ok {
			t.Errorf("the stream lacks %s", subject)
		}
	}
	wantEqual(t, "entries of the mirror", f.follower.entryCount(), len(stored))
}

// lossyPublisher is a Publisher on a bad network: messages are lost, acknowledgements are lost, and some messages
// arrive long after their sender has given up.
type lossyPublisher struct {
	registration.Publisher
	isRepaired atomic.Bool
	delayed    sync.WaitGroup

	mu     sync.Mutex
	random *rand.Rand
}

// What can happen to a message. Each other number below fateCount also delivers it.
const (
	delivered = iota
	messageLost
	acknowledgementLost
	messageDelayed

	fateCount = 6
)

func (p *lossyPublisher) repairAndDeliverDelayedMessages() {
	p.isRepaired.Store(true)
	p.delayed.Wait()
}

func (p *lossyPublisher) drawFate() (fate int, delay time.Duration) {
	if p.isRepaired.Load() {
		return delivered, 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.random.IntN(fateCount), time.Duration(p.random.IntN(60)) * time.Second
}

func (p *lossyPublisher) send(write func(context.Context) (uint64, error)) (uint64, error) {
	switch fate, delay := p.drawFate(); fate {
	case messageLost:
		return 0, timeoutError()
	case acknowledgementLost:
		_, _ = write(context.Background())
		return 0, timeoutError()
	case messageDelayed:
		p.delayed.Go(func() {
			time.Sleep(delay)
			_, _ = write(context.Background())
		})
		return 0, timeoutError()
	default:
		return write(context.Background())
	}
}

func (p *lossyPublisher) Publish(_ context.Context, entry *model.Registration, after uint64) (uint64, error) {
	return p.send(func(ctx context.Context) (uint64, error) { return p.Publisher.Publish(ctx, entry, after) })
}

func (p *lossyPublisher) Remove(_ context.Context, subject string, after uint64) (uint64, error) {
	return p.send(func(ctx context.Context) (uint64, error) { return p.Publisher.Remove(ctx, subject, after) })
}

// timeoutError is what a Publisher returns when a message gets no answer.
func timeoutError() error { return fmt.Errorf("%w: timeout", registration.ErrUnavailable) }
