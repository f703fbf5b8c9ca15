package insight

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// ClusterHealth returns the status of the cluster, the number of nodes and instances by status, and the conditions that
// hold.
func (r *Area) ClusterHealth(scope state.Scope) *model.ClusterHealth {
	v, r := r.ViewOf(scope), r
	nodes, instances := map[model.NodeStatus]int{}, map[model.InstanceStatus]int{}
	why, inNodes := degradedReasons{}, []model.NodeCondition{}
	conditions := r.withInherited(v, r.conditions(v))
	why.conditions(conditions)
	for n := range v.LiveNodes() {
		nodes[n.Status]++
		inNodes = append(inNodes, n.Conditions...)
		why.node(v, n)
	}
	for i := range v.Instances() {
		instances[i.Status]++
		if i.Status != model.Running && state.CopyAt(v, i.AppPath) == nil {
			why.instance(i)
		}
	}
	h := &model.ClusterHealth{
		Status: model.ClusterHealthy, DegradedBecause: why.list(), Revision: v.Head().Revision,
		Nodes: tally(model.NodeStatuses(), nodes), Instances: tally(model.InstanceStatuses(), instances),
		Conditions: conditions, NodeConditions: inNodes, Brake: brake(v),
	}
	if r.Backups != nil {
		h.LastBackup = r.Backups.Last()
	}
	if h.LastBackup != nil && scope.Project() != "" {
		h.LastBackup = new(*h.LastBackup)
		h.LastBackup.Target = ""
	}
	if len(h.DegradedBecause) > 0 {
		h.Status = model.ClusterDegraded
	}
	return h
}

// withInherited adds what a new leader cannot know yet, so that an election does not make the cluster HEALTHY.
func (r *Area) withInherited(v View, known []*model.Condition) []*model.Condition {
	if r.past != nil {
		return known
	}
	for _, c := range r.problems.InheritedConditions(v) {
		if !slices.ContainsFunc(known, func(other *model.Condition) bool { return other.Name == c.Name }) {
			known = append(known, c)
		}
	}
	return known
}

func tally[S ~string](order []S, counts map[S]int) []*model.StatusCount {
	out := []*model.StatusCount{}
	for _, s := range order {
		if n := counts[s]; n > 0 {
			out = append(out, &model.StatusCount{Status: string(s), Count: n})
		}
	}
	return out
}

// conditions returns the conditions that hold: the stored ones, and those computed from the present situation.
func (r *Area) conditions(v View) []*model.Condition {
	out := []*model.Condition{}
	if v.Scope.Project() != "" {
		return r.projectConditions(v)
	}
	for c := range v.Conditions() {
		if c.Status == model.Holds && (!state.IsDerived(c.Name) || r.past != nil && v.Scope.All()) {
			out = append(out, c)
		}
	}
	if r.past != nil {
		return out
	}
	since, listening := r.heartbeats.ListeningSince()
	if listening && time.Since(since) < r.Opts.Liveness.UnhealthyAfter {
		out = append(out, &model.Condition{
			Name: model.StartupGrace, Status: model.Holds, Since: state.Stamp(since),
			Reason: fmt.Sprintf("the server has just started: no node becomes UNHEALTHY within the first %s",
				r.Opts.Liveness.UnhealthyAfter),
		})
	}
	if err := r.Ready(); err != nil {
		out = append(out, &model.Condition{
			Name:   model.ReadOnly,
			Status: model.Holds,
			Since:  state.Stamp(r.Opts.Now()),
			Reason: err.Error() + "; mutations are refused until then",
		})
	}
	if r.Opts.Insecure != "" && listening {
		out = append(out, &model.Condition{
			Name: model.Insecure, Status: model.Holds, Since: state.Stamp(since),
			Reason: "--insecure: traffic to " + r.Opts.Insecure +
				" is not encrypted, so anyone on the network path can read access keys and use them",
		})
	}
	if reason, since := r.discovery.FeedState.WhyLost(r.Opts.Now()); reason != "" {
		out = append(out, &model.Condition{
			Name:   model.FeedUnreachable,
			Status: model.Holds,
			Since:  state.Stamp(since),
			Reason: reason + "; lookups are answered from memory, and publishing is paused",
		})
	}
	if r.Backups != nil {
		if reason, since := r.Backups.Late(); reason != "" {
			out = append(out, &model.Condition{
				Name:   model.BackupLate,
				Status: model.Holds,
				Since:  state.Stamp(since),
				Reason: reason,
			})
		}
	}
	out = append(out, volumes.BackupConditions(v, r.Opts.Now())...)
	out = append(out, state.ConditionsOf(r.catalog.FileSymptoms(v))...)
	for _, c := range []*model.Condition{
		r.ServersCondition(), r.disk.condition(), r.authorityCondition(), r.alerts.Condition(v),
	} {
		if c != nil {
			out = append(out, c)
		}
	}
	out = append(out, r.hosts.Conditions(v)...)
	return append(out, r.flaws()...)
}

func (r *Area) flaws() (out []*model.Condition) {
	if r.Feed == nil {
		return nil
	}
	if reason, since := r.Feed.Flaw(); reason != "" {
		out = append(out,
			&model.Condition{Name: model.FeedFlawed, Status: model.Holds, Since: state.Stamp(since), Reason: reason})
	}
	return out
}

func brake(v View) *model.Condition {
	if c := v.Condition(model.Brake); c != nil {
		return c
	}
	return &model.Condition{Name: model.Brake, Status: model.Clear, Reason: "it has never been active"}
}

// ServerInfo returns the server's version, its settings for heartbeats, and the revisions that it can serve.
func (r *Area) ServerInfo() *model.ServerInfo {
	m := r.View().Meta()
	since, _ := r.heartbeats.ListeningSince()
	return &model.ServerInfo{
		Version: r.Opts.Version, ClusterUID: m.ClusterUID, ClusterShortID: state.ShortID(m.ClusterUID),
		Epoch: m.Epoch, Revision: m.Head.Revision, Cursor: model.Cursor{Epoch: m.Epoch, Position: m.Head},
		OldestRevision: r.Hub.Oldest().Revision, StartedAt: state.Stamp(since),
		HeartbeatInterval: r.Opts.Liveness.Interval,
		UnhealthyAfter:    r.Opts.Liveness.UnhealthyAfter, PruneAfter: r.Opts.Liveness.PruneAfter,
	}
}

// projectConditions returns the conditions that concern the project of a view, with reasons that name no other.
func (r *Area) projectConditions(v View) []*model.Condition {
	symptoms := slices.DeleteFunc(r.observeSymptoms(v).all, func(s state.Symptom) bool {
		return !explain.IsCondition(s.Code) || len(s.Because) == 0
	})
	out := append([]*model.Condition{}, state.ConditionsOf(symptoms)...)
	if r.past != nil {
		return out
	}
	for _, c := range r.hosts.Conditions(v) {
		if c.Name == model.NoIngress { // its reason names only nodes
			out = append(out, c)
		}
	}
	return out
}
