package agentcalls

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// Exec has the agent of an instance's node run a command in the instance and connect its streams to the session that
// the request names. It returns the node after the agent has accepted. The audit records the command. CONFLICT: the
// instance does not run; UNAVAILABLE: the agent is not connected or does not answer.
func (r *Area) Exec(ctx context.Context, id model.InstanceID, request model.ExecRequest) (model.NodeUID, error) {
	if err := cmp.Or(model.CheckID("id", string(id)), request.Validate()); err != nil {
		return "", err
	}
	request.Process = ""
	request.Port = 0
	return r.openSession(ctx, id, request, request.Line())
}

// ExecInService is Exec in the instance of a service, with the service's variables, user and directory as defaults.
func (r *Area) ExecInService(ctx context.Context, s *model.Service, request model.ExecRequest) (model.NodeUID, error) {
	if err := request.Validate(); err != nil {
		return "", err
	}
	if err := base.RequireInstance(s, "run a command in it"); err != nil {
		return "", err
	}
	if s.Status == model.ServiceUnknown {
		return "", model.Errorf(model.Conflict,
			"service %s is UNKNOWN: run muster instance adopt %s first", s.ID, s.InstanceID)
	}
	request.Process = string(s.ProcessID())
	request.Port = 0
	return r.openSession(ctx, s.InstanceID, request, request.Line())
}

// Forward is Exec for a connection to a TCP port of the instance, in place of a command.
func (r *Area) Forward(ctx context.Context, id model.InstanceID, request model.ExecRequest) (model.NodeUID, error) {
	if err := model.CheckID("id", string(id)); err != nil {
		return "", err
	}
	port := request.Port
	if port < 1 || port > math.MaxUint16 {
		return "", model.InvalidField("port", "%d is not between 1 and 65535", port)
	}
	request.Command = []string{}
	return r.openSession(ctx, id, request, "port "+strconv.Itoa(port))
}

// Attach has the agent of an instance's node give the streams of a session to the command that the instance is about
// to run. CONFLICT: the instance does not wait for a caller.
func (r *Area) Attach(ctx context.Context, id model.InstanceID, session string) (model.NodeUID, error) {
	if err := model.CheckID("id", string(id)); err != nil {
		return "", err
	}
	i, err := base.ResolveInstance(r.ViewFor(ctx), id)
	switch {
	case err != nil:
		return "", err
	case !i.Attach:
		return "", model.Errorf(model.Conflict, "instance %s was launched without attach: use muster logs --follow", i.ID)
	case i.Status != model.Provisioning:
		return "", model.Errorf(model.Conflict,
			"instance %s is %s: a caller can attach only while it is PROVISIONING", i.ID, i.Status)
	}
	if err := r.CheckDeployer(ctx, func(k base.Deployer, v View) error { return k.CheckInstance(v, i) }); err != nil {
		return "", err
	}
	r.Requests.awaitAgent(ctx, i.NodeUID)
	request := model.ExecRequest{Session: session, Machine: i.Machine, Command: []string{}, Attach: true}
	return r.inviteAgent(ctx, i.NodeUID, string(i.ID), request, "attach")
}

// sessionInstance returns an instance that can serve a request.
func sessionInstance(v View, id model.InstanceID, request model.ExecRequest) (*model.Instance, error) {
	i, err := base.ResolveInstance(v, id)
	switch {
	case err != nil:
		return nil, err
	case i.Status == model.Stopped, i.Status == model.Failed:
		return nil, model.Errorf(model.Conflict, "instance %s is %s: start it first, with muster instance start %[1]s",
			i.ID, i.Status)
	case i.Status != model.Running && !i.IsBooting():
		return nil, model.Errorf(model.Conflict, "instance %s is %s: commands can only run in a RUNNING instance",
			i.ID, i.Status)
	}
	var features []string
	if request.Tools {
		features = append(features, model.FeatureOCIImages)
	}
	if request.Process != "" || request.Port != 0 {
		features = append(features, model.FeatureAppSessions)
	}
	if request.FromNode {
		features = append(features, model.FeatureNodeProbes)
	}
	if n := v.NodeByUID(i.NodeUID); n != nil && base.IsSimulated(n) {
		return nil, base.SimulatedNodeError(model.Conflict, n, "run commands, copy files or forward ports")
	}
	if err := base.RequireFeatures(v, i, features...); err != nil {
		return nil, err
	}
	return i, nil
}

// openSession records a text in the audit, and passes a request to the agent of an instance.
func (r *Area) openSession(
	ctx context.Context, id model.InstanceID, request model.ExecRequest, audited string,
) (model.NodeUID, error) {
	i, err := sessionInstance(r.ViewFor(ctx), id, request)
	if err == nil && request.Port == 0 {
		err = r.CheckDeployer(ctx, func(k base.Deployer, v View) error { return k.CheckInstance(v, i) })
	}
	if err != nil {
		return "", err
	}
	request.Machine = i.Machine
	request.Transfer, request.Attach = nil, false
	return r.inviteAgent(ctx, i.NodeUID, string(i.ID), request, audited)
}

type probeKey struct{}

// AsProbe returns a context for the server's own repeated connections to instances, which stay out of the audit.
func AsProbe(ctx context.Context) context.Context {
	ctx = model.WithPrincipal(ctx, model.Principal{Name: base.SystemActor.Name, Role: model.Admin})
	return context.WithValue(ctx, probeKey{}, true)
}

func (r *Area) auditSession(ctx context.Context, id, audited string) error {
	if ctx.Value(probeKey{}) != nil {
		return nil
	}
	return r.AuditAction(ctx, id, model.Printable(model.Redacted(audited), model.MaxReasonBytes))
}

// inviteAgent is openSession for the object with an id on a node.
func (r *Area) inviteAgent(
	ctx context.Context, node model.NodeUID, id string, request model.ExecRequest, audited string,
) (model.NodeUID, error) {
	request.Env = base.OrEmpty(request.Env)
	if err := r.auditSession(ctx, id, audited); err != nil {
		return "", err
	}
	timed, cancel := context.WithTimeout(ctx, AnswerTime)
	defer cancel()
	answer, err := r.Requests.Ask(timed, node, model.AgentRequest{Exec: &request})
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
	return node, nil
}
