package simulation_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// board is a status board that keeps the last severity and reason of each node, instance and service from healthChanges.
// It has a random filter, with or without all, and loses its connection at random events.
type board struct {
	c      *cluster
	random *random

	mu      sync.Mutex
	filter  model.HealthFilter
	cursor  *model.Cursor
	ratings map[string]explain.Rating // by id
	objects map[string]*model.Change  // as the last events have them, by id
}

func (c *cluster) startBoards(count int) {
	for k := range count {
		b := &board{c: c, random: newRandom(c.seed, fmt.Sprint("board-", k))}
		b.chooseFilter(c.serverRun.Load())
		c.boards = append(c.boards, b)
		c.background(func() { b.watch(c.ctx) })
	}
}

func (b *board) chooseFilter(l *serverRun) {
	b.filter, b.cursor = model.HealthFilter{All: b.random.chance(0.5)}, nil
	kinds := []model.ChangeKind{model.KindNode, model.KindInstance, model.KindService}
	b.filter.Kinds = some(b.random, kinds, b.random.below(len(kinds)))
	nodes, instances := slices.Collect(l.View().LiveNodes()), slices.Collect(l.View().Instances())
	switch choice := b.random.below(6); {
	case choice == 0 && len(nodes) > 0:
		b.filter.NodeID = new(string(pick(b.random, nodes).UID))
	case choice == 1 && len(instances) > 0:
		b.filter.InstanceID = &pick(b.random, instances).ID
	case choice == 2:
		b.filter.Project = new("shop")
	case choice == 3:
		b.filter.Kinds, b.filter.Labels = nil, someTeam(b.random)
	case choice == 4 && len(nodes) > 0:
		b.filter.Kinds, b.filter.Labels = nil, model.Map{"zone": pick(b.random, nodes).Labels["zone"]}
	}
}

// watch reads in bursts, so that it is sometimes up to date, and sometimes minutes behind.
func (b *board) watch(ctx context.Context) {
	for ctx.Err() == nil {
		if l := b.c.serverRun.Load(); l != nil && b.mu.TryLock() {
			if b.random.chance(0.01) {
				b.chooseFilter(l)
			}
			for range b.random.within(1, 20) {
				if b.read(l, 0.1) {
					break
				}
			}
			b.mu.Unlock()
		}
		sleep(ctx, b.random.span(time.Second, pick(b.random, []time.Duration{2 * time.Second, 5 * time.Second, time.Minute})))
	}
}

// read connects, and reports whether it has reached SYNCED. After each change, the connection drops with a probability.
func (b *board) read(l *serverRun, dropping float64) (isSynced bool) {
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	if b.cursor == nil {
		b.ratings, b.objects = map[string]explain.Rating{}, map[string]*model.Change{}
	}
	events, err := l.Subscriptions.WatchHealth(ctx, new(b.filter), watch.Request{Since: b.cursor, Initial: true})
	if err != nil { // the object of its filter is gone, or its cursor is too old
		b.chooseFilter(l)
		return false
	}
	for e := range events {
		b.cursor = e.Resume
		hasLine := e.Node != nil || e.Instance != nil || e.Service != nil
		switch {
		case e.Type == model.EventSynced:
			return true
		case hasLine && e.Left:
			delete(b.ratings, e.ObjectID)
			delete(b.objects, e.ObjectID)
		case hasLine:
			b.ratings[e.ObjectID], b.objects[e.ObjectID] = healthtest.EventRating(ctx, l.Insight, e), e.Change
		}
		if e.Resume != nil && b.random.chance(dropping) {
			break
		}
	}
	return false
}

// compare returns how the board differs from a new one, from the queries and from the overview, or "".
func (b *board) compare(l *serverRun) string {
	for !b.mu.TryLock() { // waiting for a mutex would stop the virtual time
		pass(time.Millisecond)
	}
	defer b.mu.Unlock()
	if id := b.filter.InstanceID; id != nil && l.View().Instance(*id) == nil { // it can resume, but no new board can begin
		b.chooseFilter(l)
	}
	isSynced := b.read(l, 0)
	if !isSynced { // it has a new filter now
		isSynced = b.read(l, 0)
	}
	fresh := &board{random: b.random, filter: b.filter}
	if !isSynced || !fresh.read(l, 0) {
		return "a board cannot subscribe"
	}
	if !maps.Equal(b.ratings, fresh.ratings) {
		return fmt.Sprintf("a board for %s (all: %t) differs (-old +new):\n%s",
			encoded(b.filter), b.filter.All, cmp.Diff(b.ratings, fresh.ratings))
	}
	if text := b.compareSelection(l); text != "" {
		return text
	}
	return fresh.compareWithQueries(l)
}

// compareWithQueries returns the first object of a new board whose severity or reason differs in its query or in the
// overview, or "". The overview has no terminated instances, and no hidden ones.
func (b *board) compareWithQueries(l *serverRun) string {
	rows := healthtest.OverviewRatings(l.ctx, l.Insight, b.filter.Labels)
	for _, id := range slices.Sorted(maps.Keys(b.objects)) {
		object, shown := b.objects[id], b.ratings[id]
		if queried := healthtest.QueryRating(l.ctx, l.Insight, object); shown != queried || shown.Reason == "" {
			return fmt.Sprintf("a board shows %s as %v, and its query as %v", id, shown, queried)
		}
		instance := base.ValueOrZero(explain.InstanceOf(l.View(), object))
		isOmitted := instance.Status == model.Terminated || state.IsHidden(l.View(), instance.OwnerPath())
		if row := rows[healthtest.OverviewID(object)]; row != shown && !isOmitted {
			return fmt.Sprintf("a board shows %s as %v, and the overview as %v", id, shown, row)
		}
	}
	return ""
}

// compareSelection returns how the objects of a board with a selector differ from those with its labels, or "".
func (b *board) compareSelection(l *serverRun) string {
	if b.filter.Labels == nil {
		return ""
	}
	everything := &board{random: b.random}
	if !everything.read(l, 0) {
		return "a board cannot subscribe"
	}
	var labeled []string
	for _, id := range slices.Sorted(maps.Keys(everything.objects)) {
		if _, labels := state.LabelsAround(l.View(), everything.objects[id]); labels.Matches(b.filter.Labels) {
			labeled = append(labeled, id)
		}
	}
	shown := slices.Sorted(maps.Keys(b.ratings))
	if !slices.Equal(shown, labeled) {
		return fmt.Sprintf("a board for %v shows %v, but %v have those labels", b.filter.Labels, shown, labeled)
	}
	return ""
}

// checkBoards needs a cluster that has settled.
func (c *cluster) checkBoards() (all []finding) {
	for _, b := range c.boards {
		if text := b.compare(c.serverRun.Load()); text != "" {
			all = append(all, finding{invariant: mirrorsAgree, text: text})
		}
	}
	everything := &board{random: newRandom(c.seed, "everything")}
	if l := c.serverRun.Load(); everything.read(l, 0) {
		if text := everything.compareWithQueries(l); text != "" {
			all = append(all, finding{invariant: mirrorsAgree, text: text})
		}
	}
	return append(all, c.checkOutagesAreShown(c.serverRun.Load())...)
}

// checkOutagesAreShown checks that no board is green during an outage. If the cluster is CRITICAL because of a node, an
// instance or a service, that object is CRITICAL in its query and on a board without all. So is a service on a
// board that selects its labels. Any other cause is a problem in healthChanges with all.
//
// It reads new boards. Those that have followed the whole run equal new ones, by compare.
func (c *cluster) checkOutagesAreShown(l *serverRun) (all []finding) {
	plain := &board{random: newRandom(c.seed, "outages")}
	if !plain.read(l, 0) {
		return []finding{{invariant: boardsShowOutage, text: "a board cannot subscribe"}}
	}
	for _, cause := range l.Insight.WhyCluster(l.ctx).Problems {
		if cause.Severity != model.SeverityCritical {
			continue
		}
		if text := describeHiddenOutage(l, plain, cause); text != "" {
			all = append(all, finding{invariant: boardsShowOutage, text: cause.Summary + ", but " + text})
		}
	}
	return all
}

// describeHiddenOutage returns which view doesn't show a critical problem of the cluster, or "".
func describeHiddenOutage(l *serverRun, plain *board, cause *model.Why) string {
	var id string
	var queried model.Severity
	switch cause.Code {
	case problemcode.NodeSilent:
		if node := l.Seen(l.ctx).ListedNode(cause.ID); node != nil {
			id, queried = string(node.UID), state.NodeVerdict(node).Severity
		}
	case problemcode.InstanceUnhealthy:
		if instance, _ := l.Seen(l.ctx).FindInstance(cause.ID); instance != nil {
			id, queried = cause.ID, l.Insight.InstanceVerdict(l.ctx, instance).Severity
		}
	case problemcode.ServiceUnhealthy:
		if service, _ := l.Seen(l.ctx).FindService(cause.ID); service != nil {
			id, queried = cause.ID, l.Insight.ServiceVerdict(l.ctx, service).Severity
			if text := describeHiddenSelection(l, plain.random, service); text != "" {
				return text
			}
		}
	default:
		return describeHiddenProblem(l, cause.Code)
	}
	isDrainedNode := cause.Code == problemcode.NodeSilent && queried == model.SeverityWarning
	if isDrainedNode && plain.ratings[id].Severity == queried { // the problems that follow from it make it critical
		return describeHiddenProblem(l, cause.Code)
	}
	if queried != model.SeverityCritical || plain.ratings[id].Severity != model.SeverityCritical {
		return fmt.Sprintf("its query says %q, and a board %q", queried, plain.ratings[id].Severity)
	}
	return ""
}

// describeHiddenSelection returns "" if a service has no labels, or is CRITICAL on a board that selects them.
func describeHiddenSelection(l *serverRun, r *random, service *model.Service) string {
	if len(service.Labels) == 0 {
		return ""
	}
	selecting := &board{random: r, filter: model.HealthFilter{Labels: service.Labels}}
	if !selecting.read(l, 0) {
		return "a board with a selector cannot subscribe"
	}
	if shown := selecting.ratings[string(service.ID)].Severity; shown != model.SeverityCritical {
		return fmt.Sprintf("a board for %v says %q", service.Labels, shown)
	}
	return ""
}

// describeHiddenProblem returns "" if healthChanges with all has an open problem with a code.
func describeHiddenProblem(l *serverRun, code string) string {
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	events, err := l.Subscriptions.WatchHealth(ctx, &model.HealthFilter{All: true}, watch.Request{Initial: true})
	if err != nil {
		return "a board cannot subscribe: " + err.Error()
	}
	for e := range events {
		if e.Type == model.EventSynced {
			break
		}
		if problem := e.Problem(); problem != nil && problem.Code == code {
			return ""
		}
	}
	return "healthChanges has no problem " + code
}
