package apps

import (
	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/discovery"
)

// watchReason returns the reason of a rollout that only waits for a healthy replica to stay so, or the zero Reason.
func (o *observedApp) watchReason(v View) model.Reason {
	s := o.pending()
	if s == nil || o.overrun.Text != "" || o.member.awaits != "" || isOneShot(o.app) {
		return model.Reason{}
	}
	isNew := s.Replica.Release == o.app.TargetRelease && s.Replica.Number > 0 && !s.Replica.Serving
	isWell := discovery.WhyUnhealthy(v, s) == "" && s.Replica.Front.Failure == "" && !hasCrashedInRollout(o.app, s)
	if !isNew || !isWell || s.StableFor == 0 {
		return model.Reason{}
	}
	return model.Reasonf(model.BecauseWatched, "%s of release %d runs, and is being watched for %s",
		s.Name, s.Replica.Release, s.StableFor)
}

// withTroubleCode gives the reason of a rollout a code if a person should read it at once.
func (o *observedApp) withTroubleCode(awaited model.Reason) model.Reason {
	s := o.pending()
	isAboutReplica := s != nil && s.Replica.Release == o.app.TargetRelease && o.member.awaits == ""
	switch {
	case !isAboutReplica, awaited.Code != "", o.app.Member == nil:
	case s.Status == model.ServiceRestarting && o.app.CurrentRelease == 0: // only its deadline ends this
		awaited.Code = model.BecauseCrashing
	case pagecheck.MayBeMaintenance(s.Replica.Front.Status):
		awaited.Code = model.BecauseUnavailable
	}
	return awaited
}
