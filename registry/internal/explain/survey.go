package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/internal/phrase"
)

// Survey is the state of the whole cluster in short.
type Survey struct {
	Summaries []*muster.Summary // apps, nodes, instances and services; none that has ended for good
	Why       *muster.Why       // of the cluster
}

// problem is a problem that is explained only if it is among the worst.
type problem struct {
	severity muster.Severity
	explain  func() *muster.Why
}

type surveyor struct {
	Explainer
	Survey
	problems []problem
}

// Survey judges all objects. Each problem is listed once, under its cause: a silent node stands for its instances, and
// an app for its replicas. capacity returns what a node offers.
func (e Explainer) Survey(capacity func(*muster.Node) muster.Capacity) Survey {
	s := &surveyor{Explainer: e}
	for _, c := range e.Facts.Conditions() {
		if conditionTitles[c.Name] != "" {
			s.note(conditionSeverity(c.Name), func() *muster.Why { return e.condition(c) })
		}
	}
	for n := range e.View.Nodes() {
		if gone := n.Status == muster.Pruned && !n.Forgotten && e.LostNode(n.ID) == n; n.Live() || gone {
			s.node(n, capacity(n))
		}
	}
	for a := range e.View.Apps() {
		s.app(a)
	}
	for i := range e.View.Instances() {
		if i.Status != muster.Terminated {
			s.instance(i)
		}
	}
	for _, p := range e.Facts.FailedPulls() {
		s.note(muster.SeverityWarning, func() *muster.Why { return e.failedPull(p) })
	}
	s.Why = s.cluster()
	return s.Survey
}

// LostNode returns the node of that name that was pruned last, unless a node in the cluster has the name.
func (e Explainer) LostNode(id muster.NodeID) (last *muster.Node) {
	for n := range e.View.NodesNamed(id) {
		if n.Live() {
			return nil
		}
		if n.Status == muster.Pruned && !n.Forgotten && e.View.Scope.SeesNode(n) &&
			(last == nil || n.StatusSince.After(last.StatusSince)) {
			last = n
		}
	}
	return last
}

func (s *surveyor) note(severity muster.Severity, explain func() *muster.Why) {
	if severity.IsProblem() {
		s.problems = append(s.problems, problem{severity, explain})
	}
}

func (s *surveyor) node(n *muster.Node, total muster.Capacity) {
	if !s.View.Scope.SeesNode(n) {
		return
	}
	held := s.View.Allocation(n.UID).Held
	o := &muster.Summary{
		Verdict: s.NodeVerdict(n), Kind: muster.KindNode, ID: string(n.ID), Name: string(n.ID), Address: n.Addr,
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
	s.note(o.Severity, func() *muster.Why { return s.Node(n) })
}

func (s *surveyor) app(a *muster.App) {
	o := &muster.Summary{
		Verdict: s.AppVerdict(a), Kind: muster.KindApp, ID: string(a.ID), Name: muster.AppPath(a.Project, a.Name),
		Reason: a.StatusReason, Release: cmp.Or(a.TargetRelease, a.LatestRelease), Ready: a.ReadyReplicas,
		Count: a.Replicas,
	}
	if release := s.View.Release(a.ID, o.Release); release != nil {
		o.Image = release.Spec.Image
	}
	s.Summaries = append(s.Summaries, o)
	s.note(o.Severity, func() *muster.Why { return s.App(a) })
}

// instance adds an instance and its services.
func (s *surveyor) instance(i *muster.Instance) {
	n := s.View.NodeByUID(i.NodeUID)
	own := s.machineVerdict(i, n)
	o := &muster.Summary{
		Verdict: own, Kind: muster.KindInstance, ID: string(i.ID), Name: i.Name, Image: i.BaseImage, Address: i.Addr,
		CPUPercent: i.CPULimit, MemoryMB: i.MemLimitMB,
	}
	if n != nil {
		o.NodeID = n.ID
	}
	if own.State == unreachable {
		o.Reason = "its node is silent"
	} else if i.Status != muster.Running {
		o.Reason = i.StatusReason
	}
	s.Summaries = append(s.Summaries, o)
	for _, service := range s.View.ServicesOf(i.ID) {
		if service.Gone() {
			continue
		}
		of := s.service(service, i, n, o)
		o.AppID, o.Count = cmp.Or(o.AppID, of.AppID), o.Count+1
		if own.Severity == muster.SeverityOK && o.State != degraded {
			o.Verdict = withService(o.Verdict, of.Verdict)
			if o.State == degraded {
				o.Reason = fmt.Sprintf("its service %s is %s", of.Name, of.State)
			}
		}
	}
	if own.State == stuck || o.AppID == "" && !i.Isolated && own.State != unreachable {
		s.note(own.Severity, func() *muster.Why { return s.Instance(i) })
	}
}

// service adds a service. in is the summary of its instance.
func (s *surveyor) service(v *muster.Service, i *muster.Instance, n *muster.Node, in *muster.Summary) *muster.Summary {
	o := &muster.Summary{
		Verdict: s.serviceVerdict(v, i, n), Kind: muster.KindService, ID: string(v.ID), Name: v.Name,
		NodeID: in.NodeID, InstanceID: i.ID, Image: i.BaseImage, Count: v.Restarts,
	}
	if v.Replica != nil {
		o.AppID, o.Release = v.Replica.AppID, v.Replica.Release
	}
	switch {
	case v.Publish != nil && v.Publish.Port > 0 && n != nil:
		o.Address = hostPort(cmp.Or(v.Publish.Address, n.Addr), v.Publish.Port)
	case v.Port > 0 && i.Addr != "":
		o.Address = hostPort(i.Addr, v.Port)
	}
	if o.Severity != muster.SeverityOK {
		o.Reason = s.serviceReason(v)
	}
	s.Summaries = append(s.Summaries, o)
	if i.Status == muster.Running && !i.Isolated && (o.State == stuck || v.Replica == nil && !o.Stale) {
		s.note(o.Severity, func() *muster.Why { return s.Service(v) })
	}
	return o
}

func hostPort(host string, port int) string {
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return fmt.Sprintf("%s:%d", host, port)
}

// cluster sums the problems up.
func (s *surveyor) cluster() *muster.Why {
	w := s.begin(muster.KindCluster, "", "", is(muster.ClusterHealthy, muster.SeverityOK))
	isWarning := func(p problem) int { return strings.Compare(string(p.severity), string(muster.SeverityCritical)) }
	slices.SortStableFunc(s.problems, func(a, b problem) int { return isWarning(a) - isWarning(b) })
	w.ProblemCount = len(s.problems)
	for _, p := range s.problems[:min(len(s.problems), muster.MaxPage)] {
		w.Problems = append(w.Problems, p.explain())
	}
	counts := map[muster.ChangeKind]int{}
	for _, o := range s.Summaries {
		if o.Severity != muster.SeverityIdle || o.Kind == muster.KindNode {
			counts[o.Kind]++
		}
	}
	switch {
	case len(w.Problems) > 0:
		w.Verdict, w.CauseID = is(muster.ClusterDegraded, w.Problems[0].Severity), w.Problems[0].CauseID
		w.Summary = phrase.Counted(w.ProblemCount, "problem") + " needs attention"
		if w.ProblemCount > 1 {
			w.Summary = phrase.Counted(w.ProblemCount, "problem") + " need attention"
		}
		for _, p := range w.Problems[:min(len(w.Problems), named)] {
			w.because("%s", p.Summary)
		}
	case counts[muster.KindNode] == 0:
		w.Well, w.Summary = true, "nothing is wrong, and no machine has joined yet"
		w.advise(muster.Remedy{Title: "Add a machine", Text: "add a node: %s", Command: "muster token create"})
	default:
		w.Well = true
		w.Summary = fmt.Sprintf("nothing is wrong with %s and %s on %s", phrase.Counted(counts[muster.KindApp], "app"),
			phrase.Counted(counts[muster.KindInstance], "instance"), phrase.Counted(counts[muster.KindNode], "machine"))
	}
	for _, c := range s.Facts.Conditions() {
		if c.Name == muster.Insecure || c.Name == muster.Restored {
			w.because("%s", c.Reason)
		}
	}
	return w.Why
}
