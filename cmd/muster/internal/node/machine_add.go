package node

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/joinhost"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/model"
)

// MachineCommand returns `muster machine`.
func MachineCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("machine", "Machines that become nodes", machineAddCommand(cli))
}

const machineAddLong = `Install muster on other machines with ssh, and join them to the cluster as nodes. The
login is root's, or that of a user with sudo that asks for no password. The machines need
systemd 252 or later, as in Debian 12.

Without --package, this binary is copied to /usr/local, with its units; the client sends the
package beside it. A machine that has joined this cluster before is upgraded and stays the
same node. If a step fails, the machine is left as it was.

Arguments after -- are options for ssh, whose configuration and known host keys apply.`

const machineAddExamples = `  muster machine add root@10.0.0.2
  muster machine add root@b root@c --label zone=a --package bin/packages
  muster machine add admin@d -p 2222 -i ~/.ssh/cloud -- -o ProxyJump=gate`

type machineFlags struct {
	port                                 int
	identity, name, packages, host, role string
	labels                               map[string]string
	options                              []string // for ssh
}

func machineAddCommand(cli *kit.CLI) *cobra.Command {
	var flags machineFlags
	c := &cobra.Command{
		Use:     "add HOST... [-- SSH-OPTIONS]",
		Short:   "Install muster on machines with ssh, and join them as nodes",
		Long:    machineAddLong,
		Example: machineAddExamples,
		RunE: func(c *cobra.Command, args []string) error {
			hosts := args
			if at := c.ArgsLenAtDash(); at >= 0 {
				hosts, flags.options = args[:at], args[at:]
			}
			if err := flags.check(hosts); err != nil {
				return err
			}
			return addMachines(c.Context(), cli, hosts, flags)
		},
	}
	f := c.Flags()
	f.IntVarP(&flags.port, "port", "p", 0, "`PORT` of ssh on the machines; 0: that of ssh's configuration")
	f.StringVarP(&flags.identity, "identity", "i", "", "`FILE` with the private key for ssh")
	f.StringVar(&flags.name, "name", "", "`NAME` of the new node; if unset, the machine's hostname")
	f.StringVar(&flags.packages, "package", "",
		"`PATH` of the package to install, or of a directory with packages for several kinds of machines")
	f.StringVar(&flags.host, "host", "",
		"`HOST` or HOST:PORT at which the machines reach the server; if unset, it is detected")
	f.StringVar(&flags.role, "role", "", "`ROLE` of the new nodes; if unset, COMPUTE")
	f.StringToStringVar(&flags.labels, "label", nil, "initial labels `KEY=VALUE` of the new nodes, separated by commas")
	return c
}

// check validates the command line.
func (f *machineFlags) check(hosts []string) error {
	if len(hosts) == 0 {
		return exit.UsageError("muster machine add takes at least one machine, such as root@10.0.0.2; see its --help")
	}
	for _, host := range hosts {
		if host == "" || strings.HasPrefix(host, "-") || strings.ContainsAny(host, " \t\n") {
			return exit.UsageError("%s is not a host; write USER@HOST, and options for ssh after --",
				output.Quote(host))
		}
	}
	switch {
	case f.name != "" && len(hosts) > 1:
		return exit.UsageError("--name is for one machine, not for %d; add them one by one, or leave it out",
			len(hosts))
	case strings.ContainsAny(f.name, " \t\n\"'\\"):
		return exit.UsageError("--name %s is not a name of a node; use letters, digits and hyphens",
			output.Quote(f.name))
	case f.port < 0 || f.port > 65535:
		return exit.UsageError("--port %d is not a port; use 1 to 65535", f.port)
	}
	return nil
}

// login returns how to reach a machine. Options of the command line come first, because ssh uses the first of each.
func (f *machineFlags) login(host string, servers []string) remote.Login {
	options := append([]string{}, f.options...)
	if f.port != 0 {
		options = append(options, "-p", fmt.Sprint(f.port))
	}
	if f.identity != "" {
		options = append(options, "-i", f.identity)
	}
	return remote.Login{Host: host, Options: options, Servers: servers}
}

// addMachines adds machines one after the other. A failure does not keep the others from being added.
func addMachines(ctx context.Context, cli *kit.CLI, hosts []string, flags machineFlags) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	servers, err := serverAddresses(ctx, cli, flags.host)
	if err != nil {
		return err
	}
	if _, err := api.ServerInfo(ctx); err != nil {
		return err
	}
	nodes, failed := []*client.Node{}, []string{}
	for _, host := range hosts {
		m := newMachine{CLI: cli, api: api, flags: flags, host: host, servers: servers}
		node, err := m.add(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			nodes = append(nodes, node)
			continue
		}
		m.sayWords(err)
		err = model.Errorf(model.CodeOf(err), "%s: %w", host, err)
		if len(hosts) == 1 {
			return err
		}
		cli.Notify("%s", output.OneLine(err.Error()))
		failed = append(failed, host)
	}
	if err := cli.PrintResult(nodes, func(w io.Writer) { nodeListing(cli).PrintTable(w, nodes...) }); err != nil {
		return err
	}
	if len(failed) > 0 {
		return fmt.Errorf("%d of %s not added; run the command again for %s",
			len(failed), output.FormatCount(len(hosts), "machine"), strings.Join(failed, " "))
	}
	return nil
}

// serverAddresses returns the addresses HOST:PORT at which other machines may reach the server, the most likely first.
func serverAddresses(ctx context.Context, cli *kit.CLI, wish string) ([]string, error) {
	if wish == "" && cli.Endpoint.Local == nil {
		if loopback.IsURL(cli.Endpoint.URL) {
			return nil, model.Errorf(model.Conflict,
				"other machines cannot reach %s; name an address that they reach with --host", cli.Endpoint.URL)
		}
		var err error
		if wish, err = joinhost.Find(ctx, cli, ""); err != nil {
			return nil, err
		}
	}
	if wish != "" {
		join, err := auth.ParseJoin(auth.JoinToken{ID: "t-0"}.Text() + "@" + wish) // only the address is validated
		if err != nil {
			return nil, exit.UsageError("--host: %w", err)
		}
		return []string{join.Address()}, nil
	}
	listening := cli.Endpoint.Local.Addr
	if listening.Addr().Unmap().IsLoopback() {
		return nil, model.Errorf(model.Conflict,
			"other machines cannot join: the server listens on %s, which only this machine reaches. Set "+
				"MUSTER_LISTEN=0.0.0.0:%d in /etc/default/muster-server and run systemctl restart muster-server, or "+
				"start the server with --listen 0.0.0.0:%d", listening, listening.Port(), listening.Port())
	}
	addresses := []netip.Addr{listening.Addr().Unmap()}
	if listening.Addr().IsUnspecified() {
		var err error
		if addresses, err = joinhost.OwnAddresses(); err != nil || len(addresses) == 0 {
			return nil, model.Errorf(model.Conflict,
				"this machine has no address that other machines reach; name one with --host, for example of a router "+
					"that forwards port %d", listening.Port())
		}
	}
	var found []string
	for _, address := range addresses {
		found = append(found, netip.AddrPortFrom(address, listening.Port()).String())
	}
	return found, nil
}
