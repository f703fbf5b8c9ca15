package inspect

import (
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/naming"
	"github.com/muster-cloud/muster/model"
)

// serviceInstanceOrApp does the same as serviceOrInstance for a command that takes apps too.
func serviceInstanceOrApp(ctx context.Context, api *client.Client, given string) (string, error) {
	id, err := serviceOrInstance(ctx, api, given)
	missing := model.CodeOf(err) == model.NotFound
	if id == given && err == nil || err != nil && !missing && !strings.Contains(given, "/") {
		return id, err
	}
	o, noApp := api.App(ctx, model.AppID(given))
	switch {
	case noApp != nil: // also for a server without apps
		return id, err
	case err == nil:
		return "", model.Errorf(model.Conflict, "%s is the name of %s and of the app %s: use an id",
			output.Quote(given), id, o.ID)
	}
	return string(o.ID), nil
}

// serviceOrInstance resolves the argument of a command that takes both kinds to an id. NOT_FOUND: nothing has the name;
// CONFLICT: several objects have it.
func serviceOrInstance(ctx context.Context, api *client.Client, given string) (string, error) {
	if err := model.CheckID("id", given); err != nil || naming.IsServiceID(given) || naming.IsInstanceID(given) {
		return given, err
	}
	var choice naming.Choice
	for s, err := range api.AllServices(ctx, &model.ServiceFilter{Name: &given}) {
		if err != nil {
			return "", err
		}
		if !choice.Add(naming.Service(s.ID, s.Status, s.InstanceID, s.OwnsInstance)) {
			break
		}
	}
	statuses := slices.DeleteFunc(model.InstanceStatuses(),
		func(s model.InstanceStatus) bool { return s == model.Terminated })
	for i, err := range api.AllInstances(ctx, &model.InstanceFilter{Name: &given, Status: statuses}) {
		if err != nil {
			return "", err
		}
		if !choice.Add(naming.Instance(i.ID, i.Status, model.NodeID(output.NodeOf(i)))) {
			break
		}
	}
	if id, err := choice.ID(given); id != given {
		return id, err
	}
	return "", model.Errorf(model.NotFound,
		"there is no service or instance %s: see muster service list and muster instance list", output.Quote(given))
}

// logID resolves the argument of a logs command for an INSTANCE, a SERVICE or both. A log is read by id, so that it
// continues with the same object after a lost connection.
func logID(ctx context.Context, api *client.Client, kinds, given string) (string, error) {
	switch {
	case kinds == "SERVICE" && !naming.IsServiceID(given):
		s, err := api.Service(ctx, model.ServiceID(given))
		if err != nil {
			return "", err
		}
		return string(s.ID), nil
	case kinds == "INSTANCE" && !naming.IsServiceID(given) && !naming.IsInstanceID(given):
		i, err := api.Instance(ctx, model.InstanceID(given))
		if err != nil {
			return "", err
		}
		return string(i.ID), nil
	case kinds == "APP":
		o, err := api.App(ctx, model.AppID(given))
		if err != nil {
			return "", err
		}
		return string(o.ID), nil
	}
	return serviceInstanceOrApp(ctx, api, given)
}
