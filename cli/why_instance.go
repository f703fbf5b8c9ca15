package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/client"
)

// instance explains the state of an instance.
func (w *answer) instance(ctx context.Context, api *client.Client) error {
	i, err := api.Instance(ctx, muster.InstanceID(w.ID))
	if muster.CodeOf(err) == muster.NotFound && w.node(ctx, api) == nil {
		return nil // the id is the name of a node
	}
	if err != nil {
		return err
	}
	w.Kind, w.runsIn = "instance", i.ID
	w.Summary = fmt.Sprintf("instance %s is %s", i.ID, i.Status)
	if i.Name != string(i.ID) {
		w.Summary = fmt.Sprintf("instance %s (%s) is %s", i.ID, i.Name, i.Status)
	}
	if node := nodeOf(i); node != "" {
		w.Summary += " on " + node
	}
	if err := w.explainInstance(ctx, api, i); err != nil {
		return err
	}
	if err := w.itsServices(ctx, api, i); err != nil {
		return err
	}
	return w.nodeOfInstance(ctx, api, i)
}

// nodeOfInstance adds the problems of an instance's node. If the instance has no other problem, they come first.
func (w *answer) nodeOfInstance(ctx context.Context, api *client.Client, i *client.Instance) error {
	said := len(w.Because)
	w.Well = said == 0
	if node := nodeOf(i); node != "" {
		if err := w.itsNode(ctx, api, node, w.ID); err != nil {
			return err
		}
	}
	switch {
	case said > 0:
	case len(w.Because) == 0:
		w.because("its process runs, and its node and services are healthy")
	default:
		w.Because = slices.Insert(w.Because, 0, "its process runs, and its services are well")
	}
	return nil
}

// explainInstance explains the status.
func (w *answer) explainInstance(ctx context.Context, api *client.Client, i *client.Instance) error {
	switch i.Status {
	case muster.Pending:
		return w.waits(ctx, api, i)
	case muster.Running:
		if i.UnhealthyBecause == nil {
			return nil
		}
		w.because("%s", i.UnhealthyBecause.Reason)
		w.advise("check its node: muster why %s", nodeOf(i))
	case muster.Provisioning:
		w.because("its node is preparing it: %s", i.StatusReason)
		if i.UnhealthyBecause != nil && i.UnhealthyBecause.Reason != i.StatusReason {
			w.because("%s", i.UnhealthyBecause.Reason)
		}
		w.advise("follow its progress: muster watch --instance %s", i.ID)
	case muster.Failed, muster.Stopped:
		w.ended(i)
	case muster.Lost:
		w.because("%s", reasonOr(i))
		w.advise("wait for its node, which brings it back, or launch another one")
	case muster.Unknown:
		w.because("its node runs it, but the server has no record of it: %s", i.StatusReason)
		w.advise("manage it: muster instance adopt %s", i.ID)
		w.advise("or terminate it: muster instance terminate %s", i.ID)
	case muster.Stopping, muster.Terminating:
		w.because("%s", reasonOr(i))
		if i.UnhealthyBecause != nil {
			w.because("its node has to stop it first: %s", i.UnhealthyBecause.Reason)
			w.advise("check its node: muster why %s", nodeOf(i))
		}
	default:
		w.because("%s", reasonOr(i))
	}
	return nil
}

// waits explains why no node accepts the instance.
func (w *answer) waits(ctx context.Context, api *client.Client, i *client.Instance) error {
	refusals, err := api.PendingBecause(ctx, i.ID)
	if err != nil {
		return err
	}
	for _, r := range refusals {
		w.because("node %s cannot run it: %s", r.NodeID, r.Reason)
		if strings.Contains(r.Reason, "lacks the image") {
			w.advise("import the image, or pull it: muster image pull REFERENCE --as %s", i.BaseImage)
		}
		if strings.Contains(r.Reason, "cordoned") {
			w.advise("allow new instances on the node: muster node uncordon %s", r.NodeID)
		}
	}
	if len(refusals) == 0 {
		w.because("%s", reasonOr(i))
	}
	if i.QueueDeadline != nil {
		w.because("it waits until %s at most, and then becomes FAILED", moment(i.QueueDeadline))
	}
	w.advise("add a node or free resources: it is placed as soon as a node has room")
	w.advise("or cancel it: muster instance terminate %s", i.ID)
	return nil
}

// ended explains why the instance does not run.
func (w *answer) ended(i *client.Instance) {
	w.because("%s", reasonOr(i))
	if i.ExitCode != nil && !strings.Contains(i.StatusReason, "status") {
		w.because("its process exited with status %d", *i.ExitCode)
	}
	if last := lastLines(i.Output); last != "" {
		w.because("its last output:\n%s", last)
	}
	if i.Desired == muster.WantStopped && i.Status == muster.Stopped {
		w.advise("start it: muster instance start %s", i.ID)
		return
	}
	w.advise("read all of its output: muster logs %s", i.ID)
	w.advise("start it again: muster instance start %s", i.ID)
}

// lastLines returns the last lines of an output.
func lastLines(text string) string {
	const most = 5
	lines := strings.Split(strings.TrimRight(text, " \t\r\n"), "\n")
	return strings.Join(lines[max(len(lines)-most, 0):], "\n")
}

// itsServices adds the unhealthy services of an instance.
func (w *answer) itsServices(ctx context.Context, api *client.Client, i *client.Instance) error {
	for s, err := range api.AllServices(ctx, &muster.ServiceFilter{InstanceID: &i.ID}) {
		if err != nil {
			return err
		}
		// this reason also applies to the services
		if s.Health == muster.HealthOK || s.Desired != muster.WantRunning || i.UnhealthyBecause != nil {
			continue
		}
		if i.Status == muster.Running {
			w.because("its service %s (%s) is %s: %s", s.ID, s.Name, serviceState(s), serviceReason(s))
			w.advise("check the service: muster why %s", s.ID)
		}
	}
	return nil
}
