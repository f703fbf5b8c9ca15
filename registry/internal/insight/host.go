package insight

import (
	"github.com/muster-cloud/muster/model"
)

func (f facts) FailingHosts(a *model.App) (all []model.Warning) {
	for _, gap := range f.authGaps() {
		if gap.AppID == a.ID {
			all = append(all, gap.Warning)
		}
	}
	return all
}
