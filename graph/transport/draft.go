package transport

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/graph/internal/encodehook"
	"github.com/muster-cloud/muster/model"
)

// errNoMemory says that an attempt has ended for lack of memory, and can be repeated after awaitMemory.
var errNoMemory = errors.New("the budget has no memory for the answer")

// firstBuffer is the smallest capacity of a text, in bytes.
const firstBuffer = 256

// draft is an answer that is being built. Nobody knows its size in advance, so it takes memory from the budget as it
// grows. When the budget has none, it drops what it has, waits for what it has found it needs, and starts again.
type draft struct {
	h        *Handler
	deadline time.Time // of all waiting; zero before the first

	text     []byte // nil: what is written is only measured
	size     int64  // of all that was written
	expected int64  // the capacity for the text of the next attempt

	values    atomic.Int64 // the estimated memory of the resolved fields
	isAborted atomic.Bool  // the budget has refused the values or the buffer of a shortcut

	mu     sync.Mutex // of tryCharge, because gqlgen resolves fields concurrently
	charge charge
}

var _ encodehook.Limiter = (*draft)(nil)

// newDraft returns a draft for a caller. Close it.
func (h *Handler) newDraft(caller model.Role) *draft {
	return &draft{h: h, charge: charge{budget: h.budget.answers, isAgent: caller == model.NodeAgent}}
}

// memoryFor returns the amount to charge for the resolved fields, and a text with a capacity.
func (d *draft) memoryFor(capacity int64) int64 {
	amount := max(0, d.values.Load()-trivialMemory)
	if capacity > trivialAnswer {
		amount += capacity
	}
	return amount
}

func (d *draft) isTooLarge(size int64) bool { return d.memoryFor(size) > d.h.budget.answers.maxAnswer }

// tryCharge charges the resolved fields and a text with a capacity, if that needs no waiting.
func (d *draft) tryCharge(capacity int64) bool {
	amount := d.memoryFor(capacity)
	if amount == 0 {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.charge.tryRaise(amount)
}

// Write appends to the text, or only measures it.
func (d *draft) Write(p []byte) (int, error) {
	d.size += int64(len(p))
	if d.size <= int64(cap(d.text)) || d.grow() {
		d.text = append(d.text, p...)
	}
	return len(p), nil
}

// WriteString is Write for a string.
func (d *draft) WriteString(s string) (int, error) {
	d.size += int64(len(s))
	if d.size <= int64(cap(d.text)) || d.grow() {
		d.text = append(d.text, s...)
	}
	return len(s), nil
}

// stopWriting is the panic that ends the writing of a text which is too large. gqlgen ignores the errors of a writer.
type stopWriting struct{}

// grow enlarges the buffer to hold size bytes, or drops it and returns false.
func (d *draft) grow() bool {
	if d.isTooLarge(d.size) {
		panic(stopWriting{})
	}
	if d.text == nil {
		return false
	}
	capacity := max(2*int64(cap(d.text)), d.size+firstBuffer)
	if d.size <= trivialAnswer {
		capacity = min(capacity, trivialAnswer)
	}
	if capacity > d.h.budget.answers.maxGrown || !d.tryCharge(capacity) {
		d.text = nil
		return false
	}
	d.text = append(make([]byte, 0, capacity), d.text...)
	return true
}

// writeText makes the output of write the text, and may call it more than once. It returns errNoMemory or LIMIT.
func (d *draft) writeText(write func(io.Writer)) error {
	for {
		d.writeOnce(write)
		if err := d.shortage(); err != nil || d.text != nil {
			return err
		}
		d.expected = d.size + d.size/16 // the state may grow until the next attempt, and errors may follow
		if !d.tryCharge(d.expected) {
			return errNoMemory
		}
	}
}

func (d *draft) writeOnce(write func(io.Writer)) {
	defer func() {
		if v := recover(); v != nil && v != (stopWriting{}) {
			panic(v)
		}
	}()
	d.text, d.size = nil, 0
	if d.tryCharge(d.expected) {
		d.text = make([]byte, 0, max(d.expected, firstBuffer))
	}
	write(d)
}

// shortage returns a LIMIT error if the answer is too large, errNoMemory if the attempt was aborted, or nil.
func (d *draft) shortage() error {
	if d.isTooLarge(d.size) {
		return d.h.refuse("answer", "the answer needs more than %d MiB, a quarter of the server's memory; select "+
			"fewer fields or aliases, use a filter, or lower `first`", d.h.budget.answers.maxAnswer>>20)
	}
	if d.isAborted.Load() {
		return errNoMemory
	}
	return nil
}

// Allows implements encodehook.Limiter, for the buffer of a shortcut.
func (d *draft) Allows(size int) bool {
	if int64(size) > d.h.budget.answers.maxGrown || !d.tryCharge(int64(size)) {
		d.isAborted.Store(true)
	}
	return !d.isAborted.Load()
}

// adopt charges a text that exists already. It returns errNoMemory if it would have to wait.
func (d *draft) adopt(text []byte) (answer, error) {
	d.expected = int64(cap(text))
	if !d.tryCharge(d.expected) {
		return answer{}, errNoMemory
	}
	return d.finish(text), nil
}

// awaitMemory waits for the memory that the last attempt has lacked. It returns errBusy after OperationTime.
func (d *draft) awaitMemory(ctx context.Context) error {
	if d.deadline.IsZero() {
		d.deadline = time.Now().Add(d.h.options.OperationTime)
	}
	ctx, cancel := context.WithDeadline(ctx, d.deadline)
	defer cancel()
	amount := d.memoryFor(d.expected)
	if d.isAborted.Load() { // the rest is unknown, and large steps keep the repeated work small
		amount = 4 * max(amount, trivialMemory)
	}
	d.text = nil
	if d.charge.await(ctx, amount) != nil {
		return d.h.giveUpWaiting(ctx)
	}
	d.values.Store(0)
	d.isAborted.Store(false)
	return nil
}

// repeat calls attempt until the budget has had room for it.
func (d *draft) repeat(ctx context.Context, attempt func() (answer, error)) (answer, error) {
	for {
		built, err := attempt()
		if !errors.Is(err, errNoMemory) {
			return built, err
		}
		if err := d.awaitMemory(ctx); err != nil {
			return answer{}, err
		}
	}
}

// finish returns an answer that takes over the charge for its text.
func (d *draft) finish(text []byte) answer {
	if len(text) <= trivialAnswer {
		return answer{text: text}
	}
	d.charge.tryRaise(int64(cap(text))) // errors may have made it longer
	d.charge.lower(int64(cap(text)))
	held := d.charge
	d.charge = charge{}
	return answer{text, &held}
}

// close releases what finish has not passed on.
func (d *draft) close() {
	d.charge.release()
	d.text = nil
}
