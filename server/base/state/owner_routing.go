package state

import (
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Routing says how other instances find the replicas of an owner.
type Routing struct {
	Aliases, Networks []string // in lower case and sorted
	// Needs has the names, in lower case, of the owners in its project that it depends on. NeedsHealthy has those that
	// must also be healthy.
	Needs, NeedsHealthy []string
	// HasYielded reports that its name and its aliases may belong to a successor.
	HasYielded bool
	// DrainFor is the longest time for which one of its replicas runs after its withdrawal.
	DrainFor time.Duration
}

// RoutingOf returns the routing of an owner.
func RoutingOf(v View, o *Owner) Routing {
	if of := v.tables.extension.RoutingOf; of != nil {
		return of(v, o)
	}
	return Routing{Networks: NetworksOf(model.Runtime{})}
}

// ChoosesEntries reports whether a person has chosen the entries that a replica has in the discovery feed.
func ChoosesEntries(v View, replica *model.Replica) bool {
	chooses := v.tables.extension.ChoosesEntries
	return chooses != nil && chooses(v, replica)
}

// NetworksOf returns the networks that settings name or the default network, in lower case and sorted.
func NetworksOf(settings model.Runtime) []string {
	if len(settings.Networks) == 0 {
		return []string{model.DefaultNetwork}
	}
	return NormalizeNames(settings.Networks)
}

// NormalizeNames returns a sorted copy of names in lower case, without repetitions.
func NormalizeNames(names []string) (out []string) {
	for _, name := range names {
		out = append(out, strings.ToLower(name))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
