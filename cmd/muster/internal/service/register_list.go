package service

import (
	"cmp"
	"context"
	"io"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// maxServicesOfFile is the number of services for which the size limit of a YAML list leaves room.
const maxServicesOfFile = 2000

// listOptions are the flags that apply to a whole file.
type listOptions struct {
	prune, yes bool
	wait       *await.ServiceWait // nil without --wait
}

// registerList registers the services of a file. A malformed item stops all of them, and a refusal only its own.
func registerList(ctx context.Context, cli *kit.CLI, all []spec.Registration, o listOptions) error {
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
	if o.prune && len(all) > 0 && previous == nil {
		return model.Errorf(model.Forbidden, "--prune has to list services, and this key cannot: use an OPERATOR key")
	}
	var moves map[string]*client.Service
	if o.prune {
		moves = findMoves(all, previous)
	}
	applied := []*client.Service{}
	var failures []error
	for _, one := range all {
		service, err := applyItem(ctx, cli, api, one.Input, moves[identityOfInput(one.Input)])
		if err == nil {
			applied = append(applied, service)
			printWarnings(ctx, cli, api, service)
			noteChanges(cli, one.Input, previous[service.ID], service)
			noteIfUnchecked(cli, service)
			continue
		}
		failures = append(failures, err)
		if !isRefusalOfItem(err) {
			break
		}
		cli.Notify("%s", explainItemError(one, err))
	}
	deadline := time.Now().Add(successorTime)
	if o.wait != nil {
		deadline = time.Now().Add(o.wait.Timeout)
	}
	var pruneErr error
	unlisted, unread := findUnlisted(ctx, api, all, applied)
	switch {
	case !o.prune:
		noteUnlisted(cli, unlisted) // a REGISTRAR cannot list services, and gets no note
	case len(failures) > 0:
		cli.Notify("--prune has removed nothing, because not all services were applied")
	case unread != nil:
		pruneErr = unread
	default:
		p := pruner{cli: cli, api: api, yes: o.yes, items: all, listed: applied, deadline: deadline}
		pruneErr = p.prune(ctx, unlisted)
	}
	waitErr := await.Services(ctx, api, applied, o.wait, deadline)
	table := func(w io.Writer) { serviceListing(cli).PrintTable(w, applied...) }
	if err := cli.PrintResult(applied, table); err != nil {
		return err
	}
	if len(failures) == 0 {
		return cmp.Or(pruneErr, waitErr)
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
	if len(all) > maxServicesOfFile {
		return exit.UsageError("--file has %d services; at most %d are allowed", len(all), maxServicesOfFile)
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
		if !strings.EqualFold(input.Project, all[0].Input.Project) {
			return exit.UsageError("%w", file.Errorf("", "it has another project than the first item; use a file for each"))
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
