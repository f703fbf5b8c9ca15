package inspect

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// ClusterHealth returns the number of nodes and instances by status, and the conditions that hold.
// more returns further conditions of the present state, each of which may be nil.
func (r *Area) ClusterHealth(scope state.Scope, more ...func(View) *model.Condition) *model.ClusterHealth {
	v := r.ViewOf(scope)
	nodes, instances := map[model.NodeStatus]int{}, map[model.InstanceStatus]int{}
	nodeConditions := []model.NodeCondition{}
	for node := range state.Where(v.Nodes(), v.ListsNode) {
		nodes[node.Status]++
		if node.Live() {
			nodeConditions = append(nodeConditions, node.Conditions...)
		}
	}
	for instance := range v.Instances() {
		instances[instance.Status]++
	}
	health := &model.ClusterHealth{
		Revision:       v.Head().Revision,
		Nodes:          StatusCounts(model.NodeStatuses(), nodes),
		Instances:      StatusCounts(model.InstanceStatuses(), instances),
		Conditions:     r.withInheritedConditions(v, r.conditions(v, more...)),
		NodeConditions: nodeConditions,
		Brake:          partitionProtection(v),
	}
	if r.Backups != nil {
		health.LastBackup = r.Backups.Last()
	}
	if health.LastBackup != nil && scope.Project() != "" {
		health.LastBackup = new(*health.LastBackup)
		health.LastBackup.Target = ""
	}
	return health
}

// withInheritedConditions adds what a new leader cannot know yet, so that an election does not make the cluster
// HEALTHY.
func (r *Area) withInheritedConditions(v View, known []*model.Condition) []*model.Condition {
	if r.past != nil {
		return known
	}
	for _, condition := range r.problems.InheritedConditions(v) {
		if !slices.ContainsFunc(known, func(other *model.Condition) bool { return other.Name == condition.Name }) {
			known = append(known, condition)
		}
	}
	return known
}

// StatusCounts lists the counts that are not zero, in an order of their statuses.
func StatusCounts[S ~string](order []S, counts map[S]int) []*model.StatusCount {
	listed := []*model.StatusCount{}
	for _, status := range order {
		if count := counts[status]; count > 0 {
			listed = append(listed, &model.StatusCount{Status: string(status), Count: count})
		}
	}
	return listed
}

// conditions returns the conditions that hold: the stored ones, and those computed from the present situation.
func (r *Area) conditions(v View, more ...func(View) *model.Condition) []*model.Condition {
	holding := []*model.Condition{}
	if v.Scope.Project() != "" {
		return r.projectConditions(v)
	}
	usesStoredOnly := r.past != nil && v.Scope.All()
	for condition := range v.Conditions() {
		if condition.Status == model.Holds && (usesStoredOnly || !state.IsDerived(condition.Name)) {
			holding = append(holding, condition)
		}
	}
	if r.past != nil {
		return holding
	}
	add := func(name model.ConditionName, since time.Time, reason string) {
		holding = append(holding,
			&model.Condition{Name: name, Status: model.Holds, Since: state.Stamp(since), Reason: reason})
	}
	since, listening := r.heartbeats.ListeningSince()
	if listening && time.Since(since) < r.Opts.Liveness.UnhealthyAfter {
		add(model.StartupGrace, since,
			fmt.Sprintf("the server has just started: no node becomes UNHEALTHY within the first %s",
				r.Opts.Liveness.UnhealthyAfter))
	}
	if err := r.Ready(); err != nil {
		add(model.ReadOnly, r.Opts.Now(), err.Error()+"; mutations are refused until then")
	}
	if r.Opts.Insecure != "" && listening {
		add(model.Insecure, since,
			"--insecure: traffic to "+r.Opts.Insecure+
				" is not encrypted, so anyone on the network path can read access keys and use them")
	}
	if reason, since := r.discovery.FeedState.WhyLost(r.Opts.Now()); reason != "" {
		add(model.FeedUnreachable, since, reason+"; lookups are answered from memory, and publishing is paused")
	}
	if r.Backups != nil {
		if reason, since := r.Backups.Late(); reason != "" {
			add(model.BackupLate, since, reason)
		}
	}
	holding = append(holding, volumes.BackupConditions(v, r.Opts.Now())...)
	holding = append(holding, state.ConditionsOf(r.catalog.FileSymptoms(v))...)
	holding = append(holding, r.ServersCondition(), r.diskCondition(), r.authorityCondition())
	for _, find := range more {
		holding = append(holding, find(v))
	}
	holding = slices.DeleteFunc(holding, func(condition *model.Condition) bool { return condition == nil })
	holding = append(holding, r.hosts.Conditions(v)...)
	if r.Feed != nil {
		if reason, since := r.Feed.Flaw(); reason != "" {
			add(model.FeedFlawed, since, reason)
		}
	}
	return holding
}

func partitionProtection(v View) *model.Condition {
	if condition := v.Condition(model.Brake); condition != nil {
		return condition
	}
	return &model.Condition{Name: model.Brake, Status: model.Clear, Reason: "it has never been active"}
}

// ServerInfo returns the server's version, its settings for heartbeats, and the revisions that it can serve.
func (r *Area) ServerInfo() *model.ServerInfo {
	meta := r.View().Meta()
	since, _ := r.heartbeats.ListeningSince()
	return &model.ServerInfo{
		Version:           r.Opts.Version,
		ClusterUID:        meta.ClusterUID,
		ClusterShortID:    state.ShortID(meta.ClusterUID),
		Epoch:             meta.Epoch,
		Revision:          meta.Head.Revision,
		Cursor:            model.Cursor{Epoch: meta.Epoch, Position: meta.Head},
		OldestRevision:    r.Hub.Oldest().Revision,
		StartedAt:         state.Stamp(since),
		HeartbeatInterval: r.Opts.Liveness.Interval,
		UnhealthyAfter:    r.Opts.Liveness.UnhealthyAfter,
		PruneAfter:        r.Opts.Liveness.PruneAfter,
	}
}

// projectConditions returns the conditions that concern the project of a view, with reasons that name no other.
func (r *Area) projectConditions(v View) []*model.Condition {
	symptoms := slices.DeleteFunc(r.observeSymptoms(v).all, func(symptom state.Symptom) bool {
		return !explain.IsCondition(symptom.Code) || len(symptom.Because) == 0
	})
	holding := append([]*model.Condition{}, state.ConditionsOf(symptoms)...)
	if r.past != nil {
		return holding
	}
	for _, condition := range r.hosts.Conditions(v) {
		if condition.Name == model.NoIngress { // its reason names only nodes
			holding = append(holding, condition)
		}
	}
	return holding
}

// authorityNotice is the time before the end of the certificate authority from which AUTHORITY_EXPIRING holds.
const authorityNotice = 365 * 24 * time.Hour

// authorityCondition returns AUTHORITY_EXPIRING, or nil.
func (r *Area) authorityCondition() *model.Condition {
	if r.Certificates == nil {
		return nil
	}
	for _, ca := range r.Certificates.Authorities() {
		if since := ca.NotAfter.Add(-authorityNotice); ca.Issues && r.Opts.Now().After(since) {
			return &model.Condition{
				Name:   model.AuthorityExpiring,
				Status: model.Holds,
				Since:  state.Stamp(since),
				Reason: fmt.Sprintf("the certificate authority is valid until %s, and no node can connect after "+
					"that: run muster ca rotate at least 30 days before", ca.NotAfter.UTC().Format(time.DateOnly)),
			}
		}
	}
	return nil
}
