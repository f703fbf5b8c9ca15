package hosts

import "github.com/muster-cloud/muster/server/base/state"

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType {
	return []state.RowType{
		storedHosts.RowType(""),
		certificates.RowType(""),
		issuers.RowType(""),
		formerHosts.RowType(formerKey("")),
		pendingUpdates.RowType(updateKey("")),
		awaitedSafeguards.RowType(safeguardsKey("")),
		deferredHosts.RowType(deferredKey("")),
	}
}
