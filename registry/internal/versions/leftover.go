package versions

import (
	"cmp"
	"context"
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// warnNameReused: a new project gets what a removed project of the same name has left.
const warnNameReused = "NAME_REUSED"

// noteLeftovers says what a target would get from a removed project of another source. Keys and variables need consent,
// because they act on the new apps unasked. The key of a project was checked when it was created.
func (r *Area) noteLeftovers(ctx context.Context, t *target) {
	v := r.core.View()
	former, left := state.LeftoversOf(v, t.Name, r.core.Opts.Now())
	if former == nil || !state.ScopeOf(ctx).All() {
		return
	}
	last := projects.AppliedOf(v, t.Name)
	if last.Version == 0 {
		last = model.AppliedProject{Source: former.Source, Checkout: &model.Checkout{Repository: former.Repository}}
	}
	if !t.isOtherSource(last) {
		return
	}
	effect := fmt.Sprintf("the removed project %s from %s has left %s, which this one would get", t.Name,
		cmp.Or(checkoutOf(last).Repository, last.Source, "another source"), left.Describe(t.Name))
	if left.Keys || left.Variables {
		t.inheritance = effect
		return
	}
	t.warnings = append(t.warnings, model.Warning{
		Code:        warnNameReused,
		Message:     effect,
		Avoid:       "choose another name, or remove them before you create a key for the project",
		Acknowledge: "do nothing",
	})
}
