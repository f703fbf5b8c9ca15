package nodesync

import (
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// inventory has the machines of a node according to an accepted report, so that the next one needs only the changes.
// It is not modified after its commit.
type inventory struct {
	mark     state.ReportMark
	lineage  *state.Lineage
	machines *btree.Map[string, *model.InstanceReportInput] // by name
	// compared is a revision up to which the agent had applied all changes, and the server had compared them with it.
	compared int64
	// unwanted has the machines that the node was told to remove. Each answer names them until they are gone.
	unwanted []string
}

// excerpt is the part of a node that a report compares: some instances, and all machines with their disks.
type excerpt struct {
	instances []*model.Instance
	report    *model.ReportInstancesInput
}

func wholeNode(v View, n *model.Node, in *model.ReportInstancesInput) excerpt {
	return excerpt{slices.Collect(v.InstancesOn(n.UID)), in}
}

// mergeReport returns the inventory after a report, and what has to be compared. CONFLICT: the report has only
// changes, and its predecessor is unknown.
func (r *Area) mergeReport(v View, n *model.Node, in *model.ReportInstancesInput) (*inventory, excerpt, error) {
	next := &inventory{
		mark:     state.ReportMark{UID: n.UID, Incarnation: in.Incarnation, Sequence: in.Sequence},
		lineage:  v.Meta().Lineage,
		machines: new(btree.Map[string, *model.InstanceReportInput]),
		compared: v.Head().Revision,
	}
	u := v.Allocation(n.UID)
	if in.AppliedRevision < u.DesiredRevision {
		next.compared = max(in.AppliedRevision, 0)
	}
	if in.Since == 0 && len(in.Partial) > 0 {
		return nil, excerpt{}, model.InvalidField("partial", "it needs since")
	}
	if in.Since == 0 {
		next.update(in)
		return next, wholeNode(v, n, in), nil
	}
	stored, _ := r.inventories.Load(n.UID)
	last, _ := stored.(*inventory)
	predecessor := state.ReportMark{UID: n.UID, Incarnation: in.Incarnation, Sequence: in.Since}
	hasPredecessor := last != nil && last.lineage == next.lineage && last.mark == predecessor
	if !hasPredecessor || u.ReportSequence != in.Since || hasLostHistory(v, in) {
		return nil, excerpt{}, model.Errorf(model.Conflict,
			"the server does not have report %d of node %s: send a complete report", in.Since, n.ID)
	}
	in, err := last.withUnchangedServices(in)
	if err != nil {
		return nil, excerpt{}, err
	}
	next.machines = last.machines.Copy()
	next.update(in)
	if count := next.machines.Len(); count > model.MaxReported {
		return nil, excerpt{}, model.InvalidField("instances",
			"there are %d, at most %d are allowed", count, model.MaxReported)
	}
	if part, ok := next.changesSince(v, last, in); ok {
		return next, part, nil
	}
	return next, wholeNode(v, n, next.reportOf(in, []string{""})), nil
}

func (o *inventory) update(in *model.ReportInstancesInput) {
	for _, name := range in.Gone {
		o.machines.Delete(name)
	}
	for _, m := range in.Instances {
		o.machines.Set(m.Machine, &m)
	}
}

// reportOf returns a copy of a report with the machines whose names have one of the prefixes.
func (o *inventory) reportOf(in *model.ReportInstancesInput, prefixes []string) *model.ReportInstancesInput {
	out := new(*in)
	out.Instances = nil
	for _, prefix := range core.Sorted(prefixes) {
		o.machines.Ascend(prefix, func(name string, m *model.InstanceReportInput) bool {
			if prefix == "" || diskPrefix(name) == prefix {
				out.Instances = append(out.Instances, *m)
			}
			return strings.HasPrefix(name, prefix)
		})
	}
	return out
}

func diskPrefix(machine string) string { return core.DiskName(machine) + "-" }

// changesSince returns the part of a node that has changed there or on the server. It fails if one of these machines
// can be recognised only among all instances.
func (o *inventory) changesSince(v View, last *inventory, in *model.ReportInstancesInput) (_ excerpt, ok bool) {
	ids, ok := state.ChangedOn(v, in.UID, last.compared)
	var disks []string
	add := func(m *model.InstanceReportInput) {
		ok = ok && isAsAssigned(v, in.UID, m)
		ids = append(ids, m.ID)
		disks = append(disks, diskPrefix(m.Machine))
	}
	for _, id := range ids {
		disks = append(disks, diskPrefix(v.AnyInstance(id).Machine))
	}
	for _, name := range slices.Concat(in.Gone, last.unwanted) {
		if m, found := last.machines.Get(name); found {
			add(m)
		}
	}
	for k := range in.Instances {
		add(&in.Instances[k])
	}
	report := o.reportOf(in, disks)
	for k := range report.Instances {
		add(&report.Instances[k])
	}
	return excerpt{instancesWithIDs(v, ids), report}, ok
}

// isAsAssigned reports whether a machine and its services have the ids and the places that the server gave them.
func isAsAssigned(v View, uid model.NodeUID, m *model.InstanceReportInput) bool {
	i := v.AnyInstance(m.ID)
	if i == nil || i.NodeUID != uid || i.Status == model.Terminated {
		return false
	}
	if diskPrefix(i.Machine) != diskPrefix(m.Machine) {
		return false
	}
	return !slices.ContainsFunc(m.Services, func(reported model.ServiceReportInput) bool {
		s := v.Service(reported.ID)
		return s == nil || s.InstanceID != i.ID || s.Process != "" || s.Gone()
	})
}

// hasLostHistory reports whether a report refers to changes that the server has lost by a restore from a backup. Then its epochs matter, which only a complete report keeps up to date.
func hasLostHistory(v View, in *model.ReportInstancesInput) bool {
	return slices.ContainsFunc(labelsOf(in), func(l state.Label) bool {
		return v.Meta().Lineage.Fork(l, v.Head().Revision) != nil
	})
}
