package explain

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
)

func (e Explainer) judgeNode(n *model.Node) (found []*Finding) {
	if n == nil {
		return nil
	}
	if v := state.NodeVerdict(n); v.Stale {
		f := nodeFinding(n, problemcode.NodeSilent, v.Severity)
		f.Summary = fmt.Sprintf("node %s is %s", n.ID, n.Status)
		f.Explain = func() *model.Why { return e.Node(n) }
		f.trace = func(t Tracer, f *Finding) { t.traceSilence(f, n) }
		found = append(found, f)
	}
	for _, c := range n.Conditions {
		if n.Live() && !e.isProblemOfService(c) {
			found = append(found, e.judgeNodeCondition(n, c))
		}
	}
	return found
}

// isProblemOfService reports whether a condition only repeats the problem of a service or its owner, or concerns a
// service in maintenance.
func (e Explainer) isProblemOfService(c model.NodeCondition) bool {
	s := e.View.Service(model.ServiceID(c.Object))
	if s != nil && state.IsInMaintenance(s) {
		return true
	}
	if c.Code != model.ServiceFlapping {
		return c.Code == model.FailedService
	}
	return s != nil && state.SettleTime(s) > 0
}

func nodeFinding(n *model.Node, code string, severity model.Severity) *Finding {
	return &Finding{
		Key:       nodeSubject(n),
		Code:      code,
		Kind:      model.KindNode,
		SubjectID: string(n.UID),
		Name:      string(n.ID),
		Node:      n.UID,
		Severity:  severity,
	}
}

// NodeConditionKey returns the key of the problem that a condition of a node is.
func NodeConditionKey(n *model.Node, code, object string) string {
	return KeyOf(nodeSubject(n), code, object)
}

// judgeNodeCondition makes the instance, service or volume of a condition the subject of its problem.
func (e Explainer) judgeNodeCondition(n *model.Node, c model.NodeCondition) *Finding {
	// Visitors of this node are not served. The condition is a notice only to keep the exit code of cluster health.
	c.Notice = c.Notice && c.Code != model.IngressFailed && (c.Code != model.IngressPortInUse || e.hasWholeIngress())
	f := nodeFinding(n, c.Code, state.SeverityOfConditions(c))
	f.Explain = func() *model.Why { return e.nodeCondition(n, c) }
	i := e.View.Instance(model.InstanceID(c.Object))
	if s := e.View.Service(model.ServiceID(c.Object)); s != nil {
		i = e.View.AnyInstance(s.InstanceID)
		f = e.serviceFinding(s, i, model.SeverityWarning)
	} else if i != nil {
		f = e.instanceFinding(i, model.SeverityWarning)
	} else if c.Code == model.MissingVolume {
		f.Kind, f.SubjectID, f.Name = model.KindVolume, LoggedID(model.KindVolume, c.Object), c.Object
		f.Project = e.Facts.ProjectOfVolume(c.Object)
	}
	if c.Notice {
		f.Explain = func() *model.Why { return e.nodeCondition(n, c) }
	}
	f.Key = NodeConditionKey(n, c.Code, c.Object)
	f.Code = c.Code
	f.Notice = c.Notice
	f.Summary = fmt.Sprintf("node %s: %s", n.ID, c.Message)
	if c.Code == model.MissingVolume {
		f.Summary = describeMissing(n, c)
	}
	f.trace = func(t Tracer, f *Finding) { t.traceNodeCondition(f, n, c, i) }
	return f
}

func describeMissing(n *model.Node, c model.NodeCondition) string {
	return fmt.Sprintf("the volume %s is missing on node %s", c.Object, n.ID)
}

// hasWholeIngress reports whether the ingress of some node has both of its ports.
func (e Explainer) hasWholeIngress() bool {
	v := e.View
	for n := range v.Unrestricted().LiveNodes() {
		_, https := n.IngressPorts()
		takesPart := https != 0 && n.Status == model.Healthy && n.Labels[model.IngressLabel] != model.IngressOff
		if takesPart && !n.HasCondition(model.IngressPortInUse, "") {
			return true
		}
	}
	return false
}

// judgeInstance leaves replicas to their owners, what is only unreachable to its node, and the queue to judgeQueue.
func (e Explainer) judgeInstance(i *model.Instance) (found []*Finding, unsettled bool) {
	if i == nil || i.Status == model.Terminated || isQueuedJob(i) {
		return nil, false
	}
	n := e.View.NodeByUID(i.NodeUID)
	isReplica := false
	for _, s := range e.View.ServicesOf(i.ID) {
		if s.Gone() || s.LeftOutage {
			continue
		}
		v := e.serviceVerdict(s, i, n)
		isReplica = isReplica || s.Replica != nil
		awaitsEntries := v.Severity == model.SeverityOK && len(s.RegisterWhenStable) > 0 && !e.View.HasEntries(s.ID)
		unsettled = unsettled || awaitsEntries || v.Severity == model.SeverityBusy
		found = append(found, e.maintenanceFindings(s, i)...)
		own := v.State == stuck || s.Replica == nil && !v.Stale && !state.IsInMaintenance(s)
		instanceIsWell := i.Status == model.Running || hasLostItsInstance(s, i)
		if own && v.Severity.IsProblem() && instanceIsWell && !i.Isolated {
			f := e.serviceFinding(s, i, v.Severity)
			if v.State == outdated {
				f.Key, f.Code = KeyOf(f.Key, problemcode.SecretOutdated), problemcode.SecretOutdated
			}
			found = append(found, f)
		}
	}
	v := e.machineVerdict(i, n)
	own := v.State == stuck || !isReplica && !i.Isolated && v.State != Unreachable
	if own && v.Severity.IsProblem() && v.State != degraded { // a condition is a problem by itself
		found = append(found, e.instanceFinding(i, v.Severity))
	}
	return found, unsettled || v.Severity == model.SeverityBusy
}

func (e Explainer) instanceFinding(i *model.Instance, severity model.Severity) *Finding {
	return &Finding{
		Key:       "instance/" + string(i.ID),
		Code:      problemcode.InstanceUnhealthy,
		Kind:      model.KindInstance,
		SubjectID: string(i.ID),
		Name:      i.Name,
		Project:   projectOfFinding(i),
		Node:      cmp.Or(i.NodeUID, i.PinnedNode),
		Instance:  i.ID,
		Severity:  severity,
		Explain:   func() *model.Why { return e.Instance(i) },
		trace:     func(t Tracer, f *Finding) { t.traceInstance(f, i) },
	}
}

func (e Explainer) serviceFinding(s *model.Service, i *model.Instance, severity model.Severity) *Finding {
	var f *Finding
	if s.External != nil {
		f = externalFinding(s, severity)
	} else {
		f = e.instanceFinding(i, severity)
	}
	f.Key = "service/" + string(s.ID)
	f.Code = problemcode.ServiceUnhealthy
	f.Kind, f.SubjectID, f.Name = model.KindService, string(s.ID), s.Name
	f.Explain = func() *model.Why { return e.Service(s) }
	return f
}

// projectOfFinding is empty for a launched instance of the default project.
func projectOfFinding(i *model.Instance) string {
	return cmp.Or(i.Project, ProjectOfPath(i.OwnerPath()))
}

// ProjectOfPath returns the project of [PROJECT/]NAME, or "" for an empty path.
func ProjectOfPath(path string) string {
	project, _, found := strings.Cut(path, "/")
	if !found && path != "" {
		return model.DefaultProject
	}
	return strings.ToLower(project)
}
