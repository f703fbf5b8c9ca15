package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/phrase"
	"github.com/muster-cloud/muster/model"
)

// Survey is the state of the whole cluster in short.
type Survey struct {
	Summaries []*model.Summary // apps, nodes, instances and services; none that has ended for good
	Why       *model.Why       // of the cluster
}

// problem is a problem that is explained only if it is among the worst.
type problem struct {
	subject  string // KIND/NAME, which stays the same while the problem lasts
	severity model.Severity
	explain  func() *model.Why
}

type surveyor struct {
	Explainer
	Survey
	problems []problem
}

// Survey judges all objects. Each problem is listed once, under its cause: a silent node stands for its instances, and
// an app for its replicas. capacity returns what a node offers.
func (e Explainer) Survey(capacity func(*model.Node) model.Capacity) Survey {
	s := e.judgeAll(capacity)
	s.Why = s.cluster()
	return s.Survey
}

func (e Explainer) judgeAll(capacity func(*model.Node) model.Capacity) *surveyor {
	s := &surveyor{Explainer: e}
	for _, c := range e.Facts.Conditions() {
		if conditionTitles[c.Name] != "" {
			s.note(ConditionSubject(c.Name), conditionSeverity(c.Name), func() *model.Why { return e.condition(c) })
		}
	}
	for n := range e.View.Nodes() {
		if gone := n.Status == model.Pruned && !n.Forgotten && e.LostNode(n.ID) == n; n.Live() || gone {
			s.node(n, capacity(n))
		}
	}
	for a := range e.View.Apps() {
		s.app(a)
	}
	for i := range e.View.Instances() {
		if i.Status != model.Terminated {
			s.instance(i)
		}
	}
	s.jobs()
	for _, p := range e.Facts.FailedPulls() {
		s.note("image/"+p.Name, model.SeverityWarning, func() *model.Why { return e.failedPull(p) })
	}
	return s
}

// LostNode returns the node of that name that was pruned last, unless a node in the cluster has the name.
func (e Explainer) LostNode(id model.NodeID) (last *model.Node) {
	for n := range e.View.NodesNamed(id) {
		if n.Live() {
			return nil
		}
		if n.Status == model.Pruned && !n.Forgotten && e.View.Scope.SeesNode(n) &&
			(last == nil || n.StatusSince.After(last.StatusSince)) {
			last = n
		}
	}
	return last
}

func (s *surveyor) note(subject string, severity model.Severity, explain func() *model.Why) {
	if severity.IsProblem() {
		s.problems = append(s.problems, problem{subject, severity, explain})
	}
}

func (s *surveyor) node(n *model.Node, total model.Capacity) {
	if !s.View.Scope.SeesNode(n) {
		return
	}
	held := s.View.Allocation(n.UID).Held
	o := &model.Summary{
		Verdict: s.NodeVerdict(n), Kind: model.KindNode, ID: string(n.ID), Name: string(n.ID), Address: n.Addr,
		Count: held.Instances, CPUPercent: held.CPUPercent, MemoryMB: held.MemoryMB,
		CPUCapacity: total.CPUPercent, MemoryCapacityMB: total.MemoryMB,
	}
	if o.Stale {
		o.Reason = n.StatusReason
	}
	for _, c := range n.Conditions {
		if o.Reason == "" && !c.Notice && isOfNode(c) {
			o.Reason = c.Message
		}
	}
	s.Summaries = append(s.Summaries, o)
	s.note(nodeSubject(n), o.Severity, func() *model.Why { return s.Node(n) })
}

func (s *surveyor) app(a *model.App) {
	o := &model.Summary{
		Verdict: s.AppVerdict(a), Kind: model.KindApp, ID: string(a.ID), Name: model.AppPath(a.Project, a.Name),
		Reason: a.StatusReason, Release: cmp.Or(a.TargetRelease, a.LatestRelease), Ready: a.ReadyReplicas,
		Count: a.Replicas,
	}
	if release := s.View.Release(a.ID, o.Release); release != nil {
		o.Image = release.Spec.Image
	}
	s.Summaries = append(s.Summaries, o)
	s.note(AppSubject(a), o.Severity, func() *model.Why { return s.App(a) })
}

// instance adds an instance and its services.
func (s *surveyor) instance(i *model.Instance) {
	n := s.View.NodeByUID(i.NodeUID)
	own := s.machineVerdict(i, n)
	o := &model.Summary{
		Verdict: own, Kind: model.KindInstance, ID: string(i.ID), Name: i.Name, Image: i.BaseImage, Address: i.Addr,
		CPUPercent: i.CPULimit, MemoryMB: i.MemLimitMB,
	}
	if n != nil {
		o.NodeID = n.ID
	}
	if own.State == unreachable {
		o.Reason = "its node is silent"
	} else if i.Status != model.Running {
		o.Reason = i.StatusReason
	}
	s.Summaries = append(s.Summaries, o)
	for _, service := range s.View.ServicesOf(i.ID) {
		if service.Gone() {
			continue
		}
		of := s.service(service, i, n, o)
		o.AppID, o.Count = cmp.Or(o.AppID, of.AppID), o.Count+1
		if own.Severity == model.SeverityOK && o.State != degraded {
			o.Verdict = withService(o.Verdict, of.Verdict)
			if o.State == degraded {
				o.Reason = fmt.Sprintf("its service %s is %s", of.Name, of.State)
			}
		}
	}
	if own.State == stuck || o.AppID == "" && !i.Isolated && own.State != unreachable {
		s.note("instance/"+o.ID, own.Severity, func() *model.Why { return s.Instance(i) })
	}
}

// service adds a service. in is the summary of its instance.
func (s *surveyor) service(v *model.Service, i *model.Instance, n *model.Node, in *model.Summary) *model.Summary {
	o := &model.Summary{
		Verdict: s.serviceVerdict(v, i, n), Kind: model.KindService, ID: string(v.ID), Name: v.Name,
		NodeID: in.NodeID, InstanceID: i.ID, Image: i.BaseImage, Count: v.Restarts,
	}
	if v.Replica != nil {
		o.AppID, o.Release = v.Replica.AppID, v.Replica.Release
	}
	o.Address, o.Audience = serviceAddress(v, i, n)
	if o.Severity != model.SeverityOK {
		o.Reason = s.serviceReason(v)
	}
	s.Summaries = append(s.Summaries, o)
	if i.Status == model.Running && !i.Isolated && (o.State == stuck || v.Replica == nil && !o.Stale) {
		s.note("service/"+o.ID, o.Severity, func() *model.Why { return s.Service(v) })
	}
	return o
}

// serviceAddress returns a published port and who reaches it, or else the port in the instance. n may be nil.
func serviceAddress(s *model.Service, i *model.Instance, n *model.Node) (address, audience string) {
	if n != nil && (s.Publish != nil || len(s.Runtime.Ports) > 0) {
		if p := phrase.WidestPort(s, n.PublishAddress()); p.Port != 0 {
			host, audience := phrase.Listener(p.Address, n.Addr)
			return hostPort(host, p.Port), audience
		}
	}
	if s.Port > 0 && i.Addr != "" {
		return hostPort(i.Addr, s.Port), ""
	}
	return "", ""
}

func hostPort(host string, port int) string {
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return fmt.Sprintf("%s:%d", host, port)
}

// cluster sums the problems up.
func (s *surveyor) cluster() *model.Why {
	w := s.begin(model.KindCluster, "", "", is(model.ClusterHealthy, model.SeverityOK))
	isWarning := func(p problem) int { return strings.Compare(string(p.severity), string(model.SeverityCritical)) }
	slices.SortStableFunc(s.problems, func(a, b problem) int { return isWarning(a) - isWarning(b) })
	w.ProblemCount = len(s.problems)
	for _, p := range s.problems[:min(len(s.problems), model.MaxPage)] {
		w.Problems = append(w.Problems, p.explain())
	}
	counts := map[model.ChangeKind]int{}
	for _, o := range s.Summaries {
		if o.Severity != model.SeverityIdle || o.Kind == model.KindNode {
			counts[o.Kind]++
		}
	}
	switch {
	case len(w.Problems) > 0:
		w.Verdict, w.CauseID = is(model.ClusterDegraded, w.Problems[0].Severity), w.Problems[0].CauseID
		w.Summary = phrase.Counted(w.ProblemCount, "problem") + " needs attention"
		if w.ProblemCount > 1 {
			w.Summary = phrase.Counted(w.ProblemCount, "problem") + " need attention"
		}
		for _, p := range w.Problems[:min(len(w.Problems), named)] {
			w.because("%s", p.Summary)
		}
	case counts[model.KindNode] == 0:
		w.Well, w.Summary = true, "nothing is wrong, and no machine has joined yet"
		w.advise(model.Remedy{Title: "Add a machine", Text: "add a node: %s", Command: "muster token create"})
	default:
		w.Well = true
		w.Summary = fmt.Sprintf("nothing is wrong with %s and %s on %s", phrase.Counted(counts[model.KindApp], "app"),
			phrase.Counted(counts[model.KindInstance], "instance"), phrase.Counted(counts[model.KindNode], "machine"))
	}
	for _, c := range s.Facts.Conditions() {
		if c.Name == model.Insecure || c.Name == model.Restored {
			w.because("%s", c.Reason)
		}
	}
	w.noteSimulatedNodes()
	return w.Why
}
