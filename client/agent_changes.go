package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// knownAssignments has the instances of a node according to the answer with a tag. It is never modified.
type knownAssignments struct {
	tag       string
	instances map[model.InstanceID]*model.Assignment
}

// followAssignments fetches the changes of a node's assignments, and returns all of them.
func (c *Client) followAssignments(
	ctx context.Context, uid model.NodeUID, incarnation int64,
) (*model.Assignments, error) {
	stored, _ := c.assigned.LoadOrStore(uid, &knownAssignments{})
	last := stored.(*knownAssignments)
	changes, err := once(ctx, c, func(ctx context.Context, api graphql.Client) (*operations.AssignmentChanges, error) {
		answer, err := operations.ReadAssignmentChanges(ctx, api, string(uid), incarnation, last.tag)
		if err != nil {
			return nil, err
		}
		return answer.AssignmentChanges, nil
	})
	if err != nil {
		return nil, err
	}
	all, instances := &changes.Assignments, map[model.InstanceID]*model.Assignment{}
	if !changes.Complete {
		maps.Copy(instances, last.instances)
	}
	for _, id := range changes.Gone {
		delete(instances, model.InstanceID(id))
	}
	for _, a := range all.Instances {
		instances[a.ID] = a
	}
	c.assigned.Store(uid, &knownAssignments{changes.Tag, instances})
	all.Instances = make([]*model.Assignment, 0, len(instances))
	for _, a := range instances {
		all.Instances = append(all.Instances, new(*a))
	}
	slices.SortFunc(all.Instances, func(a, b *model.Assignment) int { // by number
		return cmp.Or(cmp.Compare(len(a.ID), len(b.ID)), cmp.Compare(a.ID, b.ID))
	})
	return all, nil
}

// refusalLasts is the time for which reports are complete after a server has refused one that had only changes.
const refusalLasts = time.Minute

// knownReport describes a report that the server has accepted.
type knownReport struct {
	incarnation, sequence int64
	machines              map[string][sha256.Size]byte // checksums, by name
	refusedAt             time.Time
}

// compare describes a report, and returns its changes since last, or nil if it has to be sent whole. last may be nil.
func (last *knownReport) compare(in model.ReportInstancesInput) (*knownReport, *model.ReportInstancesInput) {
	last = cmp.Or(last, &knownReport{})
	next := &knownReport{
		incarnation: in.Incarnation,
		machines:    make(map[string][sha256.Size]byte, len(in.Instances)),
		refusedAt:   last.refusedAt,
	}
	if in.Epoch == "" || in.Since != 0 { // the agent has no assignments yet, or finds the changes itself
		return next, nil
	}
	next.sequence = in.Sequence
	changes := in
	changes.Since = last.sequence
	changes.Instances = []model.InstanceReportInput{}
	for k, m := range in.Instances {
		m.Epoch = ""                // it changes with each assignment to the node
		text, _ := json.Marshal(&m) // if that fails, so does sending it
		next.machines[m.Machine] = sha256.Sum256(text)
		if next.machines[m.Machine] != last.machines[m.Machine] {
			changes.Instances = append(changes.Instances, in.Instances[k])
		}
	}
	for name := range last.machines {
		if _, exists := next.machines[name]; !exists {
			changes.Gone = append(changes.Gone, name)
		}
	}
	if last.sequence == 0 || last.incarnation != in.Incarnation || time.Since(last.refusedAt) < refusalLasts {
		return next, nil
	}
	return next, &changes
}
