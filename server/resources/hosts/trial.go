package hosts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/order"
)

// RouteTrial is the change of a working route that waits for an answer from its new target or its new login service.
// No rollout tries that target, because its release stays the same.
type RouteTrial struct {
	Project string
	Key     string // of the host

	change order.Change
}

// App returns the app that gets the host.
func (t RouteTrial) App() model.AppID { return t.change.Wanted.AppID }

// DueTrials returns the trials of a project whose requests are to be sent now.
func DueTrials(v View, project string) (due []RouteTrial) {
	for _, u := range updatesIn(v, project) {
		for _, key := range u.Plan.DueTrials(u.progress(v)) {
			due = append(due, RouteTrial{Project: project, Key: key, change: u.Plan.Changes[key]})
		}
	}
	return due
}

// FailedTrials returns the trials of a project that were given up at their deadline.
func FailedTrials(v View, project string) (failed []RouteTrial) {
	for _, u := range updatesIn(v, project) {
		for _, key := range slices.Sorted(maps.Keys(u.Plan.Changes)) {
			if c := u.Plan.Changes[key]; c.HasFailed() {
				failed = append(failed, RouteTrial{Project: project, Key: key, change: c})
			}
		}
	}
	return failed
}

// HasOpenTrial reports whether a route of a Compose project's last update has not got its answer, also after a failure.
func HasOpenTrial(v View, project string) bool {
	isOpen := func(c order.Change) bool { return c.Trial.IsOpen() }
	return slices.ContainsFunc(updatesIn(v, project), func(u pendingUpdate) bool {
		return u.App == "" && slices.ContainsFunc(slices.Collect(maps.Values(u.Plan.Changes)), isOpen)
	})
}

// String says what visitors get, and why.
func (t RouteTrial) String() string {
	switch failure := t.change.Trial.Failure; {
	case t.change.HasFailed():
		return fmt.Sprintf("the change of %s has failed, and visitors keep the previous route: %s", t.Key, failure)
	case failure != "":
		return fmt.Sprintf("%s keeps its previous route until the new one answers: %s", t.Key, failure)
	}
	return t.Key + " keeps its previous route until the new one answers"
}

// Run sends the requests of a trial once. It returns why the route must not change yet, or "" if the new route answers
// or the old one doesn't work either. The old route is asked only until it has worked, so that a short outage of it does
// not let a wrong route in.
func (t RouteTrial) Run(ctx context.Context, v View, fetch base.PageFetcher) (failure string) {
	old := storedHosts.Get(v, t.Key)
	if old == nil {
		return ""
	}
	request := requestTarget
	if t.change.Trial.OfLogin {
		request = RequestLogin
		if login, _ := authApp(v, &t.change.Wanted.Host); isStopped(login) && t.change.Trial.Failure == "" {
			return "" // its request has acknowledged that as a risk
		}
	}
	requestWithin := func(limit time.Duration, h *model.Host) RouteAnswer {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return request(ctx, v, fetch, h)
	}
	next := requestWithin(FrontAnswerTime, &t.change.Wanted.Host)
	if next.Failure == "" || t.change.Trial.Failure != "" {
		return next.Failure
	}
	before := requestWithin(FormerAnswerTime, old)
	if before.Failure != "" && !before.IsUnknown {
		return ""
	}
	return next.Failure
}

// mayServe reports whether the routes of an app may work, and a replica can be asked for that. They can't work while
// the first replica of the app has yet to pass its checks.
func mayServe(v View, app model.AppID) bool {
	replica := ChooseReplica(v, app)
	return replica != nil && (replica.Replica.Serving || base.ValueOrZero(appstate.App(v, app)).CurrentRelease > 0)
}

// RouteAnswer is the result of a request to the target or to the login service of a host.
type RouteAnswer struct {
	// Failure says why visitors would get no page; it is empty if they would.
	Failure string
	// IsUnknown reports that the request could not be sent, although a replica may run.
	IsUnknown bool
}

// requestTarget requests the front page of a host from a replica of its app.
func requestTarget(ctx context.Context, v View, fetch base.PageFetcher, h *model.Host) RouteAnswer {
	app := appstate.App(v, h.AppID)
	replica := ChooseReplica(v, h.AppID)
	if replica == nil {
		return answerWithoutReplica(v, app, h.AppName)
	}
	front := frontOf(h, replica)
	status, err := FrontProbe{Fetch: fetch, Instance: replica.InstanceID, FromNode: true}.Request(ctx, v, front)
	switch {
	case err != nil && ctx.Err() == nil:
		return RouteAnswer{Failure: app.Name + " could not be asked", IsUnknown: true}
	case pagecheck.Classify(status).IsFailure():
		return RouteAnswer{Failure: fmt.Sprintf("%s gives %s at port %d", app.Name, pagecheck.Describe(status), front.Port)}
	}
	return RouteAnswer{}
}

// RequestLogin asks the login service of a host at the port of its URL. Every status passes, because the request has no
// session, and is not for the path of that URL.
func RequestLogin(ctx context.Context, v View, fetch base.PageFetcher, h *model.Host) RouteAnswer {
	login, at := LoginOf(v, h)
	if login == nil {
		_, name := authApp(v, h)
		return RouteAnswer{Failure: "its login service " + name + " does not exist"}
	}
	subject := "its login service " + login.Name
	replica := ChooseReplica(v, login.ID)
	if replica == nil {
		return answerWithoutReplica(v, login, subject)
	}
	status, err := FrontProbe{Fetch: fetch, Instance: replica.InstanceID, FromNode: true}.Request(ctx, v, at)
	switch {
	case err != nil && ctx.Err() == nil:
		return RouteAnswer{Failure: subject + " could not be asked", IsUnknown: true}
	case status == pagecheck.StatusNone:
		return RouteAnswer{Failure: fmt.Sprintf("%s gives no answer at port %d", subject, at.Port)}
	}
	return RouteAnswer{}
}

// answerWithoutReplica is for an app, which may be nil, of which no replica can be asked. One on a silent node may still
// serve.
func answerWithoutReplica(v View, app *model.App, subject string) RouteAnswer {
	if app != nil && hasReplica(v, app) {
		return RouteAnswer{Failure: subject + " could not be asked", IsUnknown: true}
	}
	return RouteAnswer{Failure: subject + " does not run"}
}

// Record writes the result of Run, and takes the steps that are due after it. It writes nothing if the result is known
// already, or another request has replaced the change.
func (t RouteTrial) Record(v View, w *Writes, failure string, now time.Time) error {
	all, app := loadUpdates(v, t.Project), appstate.App(v, t.App())
	k := slices.IndexFunc(all, func(u pendingUpdate) bool { return base.SameJSON(u.Plan.Changes[t.Key], t.change) })
	if k < 0 || app == nil {
		return nil
	}
	u := &all[k]
	if failure == "" {
		u.Plan = u.Plan.PassTrial(t.Key)
		if err := storeUpdates(v, w, t.Project, all); err != nil {
			return err
		}
		w.Then(func(v View, w *Writes) error { return advanceUpdates(v, w, t.Project, now) })
		return nil
	}
	u.Plan = u.Plan.FailTrial(t.Key, failure, now, app.Rollout.Deadline)
	if u.Plan.Changes[t.Key].HasFailed() && t.change.Trial.OfLogin {
		if err := forgetAwaitedLogin(v, w, t.Project, t.Key); err != nil {
			return err
		}
	}
	return storeUpdates(v, w, t.Project, all)
}

// FinishAtOnce ends a request that changes hosts without a release. Its hosts apply at once, except for the working
// routes that it gives another target or login service: these wait for their trials, beside any earlier update.
func (u *Update) FinishAtOnce(v View, w *Writes, o Ordering) []model.Warning {
	wanted := routesOf(v, u.project, u.keys)
	request := order.Request{
		Services: map[model.AppID]order.Service{},
		Before:   order.Routes{},
		Wanted:   order.Routes{},
	}
	for key, old := range u.beforeWithNewPorts(v, wanted) {
		if order.IsRetargeted(old, wanted[key]) {
			request.Services[old.AppID] = order.Service{
				Runs:      u.former[old.AppID].runs,
				IsAskable: o.TriesRoutes && mayServe(v, old.AppID),
			}
			request.Before[key], request.Wanted[key] = old, wanted[key]
		}
	}
	result := order.New(request)
	next := pendingUpdate{App: appstate.AppAt(v, model.AppPath(u.project, u.names[0])).ID, Plan: result.Plan}
	stored := maps.Clone(wanted)
	maps.Copy(stored, next.advance(v, request.Before, result.Routes, o.Now))
	u.commitHosts(w, wanted, stored)
	if len(next.Plan.Changes) > 0 {
		w.Require(func(v View, w *Writes) error {
			return storeUpdates(v, w, u.project, append(loadUpdates(v, u.project), next))
		})
	}
	return next.warnings(v, stored)
}
