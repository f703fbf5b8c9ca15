package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/effects"
)

// Node explains a node.
func (e Explainer) Node(n *model.Node) *model.Why {
	w := e.Begin(model.KindNode, string(n.ID), string(n.ID), state.NodeVerdict(n))
	w.LogID, w.CauseID, w.Evidence = string(n.UID), string(n.UID), e.Facts.NodeEvidence(n)
	w.Summary = fmt.Sprintf("node %s is %s for %s", n.ID, n.Status, phrase.Ago(e.Now, n.StatusSince))
	switch n.Status {
	case model.Healthy:
		if w.State != string(n.Status) {
			w.Summary = fmt.Sprintf("node %s is %s", n.ID, w.State)
		}
		if w.Well = n.Schedulable; n.Schedulable {
			w.AddReason("%s, and it accepts %s", w.lastBeat(n), newInstances(n))
		}
	case model.Unhealthy:
		w.silent(n)
	default:
		w.AddReason("%s", n.StatusReason)
		if w.AdviseOnEndedKey(n) {
			break
		}
		if n.Status == model.Pruned {
			w.adviseOnServerMove(n)
		}
		if w.adviseNodeRecovery(n) {
			w.Advise(model.Remedy{Title: "Start its agent", Text: "or start its agent again to bring the node back"})
			break
		}
		w.Advise(model.Remedy{
			Title:   "Forget " + string(n.ID),
			Text:    "start its agent again to bring the node back, or delete the node: %s",
			Command: "muster node forget " + string(n.ID), Mutation: Mutation("forgetNode", "id", n.ID),
			Affects: effects.ForgetNode(w.View, n).String(),
		})
	}
	w.nodeConditions(n)
	switch {
	case !n.Live():
	case n.Drain != nil:
		if n.Drain.Removes {
			w.AddReason("it is removed as soon as its replicas have moved, unless you uncordon it")
		}
		w.AddReason("a drain began at %s; it accepts no new instances", n.Drain.Since.Format(time.RFC3339))
		if n.Drain.DataFailure != "" {
			w.AddReason("%s", n.Drain.DataFailure)
		}
		if left := w.instancesOn(n, "the drain waits for "); left != "" && n.Drain.Done == nil {
			w.AddReason("%s", left)
			w.Advise(model.Remedy{
				Title: "See the plan", Text: "see what moves where, and what stays and why: %s",
				Command: "muster node drain --plan " + string(n.ID),
			})
		}
		w.AdviseUncordon(n.ID, "allow new instances again: %s")
	case !n.Schedulable:
		w.AddReason("it is cordoned and accepts no new instances")
		w.AdviseUncordon(n.ID, "allow new instances again: %s")
	}
	return w.Why
}

// AdviseUncordon advises to uncordon a node. The text has a %s for the command.
func (w Draft) AdviseUncordon(id model.NodeID, text string) {
	w.Advise(model.Remedy{
		Title: "Uncordon " + string(id), Text: text,
		Command: "muster node uncordon " + string(id), Mutation: Mutation("uncordonNode", "id", id),
	})
}

// lastBeat says when the last heartbeat was received. After a restart of the server, this can be long ago.
func (w Answer) lastBeat(n *model.Node) string {
	if at := w.Facts.LastSeen(n); !at.IsZero() {
		return "its last heartbeat came " + phrase.Ago(w.Now, at) + " ago"
	}
	return "its agent sends heartbeats"
}

// newInstances says whether the node's conditions prevent new instances.
func newInstances(n *model.Node) string {
	if slices.ContainsFunc(n.Conditions, func(c model.NodeCondition) bool {
		return problemcode.Has(c.Code, problemcode.BlocksLaunches) || c.Code == model.CapacityExceeded
	}) {
		return "no new instances"
	}
	return "new instances"
}

// nodeCondition explains a node as if it had only one condition.
func (e Explainer) nodeCondition(n *model.Node, c model.NodeCondition) *model.Why {
	only := *n
	only.Conditions = []model.NodeCondition{c}
	w := e.Begin(model.KindNode, string(n.ID), string(n.ID), is(degraded, state.SeverityOfConditions(c)))
	w.LogID, w.CauseID, w.Evidence = string(n.UID), string(n.UID), e.Facts.NodeEvidence(n)
	w.Summary = fmt.Sprintf("node %s is %s", n.ID, w.State)
	w.nodeConditions(&only, c.Object)
	if c.Notice {
		w.State, w.Summary, w.Because = c.Code, w.Because[0], []string{}
	} else if c.Code == model.MissingVolume {
		w.Summary = describeMissing(n, c)
	}
	return w.Why
}

// silent adds what the server observed of an unreachable node.
func (w Answer) silent(n *model.Node) {
	w.AddReason("%s", n.StatusReason)
	if e := w.Evidence; e != nil && e.Silence != nil {
		w.AddReason("its last heartbeat was %s ago; %s missed since then",
			phrase.Span(e.Silence.Round(time.Second)), phrase.Counted(*e.MissedBeats, "heartbeat"))
	}
	if names := w.instancesOn(n, "it is unknown whether its instances still run: "); names != "" {
		w.AddReason("%s", names)
	}
	if w.AdviseOnEndedKey(n) {
		return
	}
	w.adviseOnServerMove(n)
	w.Advise(model.Remedy{
		Title: "Check its agent", Text: "check its agent on " + n.Hostname + ": %s",
		Command: "systemctl status muster-agent", Host: n.Hostname,
	})
	w.Advise(model.Remedy{
		Title: "Restart its agent", Text: "run on " + n.Hostname + ", as root: %s",
		Command: "systemctl restart muster-agent", Host: n.Hostname,
	})
	w.Advise(model.Remedy{
		Title: "Check the machine", Text: "check the machine itself: %s", Command: "muster doctor", Host: n.Hostname,
	})
	w.Advise(model.Remedy{
		Title: "Check the connection", Text: "check the connection: request the server's /healthz from there",
	})
	w.removeNode(n)
}

// adviseNodeRecovery reports whether a lost node has the data of a project or a persistent instance.
func (w Answer) adviseNodeRecovery(n *model.Node) bool {
	names := w.Facts.DataLostWith(n)
	if len(names) == 0 {
		return false
	}
	w.AddReason("node %s has the only live data of %s", n.ID, Some(names))
	command := "muster node recover " + string(n.ID)
	if turnedOff, others := w.Facts.UnsavedOn(n); len(others) > 0 {
		w.AddReason("there is no backup of %s", Some(slices.Concat(others, turnedOff)))
	} else if len(turnedOff) > 0 {
		w.AddReason("backups are turned off for %s, which a recovery starts empty", Some(turnedOff))
		command += " --allow-empty"
	}
	w.Advise(model.Remedy{
		Title:   "Recover " + string(n.ID),
		Text:    "if the machine will not return soon, continue from the backups; this shows a plan and asks: %s",
		Command: command,
	})
	return true
}

// removeNode advises the recovery instead while that is due, because a removal brings no data back.
func (w Answer) removeNode(n *model.Node) {
	if w.AdviseOnEndedKey(n) || w.adviseNodeRecovery(n) {
		return
	}
	w.Advise(model.Remedy{
		Title: "Remove " + string(n.ID), Text: "if the machine will not return: %s",
		Command: "muster node remove --force " + string(n.ID), Mutation: Mutation("removeNode", "id", n.ID),
		Affects: effects.RemoveNode(w.View, n, nil).String(),
	})
}

// instancesOn returns the prefix and the names of a node's instances, or "" when it has none.
func (w Answer) instancesOn(n *model.Node, prefix string) string {
	var names []string
	for i := range w.View.InstancesOn(n.UID) {
		if i.Status != model.Terminated {
			names = append(names, effects.InstanceName(i))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return prefix + Some(names)
}

// largeDirectories returns the command that shows what fills a disk, or "".
func largeDirectories(full model.Reason) string {
	switch full.Code {
	case model.BecauseNoSpace, model.BecauseSpaceExhausted:
		return phrase.FindLargeDirectories(full.Subject)
	case model.BecauseNoInodes, model.BecauseInodesExhausted:
		return phrase.FindCrowdedDirectories(full.Subject)
	}
	return ""
}

// nodeConditions adds the problems of the whole node and of the given objects. The answer about a node itself also has
// the services that flap on it.
func (w Answer) nodeConditions(n *model.Node, objects ...string) {
	ofNode := w.Kind == model.KindNode
	for _, c := range n.Conditions {
		concerns := c.Object == "" || slices.Contains(objects, c.Object) ||
			ofNode && (c.Code == model.ServiceFlapping || state.IsOfNode(c))
		// The status of the service already shows that it has failed.
		if !concerns || c.Code == model.FailedService {
			continue
		}
		w.Well = w.Well && c.Notice
		w.AddReason("node %s: %s", n.ID, c.Message)
		if c.Code == model.MissingVolume { // a drain would move nothing
			w.AdviseOnMissingVolume(n, c)
			continue
		}
		if c.Code == model.OutOfProcesses {
			w.adviseOnProcesses(c.Object)
		}
		if c.Code == model.PathMissing { // its message has the remedy
			w.Advise(model.Remedy{
				Title: "See the paths", Text: "repair the path as said above, and check it: %s",
				Command: "muster node show " + string(n.ID),
			})
			continue
		}
		onHost := model.Remedy{
			Title: "Repair it", Text: "run on " + n.Hostname + ", as root: %s", Command: c.Fix, Host: n.Hostname,
		}
		if c.Code == model.DiskFull && c.Fix == "" {
			onHost.Title, onHost.Command = "Find what fills the disk", largeDirectories(c.Reason())
		}
		if onHost.Command != "" {
			w.Advise(onHost)
		}
		if c.Code == model.DiskFull && ofNode { // the key of a project reads the problems of its apps
			w.explainDiskShare("muster's volumes and instances", w.Facts.DiskShareOf(n), c.Reason())
			w.adviseOnUnusedImages()
			w.adviseOnKeptVolumes(n)
		}
		ofIngress := problemcode.Has(c.Code, problemcode.OfIngress) // which no drain repairs
		if ofNode && !ofIngress && !c.Notice && state.IsOfNode(c) && n.Status == model.Healthy && n.Drain == nil {
			w.drain(n)
		}
	}
}

func (w Answer) drain(n *model.Node) {
	w.Advise(model.Remedy{
		Title: "Drain " + string(n.ID), Text: "or move its replicas to other nodes: %s",
		Command: "muster node drain " + string(n.ID), Mutation: Mutation("drainNode", "id", n.ID),
		Affects: effects.DrainNode(n).String() + w.instancesOn(n, "; it runs "),
	})
}
