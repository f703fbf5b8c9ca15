// Package appclaims finds the operations of the platform, and says what they hold. Package claims has the rules.
package appclaims

import (
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// View is the state from which claims are derived.
type View = state.View

// Extension returns all that the platform adds to the state.
func Extension() state.Extension {
	x := appstate.Extension()
	x.Operations = kinds()
	return x
}

// kinds lists an operation before the jobs that do its work, so that a refusal names it.
func kinds() []claims.Kind {
	return []claims.Kind{
		{Modes: claims.Recovers | claims.Downs, Find: findClusterRecovery},
		{Modes: claims.Locks | claims.Prepares | claims.Swaps | claims.Downs, Find: findMoves},
		{Modes: claims.Locks | claims.Swaps | claims.Downs, Find: findUndos},
		{Modes: claims.Protects, Find: findUndoPoints},
		{Modes: claims.Rehearses | claims.Reserves, Find: findRehearsals},
		{Modes: claims.Swaps | claims.Downs, Find: findClones},
		{Modes: claims.Replaces | claims.Swaps | claims.Downs | claims.Revives, Find: findReplacingJobs},
		{Modes: claims.Occupies, Find: findDirectoryUsers},
		{Modes: claims.Reads | claims.Captures, Find: findReadingJobs},
		{Modes: claims.Migrates, Find: findMigrations},
		{Modes: claims.Changes, Find: findRollouts},
		{Modes: 0, Find: findCopiesAndRecoveries},
	}
}
