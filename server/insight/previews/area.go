// Package previews answers planMutation: it finds the objects in the input of a mutation, and says what the mutation
// would do to them. The sentences that the fixes of problems need too are in the package effects.
package previews

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/effects"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/platform/data/restores"
)

// Area describes mutations. Its methods are safe for concurrent use.
type Area struct {
	core     *base.Core
	apps     *apps.Area
	restores *restores.Area
}

// New returns the area. It starts nothing.
func New(core *base.Core, apps *apps.Area, restores *restores.Area) *Area {
	return &Area{core: core, apps: apps, restores: restores}
}

type sentences = effects.Sentences

// input has those fields of all inputs on which a description depends.
type input struct {
	ID, Name, Project, Host string
	NodeID                  *string
	Backup, As, Overlap     string
	Release                 int
	Remove, RemoveHosts     []string

	Alone, MoveReplicas, Rescue, StopApps, Volumes bool
	WithData                                       *struct{}
}

// request is a mutation that the caller considers.
type request struct {
	*Area
	input
	v state.View // what the caller may see
}

type describer func(context.Context, request) (sentences, error)

// Describe returns what a mutation would stop, replace or delete. NOT_FOUND: the caller sees no such object. INVALID:
// the mutation has no description, or a field of the input has the wrong type.
func (r *Area) Describe(ctx context.Context, mutation string, fields map[string]any) ([]string, error) {
	all := describers()
	describe := all[mutation]
	if describe == nil {
		return nil, model.InvalidField("name", "the server describes only %s",
			strings.Join(slices.Sorted(maps.Keys(all)), ", "))
	}
	given, err := parseInput(fields)
	if err != nil {
		return nil, err
	}
	return describe(ctx, request{Area: r, input: given, v: r.core.ViewFor(ctx)})
}

func describers() map[string]describer {
	all := appDescribers()
	maps.Copy(all, instanceDescribers())
	maps.Copy(all, volumeDescribers())
	maps.Copy(all, clusterDescribers())
	return all
}

func parseInput(fields map[string]any) (given input, _ error) {
	text, err := json.Marshal(fields)
	if err == nil {
		err = json.Unmarshal(text, &given)
	}
	if err != nil {
		return given, model.InvalidField("input", "a field has another type than in the input of the mutation")
	}
	names := []string{given.ID, given.Name, given.Project, given.Host, given.Backup, given.As, given.Overlap}
	for _, name := range slices.Concat(names, given.Remove, given.RemoveHosts) {
		if err := model.CheckText("input", name, model.MaxReasonBytes); err != nil {
			return given, err
		}
	}
	return given, nil
}

// fromInput returns a describer that needs no stored object.
func fromInput(describe func(input) sentences) describer {
	return func(_ context.Context, r request) (sentences, error) { return describe(r.input), nil }
}

// fromObject returns a describer that first finds the object of the request.
func fromObject[T any](find func(request) (*T, error), describe func(request, *T) sentences) describer {
	return func(_ context.Context, r request) (sentences, error) {
		object, err := find(r)
		if err != nil {
			return nil, err
		}
		return describe(r, object), nil
	}
}
