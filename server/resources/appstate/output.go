package appstate

import "github.com/muster-cloud/muster/model"

// OutputsOf returns the output of programs that the reasons of apps, of their replicas and of their latest releases
// quote. Entries may be empty.
func OutputsOf(v View, apps ...*model.App) (outputs []string) {
	for _, a := range apps {
		outputs = append(outputs, a.Reason().Output)
		for _, release := range []*model.Release{Release(v, a.ID, a.LatestRelease), UnresolvedFailure(v, a)} {
			if release != nil {
				outputs = append(outputs, release.ReasonOutput)
			}
		}
		for s := range v.ReplicasOf(a.ID) {
			outputs = append(outputs, s.Reason().Output)
		}
	}
	return outputs
}
