package agentcalls

import (
	"context"
	"errors"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
)

// Exec has the agent of an instance's node run a command in the instance and connect its streams to the session that
// the request names. It returns the node after the agent has accepted. The audit records the command. CONFLICT: the
// instance does not run; UNAVAILABLE: the agent is not connected or does not answer.
func (r *Area) Exec(ctx context.Context, id model.InstanceID, request model.ExecRequest) (model.NodeUID, error) {
	if err := model.CheckID("id", string(id)); err != nil {
		return "", err
	}
	if err := request.Validate(); err != nil {
		return "", err
	}
	v := r.ViewFor(ctx)
	id, err := core.ResolveInstanceID(v, id)
	if err != nil {
		return "", err
	}
	i := v.Instance(id)
	switch {
	case i == nil:
		return "", core.InstanceNotFound(id)
	case i.Status == model.Stopped, i.Status == model.Failed:
		return "", model.Errorf(model.Conflict, "instance %s is %s: start it first, with muster instance start %s", id,
			i.Status, id)
	case i.Status != model.Running:
		return "", model.Errorf(model.Conflict, "instance %s is %s: commands can only run in a RUNNING instance", id,
			i.Status)
	}
	if n := v.NodeByUID(i.NodeUID); request.Tools && n != nil {
		if reason := core.MissingFeature(n, []string{model.FeatureOCIImages}); reason != "" {
			return "", model.Errorf(model.Conflict, "instance %s is on node %s, and %s", id, n.ID, reason)
		}
	}
	request.Machine, request.Env = i.Machine, core.OrEmpty(request.Env)
	p := model.PrincipalOf(ctx)
	_, err = r.Commits.Submit(ctx, p.Actor(), r.WithKeyCheck(p, func(_ View, w *Writes) error {
		e := r.NewAuditEntry(p)
		e.Target, e.Outcome, e.Reason = string(id), model.AuditDone,
			model.Printable(model.Redacted(request.Line()), model.MaxReasonBytes)
		w.Audit(e)
		return nil
	}))
	if err != nil {
		return "", err
	}
	timed, cancel := context.WithTimeout(ctx, AnswerTime)
	defer cancel()
	answer, err := r.Requests.Ask(timed, i.NodeUID, model.AgentRequest{Exec: &request})
	switch {
	case errors.Is(err, context.DeadlineExceeded): // or the caller's deadline: the agent answered within neither
		return "", model.Errorf(model.Unavailable,
			"the agent on the node of %s does not answer: see muster why %s, and try again when the agent is back", id,
			id)
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err == nil && answer == nil:
		return "", model.Errorf(model.Unavailable,
			"the agent on the node of %s is not connected: see muster why %s, and try again when the agent is back", id,
			id)
	case err != nil:
		return "", err
	case answer.Code != nil:
		return "", model.Errorf(*answer.Code, "the node of %s did not run the command: %s", id, answer.Message)
	}
	return i.NodeUID, nil
}
