package transport

import "sync/atomic"

// Stats has counters since the creation of a Handler, and current values.
type Stats struct {
	Operations int64 // executed queries and mutations
	Shortcuts  int64 // those of them that a Shortcut has answered
	WakeUps    int64 // times that a change has woken a connection
	Executions int64 // events resolved for subscriptions; subscriptions with the same query share them
	Deliveries int64 // events written to clients
	FromCache  int64 // deliveries from the cache of encoded events
	FromRing   int64 // changes resolved from memory
	FromLog    int64 // changes resolved from the change log
	Refused    int64 // requests, operations and connections refused because of a limit
	Stalled    int64 // connections closed because the client stopped reading
	Internal   int64 // errors with the code INTERNAL

	Connections int64 // open connections
	Streams     int64 // active subscriptions
	Groups      int64 // shared executions of subscriptions
	LargeBodies int64 // requests in progress above the usual size limit

	AnswerBytes    int64 // of the budget that answers hold
	WaitingAnswers int64 // answers that wait for the budget
}

type counters struct {
	operations, executions, deliveries, fromCache, fromRing, fromLog atomic.Int64
	refused, stalled, internal                                       atomic.Int64
	shortcuts, wakeUps                                               atomic.Int64
}

// Stats returns the current statistics.
func (h *Handler) Stats() Stats {
	h.mu.Lock()
	connections := h.agents.connections + h.others.connections
	h.mu.Unlock()
	return Stats{
		Operations:  h.count.operations.Load(),
		Shortcuts:   h.count.shortcuts.Load(),
		WakeUps:     h.count.wakeUps.Load(),
		Executions:  h.count.executions.Load(),
		Deliveries:  h.count.deliveries.Load(),
		FromCache:   h.count.fromCache.Load(),
		FromRing:    h.count.fromRing.Load(),
		FromLog:     h.count.fromLog.Load(),
		Refused:     h.count.refused.Load(),
		Stalled:     h.count.stalled.Load(),
		Internal:    h.count.internal.Load(),
		Connections: int64(connections),
		Streams:     h.agents.streams.Load() + h.others.streams.Load(),
		Groups:      int64(h.groups.count()),
		LargeBodies: int64(len(h.budget.shared.places) + len(h.budget.agents.places)),

		AnswerBytes:    h.budget.answers.charged.Load(),
		WaitingAnswers: h.budget.answers.waiting.Load(),
	}
}
