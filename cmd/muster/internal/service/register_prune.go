package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// successorTime is how long --prune waits for new services to be published, unless --wait allows another time. It
// covers the first run of a check with the default timeout.
const successorTime = 10 * time.Second

// findUnlisted returns the external services that share project and name with an item of a file, and that the file lacks.
// A changed address or port leaves such a service behind. Services with other names may come from other files.
func findUnlisted(
	ctx context.Context, api *client.Client, all []spec.Registration, applied []*client.Service,
) (unlisted []*client.Service, err error) {
	if len(applied) == 0 {
		return nil, nil
	}
	names, listed := map[string]bool{}, map[string]bool{}
	for _, one := range all {
		listed[identityOfInput(one.Input)] = true
	}
	for _, service := range applied {
		names[service.Name] = true
		listed[identityOfService(service)] = true
	}
	for other, err := range api.AllServices(ctx, &model.ServiceFilter{}) {
		if err != nil {
			return nil, err
		}
		isRegistered := other.Address != "" && other.Status != model.ServiceRemoved
		if isRegistered && other.Project == applied[0].Project && names[other.Name] && !listed[identityOfService(other)] {
			unlisted = append(unlisted, other)
		}
	}
	return unlisted, nil
}

func identityOfService(s *client.Service) string { return identityOf(s.Name, s.Address, s.Port) }

// isLease reports whether a service removes itself when it fails. Such a service was probably registered by its own
// program.
func isLease(s *client.Service) bool { return s.RemoveAfter > 0 }

// noteUnlisted names the services that a file has left behind.
func noteUnlisted(cli *kit.CLI, unlisted []*client.Service) {
	for _, service := range unlisted {
		remedy := "remove it with --replace --prune"
		if isLease(service) {
			remedy = "muster service remove " + string(service.ID)
		}
		cli.Notify("%s is not in the file, and stays registered: %s", identityOfService(service), remedy)
	}
}

// pruner removes the services that a file has left behind.
type pruner struct {
	cli      *kit.CLI
	api      *client.Client
	yes      bool
	items    []spec.Registration
	listed   []*client.Service // the services of the items, each replaced by its last known state
	deadline time.Time         // of the wait until they work
}

// prune removes services, except leases. CONFLICT: it had to keep some, and has said why, or another command has
// changed the services of the file.
func (p pruner) prune(ctx context.Context, unlisted []*client.Service) error {
	byName := map[string][]*client.Service{}
	for _, service := range slices.DeleteFunc(unlisted, isLease) {
		byName[service.Name] = append(byName[service.Name], service)
	}
	kept := 0
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		keptOfName, err := p.pruneName(ctx, name, byName[name])
		if err != nil {
			return err
		}
		kept += keptOfName
	}
	if kept > 0 {
		return model.Errorf(model.Conflict, "the file was applied, but --prune has kept %d of the services that it "+
			"lacks: correct the cause and repeat the command, or use muster service remove", kept)
	}
	return nil
}

// pruneName removes the unlisted services of one name, and returns how many have to stay.
//
// If two commands apply different versions of a file at the same time, each would remove the other's services. So a
// command first checks that the services of its file are unchanged. Both commands can pass this check before either
// removes anything, so each command checks again after its removals. If a listed service has been moved or removed by
// then, the command registers its items again. Otherwise the name could be left without any service.
func (p pruner) pruneName(ctx context.Context, name string, unlisted []*client.Service) (kept int, err error) {
	whyUnready := ""
	if slices.ContainsFunc(unlisted, p.needsWorkingItems) {
		whyUnready, err = p.awaitItems(ctx, name)
	} else {
		err = p.readItems(ctx, name)
	}
	if err != nil {
		return 0, err
	}
	for _, service := range unlisted {
		whyKept := p.findObstacle(service, whyUnready)
		if whyKept == "" {
			if whyKept, err = p.removeService(ctx, service); err != nil {
				return 0, err
			}
		}
		if whyKept != "" {
			kept++
			p.cli.Notify("kept %s (%s), because %s", identityOfService(service), service.ID, whyKept)
			continue
		}
		p.cli.Notify("removed %s (%s), which is not in the file", identityOfService(service), service.ID)
		if service.Maintenance != nil {
			p.cli.Notify("%s was in maintenance; no other service has taken that over", service.ID)
		}
	}
	err = p.readItems(ctx, name)
	if model.CodeOf(err) == model.Conflict {
		return kept, errors.Join(err, p.registerAgain(ctx, name))
	}
	return kept, err
}

func (p pruner) registerAgain(ctx context.Context, name string) error {
	for _, item := range p.items {
		if item.Input.Name != name {
			continue
		}
		item.Input.RequestID = "" // with the same id, the server would only repeat its first answer
		if _, err := p.api.RegisterService(ctx, item.Input); err != nil {
			return err
		}
	}
	return nil
}

// needsWorkingItems reports whether a service may go only when all items of its name work. Its removal must neither
// take away a backend that the file has not replaced, nor end an alert while the outage may last. A file does not say
// which item replaces which service, so all of them count. A service with a lost lookup stays in any case.
func (p pruner) needsWorkingItems(service *client.Service) bool {
	isPublishedOrFailing := len(service.RegisterWhenStable) > 0 || isFailing(service)
	return isPublishedOrFailing && p.findLostLookup(service) == ""
}

// findObstacle returns why a service has to stay, or "". whyUnready is the result of awaitItems for its name.
func (p pruner) findObstacle(service *client.Service, whyUnready string) string {
	if lookup := p.findLostLookup(service); lookup != "" {
		return fmt.Sprintf("no %s of the file publishes %s; if that is intended, run muster service remove %s",
			service.Name, lookup, service.ID)
	}
	if p.needsWorkingItems(service) {
		return whyUnready
	}
	return ""
}

// findLostLookup returns a lookup that finds a service in the feed now, and would find none of its listed namesakes.
// It returns "" if there is none.
func (p pruner) findLostLookup(old *client.Service) string {
	if !describe.IsInFeed(old) {
		return ""
	}
	for _, lookup := range lookupsOf(old) {
		answers := func(s *client.Service) bool {
			return s.Name == old.Name && s.Maintenance == nil && slices.Contains(lookupsOf(s), lookup)
		}
		if !slices.ContainsFunc(p.listed, answers) {
			return lookup
		}
	}
	return ""
}

// lookupsOf describes each entry of a service by what clients look up: its name, cluster and protocol.
func lookupsOf(s *client.Service) (lookups []string) {
	for _, entry := range s.RegisterWhenStable {
		name := cmp.Or(entry.Service, s.Name)
		lookups = append(lookups, fmt.Sprintf("%s as %s in the cluster %s", name, entry.Protocol, entry.Cluster))
	}
	return lookups
}

// removeService removes one service, or returns why it has to stay.
func (p pruner) removeService(ctx context.Context, service *client.Service) (whyKept string, err error) {
	guard := useGuard{cli: p.cli, api: p.api}
	if err := guard.confirm(ctx, p.yes, service.ID); model.CodeOf(err) == model.Conflict {
		return "its removal needs a confirmation, or --yes", nil
	} else if err != nil {
		return "", err
	}
	if _, err := p.api.RemoveService(ctx, service.ID); err != nil && model.CodeOf(err) != model.NotFound {
		return "", err
	}
	return "", nil
}

// awaitItems waits until all listed services with a name work at the same time. At the deadline, it returns what is
// wrong with one of them.
func (p pruner) awaitItems(ctx context.Context, name string) (whyUnready string, err error) {
	for {
		if err := p.readItems(ctx, name); err != nil {
			return "", err
		}
		if whyUnready = p.describeUnreadyItem(name); whyUnready == "" {
			whyUnready = p.describeUnreachableFeed(ctx, name)
		}
		if whyUnready == "" || time.Now().After(p.deadline) {
			return whyUnready, nil
		}
		if !delay.Sleep(ctx, await.ServicePollPause) {
			return "", ctx.Err()
		}
	}
}

// readItems reads the listed services with a name again. CONFLICT: one of them has been moved or removed.
func (p pruner) readItems(ctx context.Context, name string) error {
	for k, service := range p.listed {
		if service.Name != name {
			continue
		}
		latest, err := p.api.Service(ctx, service.ID)
		if err != nil && model.CodeOf(err) != model.NotFound {
			return err
		}
		isGone := err != nil || latest.Status == model.ServiceRemoved
		if isGone || identityOfService(latest) != identityOfService(service) {
			return model.Errorf(model.Conflict, "another command has just moved or removed %s (%s), so --prune has "+
				"stopped: apply the newest version of the file again", identityOfService(service), service.ID)
		}
		p.listed[k] = latest
	}
	return nil
}

// describeUnreadyItem describes the first listed service with a name that does not work yet, or returns "".
func (p pruner) describeUnreadyItem(name string) string {
	for _, service := range p.listed {
		switch {
		case service.Name != name:
		case service.Maintenance != nil: // an operator has taken it out on purpose
		case service.Health != model.HealthOK:
			return fmt.Sprintf("%s is %s", identityOfService(service), service.Health)
		case len(service.UnconfirmedChecks) > 0:
			return fmt.Sprintf("%s is HEALTHY only by earlier runs: %s",
				identityOfService(service), await.DescribeUnconfirmed(service))
		case len(service.RegisterWhenStable) > 0 && !describe.IsInFeed(service):
			return identityOfService(service) + " is not in the discovery feed yet"
		}
	}
	return ""
}

// describeUnreachableFeed returns a reason if the listed services with a name have entries that the server cannot send
// to NATS now. Otherwise it returns "".
func (p pruner) describeUnreachableFeed(ctx context.Context, name string) string {
	if !slices.ContainsFunc(p.listed, func(s *client.Service) bool { return s.Name == name && describe.IsInFeed(s) }) {
		return ""
	}
	found, err := p.api.Registrations(ctx, model.RegistrationFilter{Service: name}, false)
	if err != nil || found.Complete { // the key may lack the right to read the feed
		return ""
	}
	return "the server cannot reach NATS, so readers of the feed may not know the services of the file yet"
}
