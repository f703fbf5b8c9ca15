package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/effects"
)

// Instance explains an instance.
func (e Explainer) Instance(i *model.Instance) *model.Why {
	w := e.Begin(model.KindInstance, string(i.ID), i.Name, e.InstanceVerdict(i))
	w.Evidence = e.Facts.InstanceEvidence(i)
	w.Summary = fmt.Sprintf("instance %s is %s", Label(i.ID, i.Name), i.Status)
	n := e.liveNode(i)
	if n != nil {
		w.Summary += " on " + string(n.ID)
	}
	w.Summary += remark(w.Verdict)
	w.AdviseOnMemory(i)
	w.instance(i, n)
	w.itsServices(i, n)
	w.Well = len(w.Because) == 0
	w.AddSymptoms(e.domainSymptoms(i))
	said := len(w.Because)
	if n != nil {
		w.nodeConditions(n, w.ID)
	}
	switch {
	case said > 0, n != nil && n.HasCondition(model.Simulated, ""):
	case len(w.Because) == 0:
		w.AddReason("its process runs, and its node and services are healthy")
	default:
		w.Because = slices.Insert(w.Because, 0, "its process runs, and its services are healthy")
	}
	w.itsImage(i)
	return w.Why
}

// remark continues a summary whose status alone would mislead.
func remark(v model.Verdict) string {
	switch v.State {
	case stuck:
		return ", and is stuck"
	case Unreachable:
		return ", as far as is known: the node is silent"
	case Unstable:
		return ", and keeps crashing"
	case withheld:
		return ", but is not in the discovery feed"
	}
	return ""
}

func (e Explainer) liveNode(i *model.Instance) *model.Node {
	if n := e.View.NodeByUID(i.NodeUID); n != nil && n.Live() {
		return n
	}
	return nil
}

// instance explains the status of an instance. n is its node, if that is in the cluster.
func (w Answer) instance(i *model.Instance, n *model.Node) {
	ofNode := ""
	if IsSilent(n) {
		ofNode = fmt.Sprintf("its node %s is %s: %s", n.ID, n.Status, n.StatusReason)
		defer w.adviseInstanceRecovery(i) // after the look at its node
	}
	w.explainCrashLoop(i)
	switch i.Status {
	case model.Pending:
		w.waits(i)
	case model.Running:
		w.blameNode(n, ofNode)
		w.explainRescue(i)
	case model.Provisioning:
		if i.IsBooting() && !IsSilent(n) {
			w.explainBoot(i)
			return
		}
		w.AddReason("its node is preparing it: %s", i.StatusReason)
		w.blameNode(n, ofNode)
		w.follow("--instance", string(i.ID))
	case model.Failed, model.Stopped:
		w.ended(i)
	case model.Lost:
		w.AddReason("%s", orNothing(i.StatusReason))
		w.adviseNodeReturn(i, "launch another one")
		w.adviseInstanceRecovery(i)
		w.terminate(i, "or give it up with its disk: %s")
	case model.Unknown:
		if w.explainFormerReplica(i) {
			return
		}
		w.AddReason("its node runs it, but the server has no record of it: %s", i.StatusReason)
		w.adopt(i.ID, "manage it: %s")
		w.terminate(i, "or terminate it, which deletes its disk: %s")
	case model.Stopping, model.Terminating:
		w.AddReason("%s", orNothing(i.StatusReason))
		w.ends(n, ofNode)
	default:
		w.AddReason("%s", orNothing(i.StatusReason))
	}
}

// blameNode names a silent node as the cause. Without a reason it does nothing.
func (w Answer) blameNode(n *model.Node, reason string) {
	if reason != "" {
		w.AddReason("%s", reason)
		w.LookAt("check its node: %s", string(n.ID), "node "+string(n.ID))
		w.CauseID = string(n.UID)
	}
}

// ends explains why something that should end does not.
func (w Answer) ends(n *model.Node, ofNode string) {
	switch {
	case ofNode != "":
		w.blameNode(n, "its node has to stop it first: "+ofNode)
		w.removeNode(n)
	case w.State == stuck && n != nil:
		w.AddReason("its node has not confirmed the stop for more than %s", phrase.Span(stuckAfter))
		w.Advise(model.Remedy{
			Title: "Read the log of the agent", Text: "read the log of the agent on " + n.Hostname + ": %s",
			Command: "journalctl -u muster-agent -n 50", Host: n.Hostname,
		})
	}
}

func (w Answer) follow(flag, id string) {
	w.Advise(model.Remedy{
		Title: "Follow its progress", Text: "follow its progress: %s", Command: "muster watch " + flag + " " + id,
	})
}

func (w Answer) adopt(id model.InstanceID, text string) {
	w.Advise(model.Remedy{
		Title: "Adopt it", Text: text,
		Command: "muster instance adopt " + string(id), Mutation: Mutation("adoptInstance", "id", id),
	})
}

func (w Answer) terminate(i *model.Instance, text string) {
	if i.Protected {
		return
	}
	if i.Root != nil {
		text = "or terminate it, which keeps its root volume: %s"
	}
	w.Advise(model.Remedy{
		Title: "Terminate " + i.Name, Text: text,
		Command: "muster instance terminate " + string(i.ID), Mutation: Mutation("terminateInstance", "id", i.ID),
		Affects: effects.TerminateInstance(w.View, i).String(),
	})
}

// AdviseOnMissingImage advises on an image that neither the server nor a node has.
func (w Draft) AdviseOnMissingImage(name string) {
	if name == "minimal" {
		w.Advise(model.Remedy{
			Title: "Build the image", Text: "build the image on each node that lacks it, as root: %s",
			Command: "muster image build-minimal",
		})
	}
	w.Advise(model.Remedy{
		Title: "Pull the image", Text: "import the image, or pull it: %s",
		Command: "muster image pull REFERENCE --as " + name,
	})
}

// waits explains why no node accepts the instance.
func (w Answer) waits(i *model.Instance) {
	if state.IsPendingClone(i) {
		w.explainClone(i)
		return
	}
	refusals := w.Facts.Refusals(i)
	if i.ReasonCode() == model.BecauseQueued {
		w.AddReason("%s", i.StatusReason)
	}
	w.refused(refusals)
	for _, r := range refusals {
		if r.ReasonCode == model.BecauseImageMissing {
			w.AdviseOnMissingImage(i.BaseImage)
		}
		if r.ReasonCode == model.BecauseCordoned && len(w.Remedies) < MaxNamed {
			w.AdviseUncordon(r.NodeID, "allow new instances on the node: %s")
		}
	}
	if len(w.Because) == 0 {
		w.AddReason("%s", orNothing(i.StatusReason))
	}
	if i.QueueDeadline != nil {
		w.AddReason("it waits until %s at most", i.QueueDeadline.Format(time.RFC3339))
	}
	w.Advise(model.Remedy{
		Title: "Add a machine", Text: "add a node or free resources: it is placed as soon as a node has capacity",
		Command: "muster token create",
	})
	w.terminate(i, "or cancel it, which deletes its disk: %s")
}

// refused adds each reason once, with the nodes that give it.
func (w Answer) refused(refusals []*model.Refusal) {
	const mostReasons = 10
	var reasons []string
	nodes := map[string][]string{}
	for _, r := range refusals {
		if nodes[r.Reason] == nil {
			reasons = append(reasons, r.Reason)
		}
		nodes[r.Reason] = append(nodes[r.Reason], string(r.NodeID))
	}
	for _, reason := range reasons[:min(len(reasons), mostReasons)] {
		if len(nodes[reason]) == 1 {
			w.AddReason("node %s cannot run it: %s", nodes[reason][0], reason)
		} else {
			w.AddReason("the nodes %s cannot run it, each for this reason: %s", Some(nodes[reason]), reason)
		}
	}
	if len(reasons) > mostReasons {
		w.AddReason("the other nodes cannot run it either")
	}
}

// ended explains why the instance does not run.
func (w Answer) ended(i *model.Instance) {
	w.AddReason("%s", orNothing(i.StatusReason))
	if i.Resumes() {
		w.AddReason("a restore or a move has stopped it, and it starts again as soon as it can")
		return
	}
	if i.NodeUID == "" && i.Root != nil {
		w.terminate(i, "free its name: %s")
		return
	}
	// A start that fails after a reboot of the node leaves the status of the run before it.
	isOfEarlierRun := i.Status == model.Failed && i.ExitCode != nil && *i.ExitCode == 0
	if i.ExitCode != nil && i.ReasonCode() != model.BecauseExited && !isOfEarlierRun {
		w.AddReason("its process exited with status %d", *i.ExitCode)
	}
	if last := lastLines(terminalCode().ReplaceAllString(i.Output, "")); last != "" {
		w.AddReason("its last output:\n%s", last)
		w.NoteOutputs(last)
	}
	if i.RestartAt != nil {
		w.AddReason("it starts again at %s", i.RestartAt.Format(time.RFC3339))
	}
	if i.ReasonCode() == model.BecauseKilledAfterGrace && i.OwnerPath() == "" {
		w.adviseLongerGrace(i)
	}
	start := model.Remedy{
		Title: "Start " + i.Name, Text: "start it: %s",
		Command: "muster instance start " + string(i.ID), Mutation: Mutation("startInstance", "id", i.ID),
	}
	if i.HasUnknownMounts() {
		w.adviseCheckOfMounts(i, start)
		return
	}
	if i.Desired == model.WantStopped && i.Status == model.Stopped {
		w.Advise(start)
		return
	}
	w.output("read all of its output: %s", string(i.ID))
	start.Text = "start it again: %s"
	w.Advise(start)
	if mayHaveABrokenDisk(i) {
		w.adviseRescue(i)
	}
	if i.Status == model.Failed && w.Kind == model.KindInstance {
		w.terminate(i, "or delete it with its disk: %s")
	}
}

// adviseCheckOfMounts offers a start only with a confirmation.
func (w Answer) adviseCheckOfMounts(i *model.Instance, start model.Remedy) {
	w.Advise(model.Remedy{
		Title:   "Check its mounts",
		Text:    "compare its mounts with the volumes that exist, and correct them with muster instance update: %s",
		Command: "muster volume list",
	})
	start.Text = "if they are right, start it: %s"
	start.Affects = effects.StartInstance(i).String()
	w.Advise(start)
}

func (w Answer) output(text, id string) {
	w.Advise(model.Remedy{Title: "Read the output", Text: text, Command: "muster logs " + id, Object: id})
}

// itsServices adds the unhealthy services of a running instance.
func (w Answer) itsServices(i *model.Instance, n *model.Node) {
	if i.Status != model.Running || i.Rescue || IsSilent(n) { // its reason also applies to the services
		return
	}
	for _, s := range w.View.ServicesOf(i.ID) {
		fine := s.Health == model.HealthOK || s.Desired != model.WantRunning
		if s.Gone() || s.LeftOutage || fine && !w.serviceVerdict(s, i, n).Severity.IsProblem() {
			continue
		}
		w.AddReason("its service %s (%s) is %s: %s", s.ID, s.Name, w.ServiceState(s), w.ServiceReason(s))
		w.NoteOutputs(s.Reason().Output)
		w.LookAt("check the service: %s", string(s.ID), "service "+s.Name)
		w.CauseID = string(s.ID)
	}
}

// itsImage adds a note if an instance's image is no longer the newest of its name or tag. That is no problem.
func (w Answer) itsImage(i *model.Instance) {
	image := w.View.Image(i.BaseImage)
	if i.ImageDigest == "" || i.Root != nil || i.Status == model.Terminated || image == nil || image.OCI == nil {
		return
	}
	runs, tag := phrase.ShortDigest(i.ImageDigest), w.Facts.Tag(image.Name)
	switch {
	case tag != nil && tag.Digest != "" && tag.Digest != image.Digest && tag.Digest != i.ImageDigest:
		w.AddReason("the tag %s has moved on to %s; the instance keeps %s, also when it restarts",
			image.OCI.Reference, phrase.ShortDigest(tag.Digest), runs)
		r := pull(image.Name, image.OCI.Reference)
		r.Text = "to update, run %s, remove it with --wait, and deploy or launch it again"
		w.Advise(r)
	case image.Digest != i.ImageDigest:
		w.AddReason("the image %s has moved on to %s; the instance keeps %s, also when it restarts",
			image.Name, phrase.ShortDigest(image.Digest), runs)
		w.Advise(model.Remedy{
			Title: "Update", Text: "to update, remove it with --wait, and deploy or launch it again",
		})
	case tag != nil && tag.Problem != "":
		w.AddReason("it is unknown whether the tag of its image has moved; restarts do not depend on that: %s",
			tag.Problem)
	}
}

// pull returns a remedy, without its text, that pulls an image.
func pull(name, reference string) model.Remedy {
	r := model.Remedy{Title: "Pull again", Command: "muster image pull " + reference}
	input := []any{"reference", reference}
	if model.CheckName("name", name) == nil {
		r.Command, input = r.Command+" --as "+name, append(input, "name", name)
	}
	r.Mutation = Mutation("pullImage", input...)
	return r
}

// adviseOnProcesses advises on an instance that has used up its processes, so that no command can kill any.
func (w Answer) adviseOnProcesses(id string) {
	w.Advise(model.Remedy{
		Title:    "Restart it",
		Text:     "to free them, restart it: %s",
		Command:  "muster instance restart " + id,
		Mutation: Mutation("restartInstance", "id", id),
		Affects:  "all processes of instance " + id + " are stopped",
	})
}
