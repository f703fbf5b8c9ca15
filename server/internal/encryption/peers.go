package encryption

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/ha"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// orderTimeout limits an order that erases nothing.
const orderTimeout = 3 * time.Second

// Peers sends the leader's orders to the other servers.
type Peers struct {
	Membership      *ha.Membership
	ElectionTimeout time.Duration
}

func (p Peers) send(ctx context.Context, to quorum.Peer, o order) (copies []fileCopy, err error) {
	if to.ID.VoteOnly() {
		o.Key = nil
	}
	if !o.Erase {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, max(orderTimeout, 2*p.ElectionTimeout))
		defer cancel()
	}
	if err := p.Membership.Group().Call(ctx, to, Path, o, &copies); err != nil {
		return nil, fmt.Errorf("the server %s: %w", to.ID.Name(), err)
	}
	return copies, nil
}

// ShareKey fails unless most servers with data have stored the key. It is new only to servers that an older version has
// admitted.
func (p Peers) ShareKey(ctx context.Context, key []byte) error {
	holders := 1
	var lacking []string
	for _, peer := range p.Membership.Others() {
		if peer.ID.VoteOnly() {
			continue
		}
		if !p.Membership.Group().Reaches(peer) {
			lacking = append(lacking, "the server "+peer.ID.Name()+" does not answer")
		} else if _, err := p.send(ctx, peer, order{Key: key}); err != nil {
			lacking = append(lacking, err.Error())
		} else {
			holders++
		}
	}
	if holders > len(lacking) {
		return nil
	}
	return model.Errorf(model.Unavailable, "before the first secret, most servers must store its key, but %s; "+
		"start or upgrade it, and try again", strings.Join(lacking, ", and "))
}

// SpreadKey gives the key to each server that returns, until ctx ends.
func (p Peers) SpreadKey(ctx context.Context, currentKey func() []byte, leads func() bool) error {
	if !p.Membership.Await(ctx) {
		return nil
	}
	served := map[quorum.ID]string{}
	for delay.Sleep(ctx, p.ElectionTimeout) {
		key := currentKey()
		for peer, run := range p.Membership.Group().Runs() {
			if key == nil || served[peer.ID] == run || !leads() {
				continue
			}
			if _, err := p.send(ctx, peer, order{Key: key}); err == nil {
				served[peer.ID] = run
			}
		}
	}
	return nil
}
