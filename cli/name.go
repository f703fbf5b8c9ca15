package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/naming"
	"github.com/muster-cloud/muster/model"
)

func isService(id string) bool { return naming.IsServiceID(id) }

func isApp(id string) bool { return naming.IsAppID(id) }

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
			quote(given), id, o.ID)
	}
	return string(o.ID), nil
}

// serviceOrInstance resolves the argument of a command that takes both kinds to an id. NOT_FOUND: nothing has the name;
// CONFLICT: several objects have it.
func serviceOrInstance(ctx context.Context, api *client.Client, given string) (string, error) {
	if err := model.CheckID("id", given); err != nil || isService(given) || naming.IsInstanceID(given) {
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
		if !choice.Add(naming.Instance(i.ID, i.Status, model.NodeID(nodeOf(i)))) {
			break
		}
	}
	if id, err := choice.ID(given); id != given {
		return id, err
	}
	return "", model.Errorf(model.NotFound,
		"there is no service or instance %s: see muster service list and muster instance list", quote(given))
}

// logID resolves the argument of a logs command for an INSTANCE, a SERVICE or both. A log is read by id, so that it
// continues with the same object after a lost connection.
func logID(ctx context.Context, api *client.Client, kinds, given string) (string, error) {
	switch {
	case kinds == "SERVICE" && !isService(given):
		s, err := api.Service(ctx, model.ServiceID(given))
		if err != nil {
			return "", err
		}
		return string(s.ID), nil
	case kinds == "INSTANCE" && !isService(given) && !naming.IsInstanceID(given):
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

// suggestedNames collects the names of the objects whose ids completion suggests.
type suggestedNames struct {
	order []string
	ids   map[string][]string
}

func (s *suggestedNames) add(name, id string) {
	if s.ids == nil {
		s.ids = map[string][]string{}
	}
	if name != id {
		s.order, s.ids[name] = append(s.order, name), append(s.ids[name], id)
	}
}

// after appends the unique names to the suggested ids.
func (s *suggestedNames) after(ids []cobra.Completion) []cobra.Completion {
	for _, name := range s.order {
		if len(s.ids[name]) == 1 {
			ids = append(ids, cobra.CompletionWithDesc(oneLine(name), s.ids[name][0]))
		}
	}
	return ids
}

// mergeSuggestions appends suggestions. They replace earlier ones of the same word, as the name of a service replaces
// that of its instance.
func mergeSuggestions(earlier, more []cobra.Completion) []cobra.Completion {
	words := map[string]bool{}
	for _, c := range more {
		word, _, _ := strings.Cut(c, "\t")
		words[word] = true
	}
	return append(slices.DeleteFunc(earlier, func(c cobra.Completion) bool {
		word, _, _ := strings.Cut(c, "\t")
		return words[word]
	}), more...)
}
