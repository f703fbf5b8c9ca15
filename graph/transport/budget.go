package transport

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/muster-cloud/muster/model"
)

// Estimates of the memory that a request takes while it is decoded and executed, in bytes. gqlgen holds each JSON
// object as two maps, and then as a struct.
const (
	memoryPerByte   = 16
	memoryPerValue  = 64
	memoryPerObject = 640
	memoryPerField  = 24 // of an input type, also if the object omits it
)

const (
	sharedMemory  = 256 << 20 // for all requests together; a larger request runs alone
	agentsMemory  = 64 << 20  // in addition, only for agents
	trivialMemory = 1 << 20   // a request up to this never waits
	// densestInput is the memory for the values in each byte of the densest valid input, a report of checks.
	densestInput = 38
)

// budget limits the memory of the requests in progress. A large body first takes a place, in which it is received. Then
// it is charged for its decoding. No request waits for a second such charge, so they cannot block each other for good.
// They may wait for the memory of their answer, whose holders wait only for their clients.
type budget struct {
	shared, agents share
	answers        *answerBudget
}

type share struct {
	places chan struct{}
	memory *semaphore.Weighted
}

func newBudget(places int, serverMemory int64) budget {
	return budget{
		answers: newAnswerBudget(serverMemory),
		shared:  share{make(chan struct{}, places), semaphore.NewWeighted(sharedMemory)},
		agents:  share{make(chan struct{}, max(1, places/4)), semaphore.NewWeighted(agentsMemory)},
	}
}

// takePlace waits until the caller may send a large body.
func (h *Handler) takePlace(ctx context.Context, caller model.Principal) (body, error) {
	ctx, cancel := context.WithTimeout(ctx, h.options.OperationTime)
	defer cancel()
	var reserved chan struct{}
	if caller.Role == model.NodeAgent {
		reserved = h.budget.agents.places
	}
	select {
	case reserved <- struct{}{}:
		return body{place: reserved}, nil
	case h.budget.shared.places <- struct{}{}:
		return body{place: h.budget.shared.places}, nil
	case <-ctx.Done():
		return body{}, h.giveUpWaiting(ctx)
	}
}

// chargeMemory waits until the caller may use some bytes of memory. release may be called more than once.
func (h *Handler) chargeMemory(ctx context.Context, caller model.Principal, amount int64) (release func(), _ error) {
	if amount <= trivialMemory {
		return func() {}, nil
	}
	memory := h.budget.shared.memory
	if caller.Role == model.NodeAgent && amount <= agentsMemory {
		memory = h.budget.agents.memory
	}
	amount = min(amount, sharedMemory)
	ctx, cancel := context.WithTimeout(ctx, h.options.OperationTime)
	defer cancel()
	if memory.Acquire(ctx, amount) != nil {
		return nil, h.giveUpWaiting(ctx)
	}
	return sync.OnceFunc(func() { memory.Release(amount) }), nil
}

// giveUpWaiting returns errBusy and counts a refusal, unless the client has left.
func (h *Handler) giveUpWaiting(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	h.count.refused.Add(1)
	return errBusy
}

// memoryOfText estimates the memory for the copies that decoders, parsers and resolvers make of a text.
func memoryOfText(text []byte) int64 { return memoryPerByte * int64(len(text)) }

// memoryOfValues estimates the memory for the values in a JSON text. It allocates nothing.
func memoryOfValues(text []byte) int64 {
	total := int64(len(text))
	inString := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case c == '\\':
			i++
		case inString:
		case c == '{':
			total += memoryPerObject
		case c == '[' || c == ',' || c == ':':
			total += memoryPerValue
		}
	}
	return total
}
