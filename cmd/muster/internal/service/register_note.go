package service

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
)

// sendRegistration registers a service, and says if --if-missing has found one with other settings.
func sendRegistration(
	ctx context.Context, cli *kit.CLI, api *client.Client, input model.RegisterServiceInput,
) (*client.Service, error) {
	service, outcome, err := api.RegisterServiceWithOutcome(ctx, input)
	if err != nil {
		return nil, err
	}
	if len(outcome.Differences) > 0 {
		consent.PrintDifferences(cli, service.Name, service.ID, outcome.Differences)
		cli.Notify("to apply the requested settings, use --replace instead of --if-missing")
	}
	return service, nil
}

func noteIfUnchecked(cli *kit.CLI, service *client.Service) {
	if len(service.Checks) == 0 {
		cli.Notify("%s has no check, so muster will not notice when it fails", service.Name)
	}
}

// readReplaced returns the services that some registrations may replace, by id. A REGISTRAR gets none. It fails only
// with UNAVAILABLE, so that the command waits for the server once.
func readReplaced(
	ctx context.Context, api *client.Client, all ...spec.Registration,
) (map[model.ServiceID]*client.Service, error) {
	if !slices.ContainsFunc(all, func(one spec.Registration) bool { return one.Input.Replace }) {
		return nil, nil
	}
	filter := &model.ServiceFilter{}
	if len(all) == 1 {
		filter.Name = &all[0].Input.Name
	}
	found := map[model.ServiceID]*client.Service{}
	for service, err := range api.AllServices(ctx, filter) {
		if model.CodeOf(err) == model.Unavailable {
			return nil, err
		}
		if err != nil { // only the notes depend on them
			return nil, nil
		}
		found[service.ID] = service
	}
	return found, keepProject(ctx, api, found, all[0].Input.Project)
}

// keepProject deletes the services that are not in the project of a registration, which may name none.
func keepProject(ctx context.Context, api *client.Client, all map[model.ServiceID]*client.Service, project string) error {
	isOutsideOfMain := func(s *client.Service) bool { return kit.IsOutsideOfMain(s.Project) && s.Address != "" }
	if project == "" && !slices.ContainsFunc(slices.Collect(maps.Values(all)), isOutsideOfMain) {
		return nil
	}
	if project == "" {
		key, err := api.Whoami(ctx)
		if err != nil {
			return err
		}
		if project = model.DefaultProject; key != nil {
			project = cmp.Or(key.Scope.Project, project)
		}
	}
	maps.DeleteFunc(all, func(_ model.ServiceID, s *client.Service) bool {
		return s.Address != "" && s.Project != model.ProjectName(project)
	})
	return nil
}

// noteChanges says which settings a registration has replaced. before is nil for a new service.
func noteChanges(cli *kit.CLI, input model.RegisterServiceInput, before, after *client.Service) {
	if before == nil {
		return
	}
	stored := input
	stored.Checks = after.Checks // the server completes them, for example with the port of a DNS check
	if changed := spec.DifferingSettings(stored, before); len(changed) > 0 {
		cli.Notify("changed the %s of %s (%s)", output.JoinWords(changed, "and"), after.Name, after.ID)
	}
	if input.RegisterWhenStable == nil {
		noteNewProtocol(cli, before, after)
	}
}

// noteNewProtocol warns if new checks have changed the protocol of a default entry, because clients look that up.
func noteNewProtocol(cli *kit.CLI, before, after *client.Service) {
	if len(before.RegisterWhenStable) != 1 || len(after.RegisterWhenStable) != 1 {
		return
	}
	previous, entry := before.RegisterWhenStable[0], after.RegisterWhenStable[0]
	isSameEntry := previous.Cluster == entry.Cluster && previous.Service == entry.Service
	if !isSameEntry || previous.Protocol == entry.Protocol {
		return
	}
	cli.Notify("%s is now published as %s, so lookups of %s no longer find it; to go back: "+
		"muster service update %s --register cluster=%s,protocol=%[3]s",
		after.Name, entry.Protocol, previous.Protocol, after.ID, previous.Cluster)
}

// noteName says how clients find a service, and how many addresses its name has.
func noteName(
	ctx context.Context, cli *kit.CLI, api *client.Client, input model.RegisterServiceInput, service *client.Service,
) {
	wantsNoEntries := input.RegisterWhenStable != nil && len(input.RegisterWhenStable) == 0 // a URL, or --register none
	if names := dnsNames(service); names != "" {
		cli.Notify("%s is published as %s while it is healthy", service.Name, names)
	} else if service.NoEntryBecause != "" && !wantsNoEntries && !isOnlyMonitored(service) {
		cli.Notify("%s is not published: %s", service.Name, service.NoEntryBecause)
	}
	if service.Address == "" {
		return
	}
	if count := len(externalNamesakes(ctx, api, service)); count > 1 {
		cli.Notify("%s now has %d addresses: see muster service list --name %[1]s", service.Name, count)
	}
}

// isOnlyMonitored reports whether a service is a pinged machine or a job, to which no client would connect.
func isOnlyMonitored(service *client.Service) bool {
	suggestsPort := func(check model.Check) bool { return check.Kind != model.PingCheck && check.Kind != model.TTLCheck }
	return service.Port == 0 && len(service.Checks) > 0 && !slices.ContainsFunc(service.Checks, suggestsPort)
}

// externalNamesakes returns the external services with the project and the name of one. A REGISTRAR gets none.
func externalNamesakes(ctx context.Context, api *client.Client, of *client.Service) (found []*client.Service) {
	for service, err := range api.AllServices(ctx, &model.ServiceFilter{Name: &of.Name}) {
		if err != nil { // the registration has succeeded in any case
			return nil
		}
		if service.Address != "" && service.Status != model.ServiceRemoved && service.Project == of.Project {
			found = append(found, service)
		}
	}
	return found
}

// dnsNames returns the domain names of a service's entries, separated by commas.
func dnsNames(service *client.Service) string {
	var names []string
	for _, entry := range service.RegisterWhenStable {
		names = append(names, directory.FeedName(entry.Cluster, cmp.Or(entry.Service, service.Name))+"."+directory.FeedDomain)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}
