package apps

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/traffic"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// addressRetry is the interval at which apps without an address look for one.
const addressRetry = 10 * time.Second

// repairAddresses gives an address to apps that an earlier version has created, that found none free, or whose block
// has gone to a node.
func (r *Area) repairAddresses(ctx context.Context) time.Duration {
	if len(r.appsWithoutAddress(r.View())) == 0 {
		return controller.FullPassEvery
	}
	r.CommitStep(ctx, "assign the addresses of apps", r.assignAddresses)
	return addressRetry
}

func (r *Area) appsWithoutAddress(v View) []*model.App {
	lacksAddress := func(a *model.App) bool { return !r.network.IsUsableAddress(v, a.Address) }
	return slices.Collect(state.Where(appstate.Apps(v), lacksAddress))
}

func (r *Area) assignAddresses(v View, w *state.Writes) error {
	if !slices.ContainsFunc(slices.Collect(v.LiveNodes()), traffic.HasNames) {
		return nil // an upgrade of the server alone changes no app
	}
	free := r.network.AppAddresses(v)
	for _, before := range r.appsWithoutAddress(v) {
		a := before.Clone()
		a.Address = free.Take(a)
		switch a.Address {
		case before.Address:
		case "":
			appstate.WriteApp(w, a, "the instance network has no address left for it")
		default:
			appstate.WriteApp(w, a, "it has the address "+a.Address)
		}
	}
	return nil
}
