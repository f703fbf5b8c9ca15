package state_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// If a requirement fails, its error is returned and the writes that came before it are not committed.
func TestRequire_AFailureDiscardsTheWholeMutation(t *testing.T) {
	store := &memory{}
	c := committer(t, store, &model.State{ClusterUID: "c"})
	mutation := func(_ state.View, w *state.Writes) error {
		w.Image(&model.Image{Name: "first"}, "put")
		w.Require(func(v state.View, _ *state.Writes) error {
			return model.Errorf(model.Conflict, "%s exists", v.Image("first").Name)
		})
		return nil
	}
	for _, err := range []error{c.TryRequired(mutation), c.CommitNow(t.Context(), model.Actor{}, mutation)} {
		if model.CodeOf(err) != model.Conflict {
			t.Errorf("got %v, want CONFLICT", err)
		}
	}
	if c.Snapshot().Image("first") != nil || len(store.changes) > 0 {
		t.Error("the first write was committed")
	}
}
