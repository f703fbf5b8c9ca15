package apps

import (
	"cmp"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
)

// waitingApps has the apps that are not as they should be, and have no step to take.
type waitingApps map[model.AppID]wait

// wait says when to examine an app again, although neither it nor its replicas have changed.
type wait struct {
	until time.Time
	eager bool // any change makes it due, because it waits for room or for other apps
}

func (all waitingApps) addUnlessSettled(o *observedApp) {
	ended := o.app.Status == model.AppStopped || o.app.Status == model.AppFailed
	isAtRest := isSettled(o.app) || ended
	awaitsProbe := o.front.holds || len(o.front.unproven) > 0
	followsSuccessor := o.app.Member != nil && len(o.app.Member.YieldsTo) > 0
	hasWork := o.due != 0 || o.needsOtherNode() || awaitsProbe || followsSuccessor || o.member.frozen
	if isAtRest && !hasWork {
		return
	}
	// Apps that only poll share their passes.
	pause := delay.Aligned(controller.RetryAfter)
	awaitsOthers := o.member.awaits != "" || o.front.holds || followsSuccessor
	isEndingMember := o.app.Member != nil && o.app.Desired != model.WantRunning
	all[o.app.ID] = wait{
		until: time.Now().Add(min(pause, cmp.Or(o.due, pause))),
		eager: len(o.refusals) > 0 || awaitsOthers || isEndingMember,
	}
}

// addDue adds the apps whose wait may have ended to the keys of a pass.
func (all waitingApps) addDue(work controller.Work[model.AppID]) {
	now, general := time.Now(), slices.ContainsFunc(work.Changes, mayEndAnyWait)
	for id, w := range all {
		if general || w.eager || !now.Before(w.until) {
			work.Keys[id] = true
		}
	}
}

// mayEndAnyWait reports whether a change may concern every app. Those that deployments and rollouts make do not.
func mayEndAnyWait(c *model.Change) bool {
	switch c.Kind {
	case model.KindHost, model.KindProject, model.KindProjectVersion:
		return false
	}
	isOfApp := c.App != nil || c.Release != nil
	isOfReplica := c.Instance != nil || c.Service != nil || c.Entry != nil
	return !isOfApp && !isOfReplica
}

// shortest returns the time until the next wait ends.
func (all waitingApps) shortest() time.Duration {
	now, next := time.Now(), controller.FullPassEvery
	for _, w := range all {
		next = min(next, w.until.Sub(now))
	}
	return next
}
