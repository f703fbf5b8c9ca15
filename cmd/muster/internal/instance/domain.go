package instance

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/hostflag"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// domainFlags are the values of --host.
type domainFlags struct {
	values []string
}

func (d *domainFlags) declare(f *pflag.FlagSet) {
	f.StringArrayVar(&d.values, "host", nil,
		"serve HTTPS for `NAME[/PATH],port=PORT[,KEY=VALUE,…]`, with the keys of muster deploy; may be repeated")
}

func (d *domainFlags) applyTo(hosts *[]model.HostInput) (err error) {
	for _, text := range d.values {
		if *hosts, err = hostflag.Merge(*hosts, text); err != nil {
			return err
		}
	}
	return nil
}

// warnOfUnknownDomains keeps a misspelled --remove-host from passing for a closed domain.
func warnOfUnknownDomains(ctx context.Context, cli *kit.CLI, api *client.Client, in model.UpdateInstanceInput) {
	if len(in.RemoveHosts) == 0 {
		return
	}
	present, err := api.InstanceHosts(ctx, in.ID)
	if err != nil {
		return // the update returns the same error
	}
	for _, name := range in.RemoveHosts {
		if !slices.ContainsFunc(present, func(h model.Host) bool { return hostflag.Same(h.Name+h.Path, name) }) {
			cli.Notify("warning: %s has no domain %s", in.ID, output.Quote(name))
		}
	}
}

// printWithDomains prints an instance by show, and below it a table of its domains.
func printWithDomains(
	cli *kit.CLI, i *client.Instance, domains describe.HostList, show func(*kit.CLI, io.Writer, *client.Instance),
) error {
	return cli.PrintResult(i, func(w io.Writer) {
		show(cli, w, i)
		if len(domains) > 0 {
			_, _ = fmt.Fprintln(w)
			describe.PrintHosts(cli, w, domains)
		}
	})
}

// printAddresses waits for the certificates of an instance's domains, and prints their links.
func printAddresses(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID) {
	for _, h := range await.InstanceHosts(ctx, api, id) {
		if cli.Format == output.AsTable {
			_, _ = fmt.Fprintf(cli.Std.Out, "address: %s\n", describe.HostLink(h))
		}
	}
}

// terminateWithNotes returns a call that terminates an instance, and says what stays and what goes with it.
func terminateWithNotes(cli *kit.CLI) verbCall {
	return func(api *client.Client, ctx context.Context, id model.InstanceID) (*client.Instance, error) {
		domains, _ := api.InstanceHosts(ctx, id) // the termination returns the same error
		i, err := api.TerminateInstance(ctx, id)
		if err != nil {
			return nil, err
		}
		noteKeptVolumes(ctx, cli, api, i)
		for _, h := range domains {
			cli.Notify("its domain %s is removed, with its settings", h.Name+h.Path)
		}
		return i, nil
	}
}
