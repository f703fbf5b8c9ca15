package state

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// Verifier judges all that a mutation has changed, with its nested steps.
type Verifier func(before, after View, changes []*model.Change) error

// Verified returns a mutation that is taken back whole if verify refuses its result. Others of its batch are unaffected.
func Verified(m Mutation, verify Verifier) Mutation {
	return func(v View, w *Writes) error {
		w.verify = verify
		return m(v, w)
	}
}

func (b *Batch) applySteps(actor model.Actor, w *Writes) {
	for _, s := range w.steps {
		s.apply(b, actor)
	}
}

func (b *Batch) applyVerified(actor model.Actor, w *Writes) error {
	saved, before := *b, b.View.tables.draft()
	saved.edits = maps.Clone(b.edits)
	saved.Nudges = maps.Clone(b.Nudges)
	saved.sequences = maps.Clone(b.sequences)
	saved.meta = before.meta
	clear(b.View.tables.private) // the trees are now shared with before
	b.applySteps(actor, w)
	if b.broken != nil { // nothing of the batch is committed
		return nil
	}
	changes := slices.Concat(b.Changes[len(saved.Changes):], b.discarded[len(saved.discarded):])
	err := w.verify(View{tables: before}, b.View, changes)
	if err != nil {
		*b = saved
		*b.View.tables = *before
	}
	return err
}
