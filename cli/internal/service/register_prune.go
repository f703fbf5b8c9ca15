package service

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/spec"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// successorTime is how long --prune waits for new services to be published, unless --wait allows another time. It
// covers the first run of a check with the default timeout.
const successorTime = 10 * time.Second

// findUnlisted returns the external services that share a name with an applied item of a file, and that the file lacks.
// A changed address or port leaves such a service behind. Services with other names may come from other files.
func findUnlisted(
	ctx context.Context, api *client.Client, all []spec.Registration, applied []*client.Service,
) (unlisted []*client.Service, err error) {
	if len(applied) == 0 {
		return nil, nil
	}
	names, listed := map[string]bool{}, map[string]bool{}
	for _, one := range all {
		listed[identityOf(one.Input.Name, one.Input.Address, one.Input.Port)] = true
	}
	for _, service := range applied {
		names[service.Name] = true
		listed[identityOfService(service)] = true
	}
	for other, err := range api.AllServices(ctx, &model.ServiceFilter{}) {
		if err != nil {
			return nil, err
		}
		if other.Address != "" && names[other.Name] && !listed[identityOfService(other)] {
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
	listed   []*client.Service // the services of the file, each replaced by its last known state
	deadline time.Time         // of the wait for their entries
}

// prune removes services, except leases. CONFLICT: it had to keep some, and has said why.
func (p pruner) prune(ctx context.Context, unlisted []*client.Service) error {
	kept := 0
	for _, service := range slices.DeleteFunc(unlisted, isLease) {
		whyKept, err := p.removeService(ctx, service)
		if err != nil {
			return err
		}
		if whyKept == "" {
			p.cli.Notify("removed %s (%s), which is not in the file", identityOfService(service), service.ID)
			continue
		}
		kept++
		p.cli.Notify("kept %s (%s), because %s", identityOfService(service), service.ID, whyKept)
	}
	if kept > 0 {
		return model.Errorf(model.Conflict, "the file was applied, but --prune has kept %d of the services that it "+
			"lacks: repeat the command when their successors are published, or use muster service remove", kept)
	}
	return nil
}

// removeService removes one service, or returns why it has to stay.
func (p pruner) removeService(ctx context.Context, service *client.Service) (whyKept string, err error) {
	if len(service.RegisterWhenStable) > 0 {
		hasSuccessor, err := p.awaitSuccessor(ctx, service.Name)
		if err != nil {
			return "", err
		}
		if !hasSuccessor {
			return "no " + service.Name + " of the file is in the discovery feed", nil
		}
	}
	guard := useGuard{cli: p.cli, api: p.api}
	if err := guard.confirm(ctx, p.yes, service.ID); model.CodeOf(err) == model.Conflict {
		return "you did not confirm its removal", nil
	} else if err != nil {
		return "", err
	}
	if _, err := p.api.RemoveService(ctx, service.ID); err != nil && model.CodeOf(err) != model.NotFound {
		return "", err
	}
	return "", nil
}

// awaitSuccessor reports whether a listed service with a name is healthy and has entries by the deadline.
func (p pruner) awaitSuccessor(ctx context.Context, name string) (bool, error) {
	for {
		mayGetEntries := false
		for k, service := range p.listed {
			if service.Name != name || len(service.RegisterWhenStable) == 0 {
				continue
			}
			latest, err := p.api.Service(ctx, service.ID)
			if err != nil {
				return false, err
			}
			p.listed[k] = latest
			if isInFeed(latest) && latest.Health == model.HealthOK {
				return true, nil
			}
			mayGetEntries = true
		}
		if !mayGetEntries || time.Now().After(p.deadline) {
			return false, nil
		}
		if !delay.Sleep(ctx, externalPollPause) {
			return false, ctx.Err()
		}
	}
}
