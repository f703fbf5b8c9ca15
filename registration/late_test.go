package registration_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// A publication that has timed out may still reach the server. If its entry is no longer desired, the Keeper writes a
// removal marker on the empty subject, so that the server rejects the late message. That works because each write names
// the message that it replaces, and the late one expects none.
func TestKeeper_BlocksAPublicationThatIsStillOnItsWay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, _ := startServerWithStream(t)
		// This publisher holds back its first message, and reports a timeout for it.
		publisher := &delayingPublisher{Publisher: registration.NewJetStream(stream, ourOrigin)}
		keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{MaxAge: stream.MaxAge})
		web := entryWithTTL("web", time.Minute)
		keeper.Set(bySubject(web))
		synctest.Wait() // the publication has timed out

		keeper.Set(removalOf(web))
		waitUntilWritten(t, keeper)
		err := publisher.deliverDelayedMessage()

		wantErrorIs(t, err, registration.ErrOvertaken)
		wantStreamHoldsNoEntry(t, stream)
		wantEqual(t, "removal markers", keeper.Counts().Markers, 1)
	})
}

// delayingPublisher reports a timeout for its first publication, and delivers that message when the test says so.
type delayingPublisher struct {
	registration.Publisher
	mu                    sync.Mutex
	deliverDelayedMessage func() error // nil: nothing was sent yet
}

func (p *delayingPublisher) Publish(ctx context.Context, entry *model.Registration, after uint64) (uint64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.deliverDelayedMessage != nil {
		return p.Publisher.Publish(ctx, entry, after)
	}
	p.deliverDelayedMessage = func() error {
		_, err := p.Publisher.Publish(context.Background(), entry, after)
		return err
	}
	return 0, timeoutError()
}
