package session

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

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

// target is the instance of a session.
type target struct {
	api        *client.Client
	instance   model.InstanceID
	service    *client.Service // nil: an instance was named
	app        model.AppID     // empty: no app was named
	inheritEnv bool            // commands get the variables of the service
	paths      localpath.Options
}

func declareReplica(f *pflag.FlagSet, number *int) {
	f.IntVar(number, "replica", 0, "`NUMBER` of the app's replica; if unset, the first healthy one")
}

// findTarget connects to the server and resolves the name of an app, a service or an instance. replica is 0 for any.
func findTarget(ctx context.Context, cli *kit.CLI, name string, replica int) (*target, error) {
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
	t := &target{api: api}
	switch {
	case naming.IsAppID(id):
		t.app = model.AppID(id)
		t.service, err = t.findReplica(ctx, cmp.Or(path, t.app), name, replica)
	case replica != 0:
		err = exit.UsageError("--replica is for apps, and %s means %s; remove the flag, or write PROJECT/NAME",
			output.Quote(name), id)
	case naming.IsServiceID(id):
		t.service, err = api.Service(ctx, model.ServiceID(id))
	default:
		t.instance = model.InstanceID(id)
		return t, nil
	}
	if err != nil {
		return nil, err
	}
	if t.service.Address != "" {
		return nil, model.Errorf(model.Conflict,
			"service %s is external, so muster cannot enter it: log in to %s", t.service.ID, t.service.Address)
	}
	isContainerName := t.app == "" && name != id && !strings.HasSuffix(name, "/"+t.service.Name) && name != t.service.Name
	if isContainerName && t.service.Replica != nil { // as in Docker, a command gets its variables
		t.app = t.service.Replica.AppID
	}
	t.instance = t.service.InstanceID
	return t, nil
}

// findReplica returns the best replica of an app with a number, or with any for 0.
func (t *target) findReplica(ctx context.Context, app model.AppID, name string, number int) (*client.Service, error) {
	replicas, err := t.api.AppServices(ctx, app)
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
func (t *target) exec(
	ctx context.Context, request model.ExecRequest, streams client.ExecStreams,
) (model.ExecExited, error) {
	if t.inheritEnv {
		return t.api.ExecInService(ctx, t.service.ID, request, streams)
	}
	if s := t.service; s != nil {
		dir, lookup := serviceenv.Surroundings(s.ID, s.DeployURL, s.Dir)
		request.Dir = cmp.Or(request.Dir, dir)
		request.User = cmp.Or(request.User, s.User, serviceenv.Nobody)
		if lookup != "" && request.Env["PATH"] == "" {
			request.Env["PATH"] = lookup
		}
	}
	return t.api.Exec(ctx, t.instance, request, streams)
}

// watchCopies notes outdated copies of local paths now, and changed ones when the result is called. It returns the
// errors of localpath.Watch.
func (t *target) watchCopies(ctx context.Context, cli *kit.CLI) (finish func(), _ error) {
	return localpath.Watch(ctx, cli, t.api, t.service, t.paths)
}

// describeCommand returns what watchCopies has to know of a command.
func (t *target) describeCommand(request model.ExecRequest) localpath.Command {
	c := localpath.Command{Words: request.Command, Dir: request.Dir, Checksums: t.readChecksums}
	if t.service != nil {
		c.Dir = cmp.Or(c.Dir, t.service.Dir)
	}
	return c
}

// readChecksums returns the output of the node's sha256sum for some files. A file without a line counts as different.
func (t *target) readChecksums(ctx context.Context, paths []string) string {
	var out strings.Builder
	request := model.ExecRequest{
		Command: append([]string{model.ExecToolsDir + "/sha256sum"}, paths...),
		User:    "0",
		Tools:   true,
	}
	_, _ = t.api.Exec(ctx, t.instance, request, client.ExecStreams{Stdout: &out, Stderr: io.Discard})
	return out.String()
}

// noteMissingVariables is for the id of a replica from muster compose ps -q, whose variables docker exec would pass.
func (t *target) noteMissingVariables(ctx context.Context, cli *kit.CLI) {
	if t.service == nil || t.service.Replica == nil || len(t.service.EnvNames) == 0 {
		return
	}
	o, err := t.api.App(ctx, t.service.Replica.AppID)
	if err != nil {
		return
	}
	if applied, _ := projectdir.Applied(ctx, t.api, o.Project); applied != nil {
		cli.Notify("note: the command lacks the variables of %s; --inherit-env passes them", output.AppPath(o))
	}
}
