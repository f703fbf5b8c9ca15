package registry

import (
	"context"
	"errors"

	"github.com/muster-cloud/muster"
)

// Exec has the agent of an instance's node run a command in the instance and connect its streams to the session that
// the request names. It returns the node after the agent has accepted. The audit records the command. CONFLICT: the
// instance does not run; UNAVAILABLE: the agent is not connected or does not answer.
func (r *Registry) Exec(ctx context.Context, id muster.InstanceID, request muster.ExecRequest) (muster.NodeUID, error) {
	if err := muster.CheckID("id", string(id)); err != nil {
		return "", err
	}
	if err := request.Validate(); err != nil {
		return "", err
	}
	v := r.Seen(ctx).view()
	id, err := instanceID(v, id)
	if err != nil {
		return "", err
	}
	i := v.Instance(id)
	switch {
	case i == nil:
		return "", noInstance(id)
	case i.Status == muster.Stopped, i.Status == muster.Failed:
		return "", muster.Errorf(muster.Conflict, "instance %s is %s: start it first, with muster instance start %s", id, i.Status, id)
	case i.Status != muster.Running:
		return "", muster.Errorf(muster.Conflict, "instance %s is %s: commands can only run in a RUNNING instance", id, i.Status)
	}
	if n := v.NodeByUID(i.NodeUID); request.Tools && n != nil {
		if reason := lacking(n, []string{muster.FeatureOCIImages}); reason != "" {
			return "", muster.Errorf(muster.Conflict, "instance %s is on node %s, and %s", id, n.ID, reason)
		}
	}
	request.Machine, request.Env = i.Machine, orEmpty(request.Env)
	p := muster.PrincipalOf(ctx)
	_, err = r.commits.Submit(ctx, p.Actor(), r.admitting(p, func(_ View, w *Writes) error {
		e := r.entry(p)
		e.Target, e.Outcome, e.Reason = string(id), muster.AuditDone, muster.Printable(muster.Redacted(request.Line()), muster.MaxReasonBytes)
		w.Audit(e)
		return nil
	}))
	if err != nil {
		return "", err
	}
	timed, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	answer, err := r.agentRequests.ask(timed, i.NodeUID, muster.AgentRequest{Exec: &request})
	switch {
	case errors.Is(err, context.DeadlineExceeded): // or the caller's deadline: the agent answered within neither
		return "", muster.Errorf(muster.Unavailable, "the agent on the node of %s does not answer: see muster why %s, and try again when the agent is back", id, id)
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err == nil && answer == nil:
		return "", muster.Errorf(muster.Unavailable, "the agent on the node of %s is not connected: see muster why %s, and try again when the agent is back", id, id)
	case err != nil:
		return "", err
	case answer.Code != nil:
		return "", muster.Errorf(*answer.Code, "the node of %s did not run the command: %s", id, answer.Message)
	}
	return i.NodeUID, nil
}
