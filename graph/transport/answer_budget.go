package transport

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	trivialAnswer      = 64 << 10  // a text up to this is not charged, and never waits
	largeAnswersMemory = 128 << 20 // for all large answers together, on a server with at least eight times as much
)

// answerBudget is the part of the budget for answers, from their execution until the client has read them. An answer
// that is larger than its share takes all of it. No answer waits while it holds a charge.
type answerBudget struct {
	// Ordinary answers have their own share, so that a few large ones do not make every list wait.
	ordinary, large, agents answerShare

	maxOrdinary int64
	maxGrown    int64 // a longer text is measured first, so that its buffer is allocated once
	maxAnswer   int64

	charged, waiting atomic.Int64 // bytes and answers
}

type answerShare struct {
	size   int64
	memory *semaphore.Weighted
}

func newAnswerBudget(serverMemory int64) *answerBudget {
	newShare := func(size int64) answerShare { return answerShare{size, semaphore.NewWeighted(size)} }
	large := min(largeAnswersMemory, serverMemory/8)
	return &answerBudget{
		ordinary:    newShare(large / 4),
		large:       newShare(large),
		agents:      newShare(large / 2),
		maxOrdinary: large / 32,
		maxGrown:    large / 8,
		// The garbage collector may not have freed the two previous answers yet, and the state needs memory too.
		maxAnswer: serverMemory / 4,
	}
}

// charge is the memory that one answer holds of the budget. It is not safe for concurrent use.
type charge struct {
	budget  *answerBudget
	isAgent bool
	share   *answerShare // nil: it holds nothing
	amount  int64
	expiry  *time.Timer
}

func (c *charge) shareFor(amount int64) *answerShare {
	switch {
	case c.isAgent && amount <= c.budget.agents.size:
		return &c.budget.agents
	case amount <= c.budget.maxOrdinary:
		return &c.budget.ordinary
	}
	return &c.budget.large
}

// tryRaise raises the charge to at least an amount, if that needs no waiting.
func (c *charge) tryRaise(amount int64) bool {
	if amount <= c.amount {
		return true
	}
	share := c.shareFor(amount)
	missing := min(amount, share.size)
	if share == c.share {
		missing -= c.amount
	}
	if missing > 0 && !share.memory.TryAcquire(missing) {
		return false
	}
	if share != c.share {
		c.release()
	}
	c.add(share, missing)
	return true
}

// await releases the charge, and waits for a new one.
func (c *charge) await(ctx context.Context, amount int64) error {
	c.release()
	c.budget.waiting.Add(1)
	defer c.budget.waiting.Add(-1)
	share := c.shareFor(amount)
	amount = min(amount, share.size)
	if err := share.memory.Acquire(ctx, amount); err != nil {
		return err
	}
	c.add(share, amount)
	return nil
}

func (c *charge) add(share *answerShare, amount int64) {
	c.share = share
	c.amount += amount
	c.budget.charged.Add(amount)
}

// lower returns what the charge has above an amount.
func (c *charge) lower(amount int64) {
	if excess := c.amount - amount; excess > 0 {
		c.add(c.share, -excess)
		c.share.memory.Release(excess)
	}
}

// release returns all memory. It does nothing for a nil or empty charge.
func (c *charge) release() {
	if c == nil {
		return
	}
	c.lower(0)
	c.share = nil
	if c.expiry != nil {
		c.expiry.Stop()
	}
}

// answer is an encoded response or event. Whoever writes or drops it releases its charge.
type answer struct {
	text   []byte
	charge *charge // nil: it is not charged
}

// limitReading cuts a connection unless a charge is released within AnswerTime. The limit on stalled writes alone would
// let a client keep the memory for days by reading a little at a time.
func (h *Handler) limitReading(c connection, held *charge) {
	if held == nil {
		return
	}
	held.expiry = time.AfterFunc(h.options.AnswerTime, func() {
		h.count.stalled.Add(1)
		c.cut()
	})
}
