package appstate

import "github.com/muster-cloud/muster/server/base/state"

// TemporaryPrefix begins the names of what volume jobs create for their own use. The job's number and a hyphen follow.
func TemporaryPrefix(v View) string {
	return state.TemporaryMark + state.ShortID(v.Meta().ClusterUID) + "-job-"
}
