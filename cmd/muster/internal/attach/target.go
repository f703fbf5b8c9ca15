package attach

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/serviceenv"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/protocol/readahead"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// Target is the instance of a session.
type Target struct {
	API        *client.Client
	Instance   model.InstanceID
	Service    *client.Service // nil: an instance was named
	App        model.AppID     // empty: no app was named
	InheritEnv bool            // commands get the variables of the service
	paths      localpath.Options
}

// FindTarget connects to the server and resolves the name of an app, a service or an instance. replica is 0 for any.
func FindTarget(ctx context.Context, cli *kit.CLI, name string, replica int) (*Target, error) {
	api, err := cli.Connect()
	if err != nil {
		return nil, err
	}
	var path model.AppID
	if strings.Contains(name, "/") {
		path = model.AppID(name)
		ctx = readahead.Fetch(ctx, readahead.Call(api.App, path), readahead.Call(api.AppServices, path))
	}
	id, err := kit.ResolveName(ctx, api, name)
	if err != nil {
		return nil, err
	}
	t := &Target{API: api}
	switch {
	case naming.IsAppID(id):
		t.App = model.AppID(id)
		t.Service, err = t.FindReplica(ctx, cmp.Or(path, t.App), name, replica)
	case replica != 0:
		err = exit.UsageError("--replica is for apps, and %s means %s; remove the flag, or write PROJECT/NAME",
			output.Quote(name), id)
	case naming.IsServiceID(id):
		t.Service, err = api.Service(ctx, model.ServiceID(id))
	default:
		t.Instance = model.InstanceID(id)
		return t, nil
	}
	if err != nil {
		return nil, err
	}
	if t.Service.Address != "" {
		return nil, model.Errorf(model.Conflict,
			"service %s is external, so muster cannot enter it: log in to %s", t.Service.ID, t.Service.Address)
	}
	isContainerName := t.App == "" && name != id && !strings.HasSuffix(name, "/"+t.Service.Name) && name != t.Service.Name
	if isContainerName && t.Service.Replica != nil { // as in Docker, a command gets its variables
		t.App = t.Service.Replica.AppID
	}
	t.Instance = t.Service.InstanceID
	return t, nil
}

// FindReplica returns the best replica of an app with a number, or with any for 0.
func (t *Target) FindReplica(ctx context.Context, app model.AppID, name string, number int) (*client.Service, error) {
	replicas, err := t.API.AppServices(ctx, app)
	if err != nil {
		return nil, err
	}
	replicas = slices.DeleteFunc(replicas, func(s *client.Service) bool {
		return s.Replica == nil || s.Replica.Number == 0 || number != 0 && s.Replica.Number != number
	})
	switch {
	case len(replicas) > 0:
		return slices.MinFunc(replicas, func(a, b *client.Service) int { return rank(a) - rank(b) }), nil
	case number != 0:
		return nil, model.Errorf(model.NotFound, "%s has no replica %d: see muster app show %[1]s", name, number)
	}
	return nil, model.Errorf(model.Conflict,
		"%s has no replica: see muster why %[1]s, or get a new instance with muster run %[1]s -- COMMAND", name)
}

// rank is 0 for a replica that gets requests, and highest for a replica that probably cannot be entered.
func rank(s *client.Service) int {
	healthy := s.Health == model.HealthOK || s.Health == model.HealthWarning
	switch {
	case !healthy && s.ReportedHealth == model.HealthOK: // its node or its instance is away
		return 4
	case s.Status == model.ServiceRemoving, s.Status == model.ServicePending, s.Status == model.ServiceLost:
		return 3
	case s.Status != model.ServiceRunning:
		return 2
	case !healthy || !s.Replica.Serving:
		return 1
	}
	return 0
}

// exec runs a command. In a service, it has the service's user, directory and PATH where the request has none.
func (t *Target) exec(
	ctx context.Context, request model.ExecRequest, streams client.ExecStreams,
) (model.ExecExited, error) {
	if t.InheritEnv {
		return t.API.ExecInService(ctx, t.Service.ID, request, streams)
	}
	if s := t.Service; s != nil {
		dir, lookup := serviceenv.Surroundings(s.ID, s.DeployURL, s.Dir)
		request.Dir = cmp.Or(request.Dir, dir)
		request.User = cmp.Or(request.User, s.User, serviceenv.Nobody)
		if lookup != "" && request.Env["PATH"] == "" {
			request.Env["PATH"] = lookup
		}
	}
	return t.API.Exec(ctx, t.Instance, request, streams)
}

// WatchCopies notes outdated copies of local paths now, and changed ones when the result is called. It returns the
// errors of localpath.Watch.
func (t *Target) WatchCopies(ctx context.Context, cli *kit.CLI) (finish func(), _ error) {
	return localpath.Watch(ctx, cli, t.API, t.Service, t.paths)
}

// describeCommand returns what WatchCopies has to know of a command.
func (t *Target) describeCommand(request model.ExecRequest) localpath.Command {
	c := localpath.Command{Words: request.Command, Dir: request.Dir, Checksums: t.readChecksums}
	if t.Service != nil {
		c.Dir = cmp.Or(c.Dir, t.Service.Dir)
	}
	return c
}

// readChecksums returns the output of the node's sha256sum for some files. A file without a line counts as different.
func (t *Target) readChecksums(ctx context.Context, paths []string) string {
	var out strings.Builder
	request := model.ExecRequest{
		Command: append([]string{model.ExecToolsDir + "/sha256sum"}, paths...),
		User:    "0",
		Tools:   true,
	}
	_, _ = t.API.Exec(ctx, t.Instance, request, client.ExecStreams{Stdout: &out, Stderr: io.Discard})
	return out.String()
}

// NoteMissingVariables is for the id of a replica from muster compose ps -q, whose variables docker exec would pass.
func (t *Target) NoteMissingVariables(ctx context.Context, cli *kit.CLI) {
	if t.Service == nil || t.Service.Replica == nil || len(t.Service.EnvNames) == 0 {
		return
	}
	o, err := t.API.App(ctx, t.Service.Replica.AppID)
	if err != nil {
		return
	}
	if applied, _ := projectdir.Applied(ctx, t.API, o.Project); applied != nil {
		cli.Notify("note: the command lacks the variables of %s; --inherit-env passes them", output.AppPath(o))
	}
}
