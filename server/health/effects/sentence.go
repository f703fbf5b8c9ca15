package effects

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// View is an immutable snapshot of the state.
type View = state.View

// Sentences describes one request, with the main effect first.
type Sentences []string

// Naming adds a sentence that lists some objects after a colon. It adds nothing if there are no objects.
func (s Sentences) Naming(statement string, names []string) Sentences {
	if len(names) == 0 {
		return s
	}
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	return append(s, statement+": "+base.JoinFirst(distinct, ", "))
}

// String returns all sentences as one.
func (s Sentences) String() string { return strings.Join(s, "; ") }
