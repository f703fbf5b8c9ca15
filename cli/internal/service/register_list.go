package service

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/spec"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// registerList registers the services of a file. A malformed item stops all of them, and a refusal only its own.
func registerList(ctx context.Context, cli *kit.CLI, all []spec.Registration, wait *Wait) error {
	if err := validateList(all); err != nil {
		return err
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	previous, err := readReplaced(ctx, api, all...)
	if err != nil {
		return err
	}
	applied := []*client.Service{}
	var failures []error
	for _, one := range all {
		service, err := api.RegisterService(ctx, one.Input)
		if err == nil {
			applied = append(applied, service)
			printWarnings(ctx, cli, api, service)
			noteChanges(cli, one.Input, previous[service.ID], service)
			noteSettings(cli, one.Input, service)
			continue
		}
		failures = append(failures, err)
		if !isRefusalOfItem(err) {
			break
		}
		cli.Notify("%s", explainItemError(one, err))
	}
	noteUnlisted(ctx, cli, api, all, applied)
	waitErr := awaitAll(ctx, api, applied, wait)
	if err := cli.PrintResult(applied, func(out io.Writer) { printServices(cli, out, applied) }); err != nil {
		return err
	}
	if len(failures) == 0 {
		return waitErr
	}
	return summarizeFailures(failures[len(failures)-1], len(applied), len(all))
}

func summarizeFailures(last error, applied, total int) error {
	if !isRefusalOfItem(last) {
		return last
	}
	advice := "correct the others, and repeat the command with --replace"
	if model.CodeOf(last) == model.AlreadyExists {
		advice = "add --replace to change those that exist"
	}
	return model.Errorf(model.CodeOf(last), "%d of %d services were applied: %s", applied, total, advice)
}

func isRefusalOfItem(err error) bool {
	switch model.CodeOf(err) {
	case model.Invalid, model.Forbidden, model.NotFound, model.AlreadyExists, model.Conflict, model.Limit:
		return true
	}
	return false
}

func validateList(all []spec.Registration) error {
	if len(all) > model.MaxExternalServices {
		return exit.UsageError("--file has %d services; at most %d are allowed", len(all), model.MaxExternalServices)
	}
	seen := map[string]bool{}
	for _, one := range all {
		input, file := one.Input, one.Origin.File
		if input.InstanceID == "" && !input.IsExternal() {
			return exit.UsageError("%w", file.Errorf("", "the service needs a url, an address or an instanceId"))
		}
		if err := input.Validate(); err != nil {
			return model.Errorf(model.Invalid, "%s", explainItemError(one, err))
		}
		identity := identityOf(input.Name, cmp.Or(input.Address, input.NodeID), input.Port)
		if !input.IsExternal() {
			identity = input.Name + " in " + string(input.InstanceID)
		}
		if seen[identity] {
			return exit.UsageError("%w", file.Errorf("", "%s is listed twice; rename one, or give one item both checks", identity))
		}
		seen[identity] = true
	}
	return nil
}

func identityOf(name, address string, port int) string {
	return name + "@" + naming.Endpoint(naming.CanonicalAddress(address), max(port, 0))
}

// explainItemError returns an error with the line of the wrong key, or else that of the item.
func explainItemError(one spec.Registration, err error) error {
	if explained := one.Origin.ExplainError(err); explained != err {
		return explained
	}
	return one.Origin.File.Errorf("", "%w", err)
}

// noteUnlisted names the services that share a name with the file and are not in it, as after a change of an address.
func noteUnlisted(ctx context.Context, cli *kit.CLI, api *client.Client, all []spec.Registration, applied []*client.Service) {
	if len(applied) == 0 {
		return
	}
	names, listed := map[string]bool{}, map[string]bool{}
	for _, one := range all {
		listed[identityOf(one.Input.Name, one.Input.Address, one.Input.Port)] = true
	}
	for _, service := range applied {
		names[service.Name] = true
		listed[identityOf(service.Name, service.Address, service.Port)] = true
	}
	for _, other := range externalsNamed(ctx, api, nil) {
		if identity := identityOf(other.Name, other.Address, other.Port); names[other.Name] && !listed[identity] {
			cli.Notify("%s is not in the file, and stays registered: muster service remove %s", identity, other.ID)
		}
	}
}

// awaitAll waits for services within one timeout, and replaces each by its last known state. wait may be nil.
func awaitAll(ctx context.Context, api *client.Client, services []*client.Service, wait *Wait) error {
	if wait == nil {
		return nil
	}
	const lastLook = 2 * time.Second // for each service after the timeout
	deadline := time.Now().Add(wait.Timeout)
	var failures []error
	for k, service := range services {
		timed, cancel := context.WithTimeout(ctx, max(time.Until(deadline), lastLook))
		latest, err := wait.Run(timed, api, service, func(*client.Service) {})
		cancel()
		services[k] = latest
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}
