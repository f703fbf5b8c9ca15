package traffic

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/model"
)

// streamReceiver handles one connection of a subscription, until that or ctx ends.
type streamReceiver func(ctx context.Context, is identity) error

// followStream keeps a subscription open until ctx ends. Each registration has to raise due. It leaves errors that
// concern the whole agent to the heartbeats.
func (p *Part) followStream(ctx context.Context, name string, due loop.Signal, receive streamReceiver) {
	var warned sync.Once
	for more := due.Wait(ctx); more; {
		pause := directoryRetry
		if p.node.IsRegistered() {
			err := p.receiveStream(ctx, due, receive)
			p.o.Logger.Debug("the stream of the "+name+" has ended", "node", p.o.ID, "err", err)
			if model.CodeOf(err) == model.Forbidden {
				warned.Do(func() { p.o.Logger.Warn("the server refuses the stream of the "+name, "err", err) })
			}
			if model.CodeOf(err) != model.Unavailable { // a refusal would only be repeated
				pause = p.node.Interval()
			}
		}
		more = due.Sleep(ctx, time.Duration(float64(pause)*(1+p.o.Random())/2))
	}
}

// receiveStream ends the connection when the node registers again, perhaps from another address.
func (p *Part) receiveStream(ctx context.Context, due loop.Signal, receive streamReceiver) error {
	is := p.identity()
	var watching sync.WaitGroup
	defer watching.Wait()
	connected, hangUp := context.WithCancel(ctx)
	defer hangUp()
	watching.Go(func() {
		if due.Wait(connected) {
			hangUp()
			due.Raise()
		}
	})
	return receive(connected, is)
}
