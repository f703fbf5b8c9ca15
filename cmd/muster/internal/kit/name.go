package kit

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/protocol/readahead"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// ResolveName returns the id for the argument of a command that takes apps, services and instances. A service or an
// instance wins a bare name. PROJECT/NAME is an app, or else a replica. A name that nothing has may be that of a
// container under Docker. NOT_FOUND: nothing has the name; CONFLICT: several objects have it.
func ResolveName(ctx context.Context, api *client.Client, given string) (string, error) {
	if naming.IsServiceID(given) || naming.IsInstanceID(given) {
		return given, nil
	}
	inProject := strings.Contains(given, "/")
	mayBeExternal := strings.Contains(given, "@")
	if !inProject {
		id, hasExternal, err := findServiceOrInstance(ctx, api, given)
		if id != "" || err != nil {
			return id, err
		}
		mayBeExternal = mayBeExternal || hasExternal
	}
	o, err := api.App(ctx, model.AppID(given))
	if err == nil {
		return string(o.ID), nil
	}
	if code := model.CodeOf(err); code != model.NotFound && code != model.Invalid && code != model.Forbidden {
		return "", err // the other codes also come from a server without apps, and for a key that sees none
	}
	if inProject {
		if id, _, err := askServerFor(ctx, api, given); id != "" || err != nil {
			return id, err
		}
	}
	meaning := lookUpName(ctx, api, given)
	if meaning.ContainerID != nil && !inProject {
		return *meaning.ContainerID, nil
	}
	if !mayBeExternal {
		return "", unknownName(given, meaning)
	}
	s, err := api.Service(ctx, model.ServiceID(given))
	switch {
	case err == nil && s.Address != "":
		return string(s.ID), nil
	case model.CodeOf(err) == model.Conflict:
		return "", err
	}
	return "", unknownName(given, meaning)
}

// findServiceOrInstance returns the id of the service or instance with a name, or "". It only notes external
// services, which count last.
func findServiceOrInstance(
	ctx context.Context, api *client.Client, given string,
) (id string, hasExternal bool, err error) {
	if err := model.CheckID("id", given); err != nil {
		return "", hasExternal, err
	}
	var choice naming.Choice
	isInOtherProjects := false // only the server knows which of those a bare name means for this key
	for s, err := range api.AllServices(ctx, &model.ServiceFilter{Name: &given}) {
		if err != nil {
			return "", hasExternal, err
		}
		if s.Address != "" {
			hasExternal = true
			continue
		}
		if s.Status == model.ServiceRemoved { // an expired lease
			continue
		}
		if s.Replica == nil && IsOutsideOfMain(s.Project) {
			isInOtherProjects = true
			continue
		}
		if s.RegisteredByNode { // a node must not attract the commands for an app
			if o, err := api.App(ctx, model.AppID(given)); err == nil {
				return string(o.ID), hasExternal, nil
			}
		}
		candidate := naming.Service(s.ID, s.Status, s.InstanceID, s.OwnsInstance)
		candidate.Replica = s.Replica != nil
		if !choice.Add(candidate) {
			break
		}
	}
	for i, err := range api.AllInstances(ctx, liveInstancesNamed(given)) {
		if err != nil {
			return "", hasExternal, err
		}
		if IsOutsideOfMain(i.Project) {
			isInOtherProjects = true
			continue
		}
		if !choice.Add(naming.Instance(i.ID, i.Status, model.NodeID(output.NodeOf(i)))) {
			break
		}
	}
	if id, err := choice.ID(given); id != given {
		return id, hasExternal, err
	}
	if !isInOtherProjects {
		return "", hasExternal, nil
	}
	id, isExternal, err := askServerFor(ctx, api, given)
	if isExternal {
		id = ""
	}
	return id, hasExternal, err
}

// askServerFor returns the id of the service or else the instance that the server finds by a name, or "".
func askServerFor(ctx context.Context, api *client.Client, given string) (id string, isExternal bool, err error) {
	s, err := api.Service(ctx, model.ServiceID(given))
	if err == nil && s.Address == "" {
		return string(s.ID), false, nil
	}
	if err != nil && model.CodeOf(err) != model.NotFound {
		return "", false, err
	}
	i, err := api.Instance(ctx, model.InstanceID(given))
	switch {
	case err == nil:
		return string(i.ID), false, nil
	case model.CodeOf(err) != model.NotFound:
		return "", false, err
	case s != nil:
		return string(s.ID), true, nil
	}
	return "", false, nil
}

func liveInstancesNamed(name string) *model.InstanceFilter {
	statuses := slices.DeleteFunc(model.InstanceStatuses(),
		func(s model.InstanceStatus) bool { return s == model.Terminated })
	return &model.InstanceFilter{Name: &name, Status: statuses}
}

// ReadsOfName returns what ResolveName asks about an app of a project, with and without that project.
func ReadsOfName(api *client.Client, project, name string) []readahead.Read {
	return []readahead.Read{
		readahead.Call(api.App, model.AppID(project+"/"+model.AppNameOf(name))),
		readahead.List(api.AllServices, &model.ServiceFilter{Name: &name}),
		readahead.List(api.AllInstances, liveInstancesNamed(name)),
		readahead.Call(api.App, model.AppID(name)),
		readahead.Call(api.LookUpName, name),
	}
}

// unknownName returns NOT_FOUND, with the apps that have the name in other projects.
func unknownName(given string, meaning *model.NameMeaning) error {
	next := cmp.Or(askWhichApp(meaning), "see muster app list, muster service list and muster instance list")
	return model.Errorf(model.NotFound, "there is no app, service or instance %s: %s", output.Quote(given), next)
}

// SuggestApps returns a question that lists the apps with a name in all projects, or else those whose container
// has that name under Docker. It returns "" if there are none.
func SuggestApps(ctx context.Context, api *client.Client, given string) string {
	return askWhichApp(lookUpName(ctx, api, given))
}

func askWhichApp(meaning *model.NameMeaning) string {
	if len(meaning.SimilarApps) == 0 {
		return ""
	}
	return "did you mean " + output.JoinWords(meaning.SimilarApps, "or") + "?"
}

// lookUpName asks the server about a name without its project. After an error, the name means nothing.
func lookUpName(ctx context.Context, api *client.Client, given string) *model.NameMeaning {
	meaning, err := api.LookUpName(ctx, given[strings.LastIndexByte(given, '/')+1:])
	if err != nil {
		return &model.NameMeaning{}
	}
	return meaning
}
