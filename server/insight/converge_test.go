package insight_test

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	corefixture "github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A subscriber keeps a copy of the objects by applying its events. Once changes stop, each subscriber's copy equals
// what a new client gets. That holds for each filter and each kind of key, and for subscribers that read at once, lag
// behind, or resume from a cursor.
func TestWatch_ConvergesWhenResumedAtAnyStep(t *testing.T) {
	t.Parallel()
	const seedsByDefault, seedsWithFullLoad = 2, 24
	for seed := range load.Size[uint64](seedsByDefault, seedsWithFullLoad) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const rounds, actsBeforeLists, actsBeforeHealth = 2, 25, 30
				// The cluster has three nodes, with instances, services and a project. An act is something that a user
				// or a failure does to it, such as a launch, a move or a crash.
				acts := newRandomActs(t, rand.New(rand.NewPCG(seed, 0)))
				// Each sample filter and key gets a group of subscribers, which read at different paces during the
				// acts. One of each group keeps disconnecting, and resumes from its last cursor.
				trial := subscribeWithSampleFilters(t, acts)

				for range rounds {
					// The subscriptions to nodes, instances and services are compared soon, before the server deletes
					// the objects that have ended.
					trial.playRandomActs(t, actsBeforeLists)
					trial.waitUntilQuietFor(t, 2*time.Second)
					trial.wantCopiesUpToDate(t, trial.groupsOfLists())

					// The second comparison also includes the subscriptions to health. Those need a longer wait, because
					// the severity of a problem takes up to 30 s to fall.
					trial.playRandomActs(t, actsBeforeHealth)
					trial.waitUntilQuietFor(t, 35*time.Second)
					trial.wantCopiesUpToDate(t, trial.groups)
				}
			})
		})
	}
}

// watchTrial follows random acts with many subscriptions.
type watchTrial struct {
	*randomActs
	groups []*watchGroup
	log    []string // the acts so far, for the message of a failure
	// outside has the objects that were out of a caller's scope at some time.
	outside map[context.Context]map[string]bool
	// dispatcher serves the shared scans, and passes over the changes that a selector doesn't need.
	dispatcher *watch.Dispatcher
}

// watchGroup has the subscribers of one subscription.
type watchGroup struct {
	watchtest.Subscription
	title   string
	isWoken bool // by the dispatcher, since live has read

	live     *watchtest.Subscriber // reads whenever it is woken
	lagging  *watchtest.Subscriber // reads seldom, from the scan of live, so it gets early matches with late derived events
	late     *watchtest.Subscriber // reads seldom, from a scan of its own
	resuming *watchtest.Subscriber // reads a few events, loses its connection, and resumes from its cursor
}

// subscribeWithSampleFilters subscribes with each sample filter twice: with a key for everything, and with a key that
// is limited to the node n1 or to the project shop.
func subscribeWithSampleFilters(t *testing.T, acts *randomActs) *watchTrial {
	trial := &watchTrial{randomActs: acts, dispatcher: acts.ChangeHub.NewDispatcher()}
	viewer := model.Principal{Name: "a key for n1", Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n1"}}}
	deployer := model.Principal{Name: "a key for shop", Role: model.Deployer, Scope: model.KeyScope{Project: "shop"}}
	scoped := []context.Context{model.WithPrincipal(t.Context(), viewer), model.WithPrincipal(t.Context(), deployer)}
	trial.outside = map[context.Context]map[string]bool{scoped[0]: {}, scoped[1]: {}}
	for _, filterType := range filterTypes() {
		for _, text := range filterType.sampleFilters(trial.random) {
			filter := filterType.parse(t, strings.Replace(text, "UID", string(trial.Machines[0].UID), 1))
			limited := pick(trial.random, scoped...)
			if filterType.name == "NodeFilter" { // the key of a project may not watch nodes
				limited = scoped[0]
			}
			for _, caller := range []context.Context{fixture.Ctx, limited} {
				s := watchtest.Subscription{Server: trial.Server, Caller: caller, Filter: filter}
				title := fmt.Sprint(filterType.name, " ", text, " of ", model.PrincipalOf(caller).Name)
				trial.addGroup(t, title+fixture.When(s.IsOfHealthWithoutAll(), " without all"), s)
			}
		}
	}
	return trial
}

// addGroup adds a group, unless its filter names what the caller cannot find.
func (w *watchTrial) addGroup(t *testing.T, title string, s watchtest.Subscription) {
	group := &watchGroup{Subscription: s, title: title}
	var shared *watch.Scan
	spec, err := s.Spec()
	if err == nil {
		shared = w.dispatcher.Scan(spec, func() { group.isWoken = true })
		group.live, err = watchtest.NewSubscriber(s, shared)
	}
	if watchtest.NamesNothingOrSeveral(err) {
		return
	}
	fixture.NoError(t, err)
	own, _ := s.StartScan()
	group.lagging, _ = watchtest.NewSubscriber(s, shared)
	group.late, _ = watchtest.NewSubscriber(s, own)
	group.resuming, _ = watchtest.NewSubscriber(s, shared)
	for _, client := range group.subscribersByPace() {
		w.readAndCheckAccess(t, group, client, math.MaxInt)
	}
	w.groups = append(w.groups, group)
}

func (g *watchGroup) subscribersByPace() map[string]*watchtest.Subscriber {
	return map[string]*watchtest.Subscriber{"live": g.live, "lagging": g.lagging, "late": g.late, "resuming": g.resuming}
}

// playRandomActs plays random acts with random pauses, while the subscribers read.
func (w *watchTrial) playRandomActs(t *testing.T, count int) {
	acts := w.byName(t)
	names := slices.Sorted(maps.Keys(acts))
	for range count {
		name := pick(w.random, names...)
		err := acts[name]()
		synctest.Wait()
		w.log = append(w.log, fmt.Sprint(w.View().Head().Revision, " ", name, fixture.When(err != nil, " (refused)")))
		w.letSubscribersRead(t)
		pauseInSeconds := pick(w.random, 0, 0, 1, 2, 8, 25)
		for range pauseInSeconds {
			w.AdvanceOneSecond()
			w.letSubscribersRead(t)
		}
	}
}

// letSubscribersRead lets the live subscribers catch up, and the others read a little now and then.
func (w *watchTrial) letSubscribersRead(t *testing.T) {
	w.noteOutside()
	w.dispatcher.Dispatch()
	for _, group := range w.groups {
		if group.isWoken {
			group.isWoken = false
			w.readAndCheckAccess(t, group, group.live, math.MaxInt)
		}
		switch w.random.IntN(40) {
		case 0:
			w.readAndCheckAccess(t, group, group.lagging, w.random.IntN(10))
		case 1:
			w.readAndCheckAccess(t, group, group.late, w.random.IntN(10))
		case 2, 3, 4:
			w.readAndCheckAccess(t, group, group.resuming, w.random.IntN(6)) // may end amid derived events
			if scan, err := group.StartScan(); err == nil {
				group.resuming.Resume(t, scan)
			}
		}
	}
}

// noteOutside records the instances and services that exist outside of each scope.
func (w *watchTrial) noteOutside() {
	all := w.View()
	for caller, outside := range w.outside {
		scoped := all
		scoped.Scope = state.ScopeOf(caller)
		for instance := range all.Instances() {
			if scoped.Instance(instance.ID) == nil {
				outside[string(instance.ID)] = true
			}
		}
		for service := range all.Services() {
			if !scoped.SeesService(service) {
				outside[string(service.ID)] = true
			}
		}
	}
}

// readAndCheckAccess reads up to limit events. It requires that a key for a project gets only its own services, and
// that a live subscriber gets no service in an instance that its key cannot see.
func (w *watchTrial) readAndCheckAccess(t *testing.T, group *watchGroup, client *watchtest.Subscriber, limit int) {
	for _, event := range client.Read(t, limit) {
		if event.Service == nil {
			continue
		}
		scoped := w.View()
		scoped.Scope = state.ScopeOf(group.Caller)
		isForeign := scoped.Scope.Project() != "" && w.outside[group.Caller][event.ObjectID]
		isHidden := w.View().Instance(event.Service.InstanceID) != nil && !scoped.SeesService(event.Service)
		isExit := event.Derived() && event.Left
		if isForeign || client == group.live && isHidden && !isExit {
			t.Fatalf("%s gets %s, which it may not see", group.title, event.ObjectID)
		}
	}
}

// waitUntilQuietFor waits until nothing has changed for a time, while the subscribers read.
func (w *watchTrial) waitUntilQuietFor(t *testing.T, span time.Duration) {
	for quiet := time.Duration(0); quiet < span; quiet += time.Second {
		before := w.View().Head()
		w.AdvanceOneSecond()
		w.letSubscribersRead(t)
		if w.View().Head() != before {
			quiet = 0
		}
	}
}

// groupsOfLists returns the subscriptions to nodes, instances and services, without those to health.
func (w *watchTrial) groupsOfLists() []*watchGroup {
	return slices.DeleteFunc(slices.Clone(w.groups), (*watchGroup).IsOfHealth)
}

// wantCopiesUpToDate lets each subscriber catch up, and compares its copy with what a new client would get.
func (w *watchTrial) wantCopiesUpToDate(t *testing.T, groups []*watchGroup) {
	compared := 0
	for _, group := range groups {
		want, err := w.readAsNewClient(t, group)
		if err != nil && !watchtest.NamesNothingOrSeveral(err) {
			t.Fatalf("%s: %v", group.title, err)
		}
		for pace, client := range group.subscribersByPace() {
			w.readAndCheckAccess(t, group, client, math.MaxInt)
			if err == nil {
				w.wantSameObjects(t, group, pace+" subscriber", want, client)
				w.wantSameProblems(t, group, pace+" subscriber", want, client)
				compared += len(want.Objects)
			}
		}
	}
	if t.Failed() || compared < len(groups) {
		t.Fatalf("%d objects were compared after these revisions and acts: %s", compared, strings.Join(w.log, ", "))
	}
}

// readAsNewClient returns the objects of the query. Health has no query, so there a new subscriber takes its place.
func (w *watchTrial) readAsNewClient(t *testing.T, group *watchGroup) (*watchtest.Subscriber, error) {
	if !group.IsOfHealth() {
		objects, err := group.Query()
		return &watchtest.Subscriber{Objects: objects}, err
	}
	scan, err := group.StartScan()
	if err != nil {
		return nil, err
	}
	fresh, err := watchtest.NewSubscriber(group.Subscription, scan)
	if err != nil {
		return nil, err
	}
	for _, event := range fresh.CatchUp(t) {
		w.wantRatingOfQuery(t, group, event)
	}
	w.wantObjectsOfLists(t, group, fresh)
	return fresh, nil
}

// wantRatingOfQuery requires that a PRESENT node, instance or service has the severity and the reason of the query.
func (w *watchTrial) wantRatingOfQuery(t *testing.T, group *watchGroup, event *model.Event) {
	if event.Node == nil && event.Instance == nil && event.Service == nil {
		return
	}
	got := corefixture.EventRating(group.Caller, w.Insight, event)
	want := corefixture.QueryRating(group.Caller, w.Insight, event.Change)
	if got != want || got.Reason == "" {
		t.Errorf("%s: %s is %v, but %v in the query", group.title, event.ObjectID, got, want)
	}
}

// wantObjectsOfLists requires that health has the instances and services that the lists have for the same filter.
func (w *watchTrial) wantObjectsOfLists(t *testing.T, group *watchGroup, fresh *watchtest.Subscriber) {
	filter := group.Filter.(*model.HealthFilter)
	hidesProjects := filter.Project != nil && !state.ScopeOf(group.Caller).SeesOwners()
	if filter.Kinds != nil || filter.InstanceID != nil || filter.ServiceID != nil || hidesProjects {
		return
	}
	var listed []string
	lists := []any{
		&model.ServiceFilter{NodeID: filter.NodeID, Project: filter.Project, Labels: filter.Labels},
		&model.InstanceFilter{
			NodeID: filter.NodeID, Project: filter.Project, Labels: filter.Labels, SkipEnded: filter.SkipEnded,
		},
	}
	for _, same := range lists {
		objects, err := watchtest.Subscription{Server: w.Server, Caller: group.Caller, Filter: same}.Query()
		fixture.NoError(t, err)
		listed = slices.AppendSeq(listed, maps.Keys(objects))
	}
	watched := state.Where(maps.Keys(fresh.Objects), func(id string) bool {
		return strings.HasPrefix(id, "i-") || strings.HasPrefix(id, "svc-")
	})
	slices.Sort(listed)
	fixture.Equal(t, "the present state for "+group.title, listed, slices.Sorted(watched))
}

func (w *watchTrial) wantSameObjects(t *testing.T, group *watchGroup, who string, fresh, client *watchtest.Subscriber) {
	want := fresh.Objects
	ids := maps.Clone(want)
	maps.Copy(ids, client.Objects)
	for id := range ids {
		got := client.Objects[id]
		if got != want[id] && (want[id] != "" || !w.mayKeep(group, id)) {
			t.Errorf("%s, %s: %s is %q, want %q; its events: %q", group.title, who, id, got, want[id], client.History[id])
		}
		if group.IsOfHealth() && want[id] != "" && client.Reasons[id] != fresh.Reasons[id] {
			t.Errorf("%s, %s: %s lacks the reason %q; its events: %q",
				group.title, who, id, fresh.Reasons[id], client.History[id])
		}
	}
}

// mayKeep reports whether a subscriber may have an object that a new one would not get.
func (w *watchTrial) mayKeep(group *watchGroup, id string) bool {
	scope := state.ScopeOf(group.Caller)
	if scope.Project() != "" && w.outside[group.Caller][id] {
		return true
	}
	filter, isOfHealth := group.Filter.(*model.HealthFilter)
	instance := w.View().Instance(model.InstanceID(id))
	if !isOfHealth || instance == nil {
		return false
	}
	isPredecessor := filter.InstanceID != nil && instance.Desired == model.WantTerminated
	return isPredecessor || filter.SkipEnded && instance.HasEnded()
}

// wantSameProblems requires that a subscriber has the open problems of a new subscriber, and no others.
func (w *watchTrial) wantSameProblems(t *testing.T, group *watchGroup, who string, fresh, client *watchtest.Subscriber) {
	want := fresh.Problems
	for id, problem := range client.Problems {
		if want[id] == nil {
			t.Errorf("%s, %s: it keeps the problem %q; its events: %q", group.title, who, problem.Summary, client.History[id])
		}
	}
	for id, problem := range want {
		if client.Problems[id] == nil {
			t.Errorf("%s, %s: it lacks the problem %q; its events: %q", group.title, who, problem.Summary, client.History[id])
		}
	}
}
