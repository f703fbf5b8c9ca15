package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/doctor"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/local"
	"github.com/muster-cloud/muster/cmd/muster/internal/nodeimage"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/server"
)

const doctorLong = `Check whether an agent can work on this machine and run instances. Each check prints one
line with its result and, if it is not OK, what to do. FAIL means that an agent cannot
work; WARN needs attention. Use the same flags as for the agent. On a machine that
joined, the server and the node name are known. Where muster dev has its data in ./.muster,
that cluster is checked, unless an installed agent runs or has joined.

As root, it starts a throwaway instance with limits and removes it again, without
disturbing an agent. Without root, it says what it could not check. The exit code is
8 if a check is FAIL, otherwise 0.

With --verify-feed, the server instead compares the discovery feed with the entries that
this cluster should have in it. The exit code is 8 if they differ. --repair corrects the
feed. Both need the role ADMIN.

With --remove-leftovers, it stops instances that still run although their files were
deleted, for example with a checkout, and removes their network. It changes nothing else.`

// doctorFlags are the agent settings that affect the checks, and the instance network, which is a server setting.
type doctorFlags struct {
	agentFlags
	network   netip.Prefix
	leftovers bool // remove them instead of checking
	stopped   bool // the agent belongs to a `muster dev` that does not run
}

// DoctorCommand returns `muster doctor`.
func DoctorCommand(cli *kit.CLI) *cobra.Command {
	d, feed := doctorFlags{network: server.Defaults().InstanceNetwork}, feedCheck{}
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check whether an agent can work on this machine",
		Long:  doctorLong,
		Args:  kit.ExactArgs(0, "no arguments"),
		Example: "  sudo muster doctor\n" +
			"  sudo muster doctor --server http://10.0.0.1:9000 --listen 10.0.0.2:8080\n" +
			"  muster doctor --verify-feed --repair",
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case feed.verify:
				return verifyFeed(c.Context(), cli, feed.repair)
			case feed.repair:
				return exit.UsageError("--repair works only with --verify-feed; add --verify-feed")
			case d.leftovers:
				return removeLeftovers(c.Context(), cli)
			}
			return runDoctor(cli, c, d)
		},
	}
	feed.declare(c.Flags())
	c.Flags().BoolVar(&d.leftovers, "remove-leftovers", false,
		"stop instances whose files were deleted, and remove their network")
	kit.DeclareSettings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(&d.id, "id", "", "`NAME` of this node; if unset, the name it joined with, else the hostname")
		f.StringVar(&d.listen, "listen", agent.DefaultListen, "`ADDRESS` on which the agent will listen")
		f.StringVar(&d.stateDir, "state-dir", nodeimage.DefaultStateDir, "`DIRECTORY` for instances and images")
		launcherFlags(f, &d.agentFlags)
		f.Var(&flagvalue.Network{Prefix: &d.network}, "instance-network",
			"`NETWORK` of the instances, as set on the server")
	})
	return c
}

func runDoctor(cli *kit.CLI, command *cobra.Command, d doctorFlags) (err error) {
	ctx := command.Context()
	if !command.Flags().Changed("state-dir") {
		preferDevCluster(cli, &d)
	}
	if d.stateDir, err = filepath.Abs(d.stateDir); err != nil {
		return exit.UsageError("--state-dir cannot be found: %w", err)
	}
	if network := devNetwork(d.stateDir); network.IsValid() && !command.Flags().Changed("instance-network") {
		d.network = network
	}
	c, err := doctorClient(cli, command, &d)
	if err != nil {
		return err
	}
	if d.id == "" {
		if d.id, err = os.Hostname(); err != nil {
			return fmt.Errorf("read the hostname: %w; give the node's name with --id", err)
		}
	}
	if !command.Flags().Changed("listen") {
		d.listen = agent.ListenAddress(d.stateDir, d.listen)
	}
	machines := nspawn.Options{
		StateDir:     d.stateDir,
		CgroupPrefix: d.cgroupPrefix,
		Launcher:     nspawn.Launcher(d.launcher),
		ResolvConf:   d.resolvConf,
	}
	facts, err := doctor.Gather(ctx, doctor.Options{
		Machines: machines,
		AtWork:   agent.AtWork(d.stateDir), Listen: d.listen, Node: d.id, Network: d.network, Client: c,
		Stopped: d.stopped,
	})
	if err != nil {
		return err
	}
	findings := withTrial(ctx, doctor.Examine(facts, buildversion.Current()), facts, machines)
	findings = append(findings, examineHostSoftware(os.DirFS("/"), nspawn.New(machines).Network().Bridge())...)
	findings = append(findings, examineGo(runtime.Version())...)
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := cli.PrintResult(findings, func(w io.Writer) { printFindings(cli, w, findings) }); err != nil {
		return err
	}
	if doctor.Failed(findings) {
		return exit.Status(exit.Degraded)
	}
	return nil
}

// preferDevCluster selects the agent of `muster dev` in the working directory, if there is one. An installed agent
// takes precedence while it runs. If neither runs, it also does when it has joined or --server is given.
func preferDevCluster(cli *kit.CLI, d *doctorFlags) {
	dir, err := filepath.Abs(defaultDevDir)
	if _, missing := os.Stat(dir); err != nil || missing != nil || agent.AtWork(d.stateDir) {
		return
	}
	agentDir, serverDir := filepath.Join(dir, "agent"), filepath.Join(dir, "server")
	if agent.AtWork(agentDir) {
		d.stateDir = agentDir
		return
	}
	if _, err := credentials.Open(d.stateDir); !errors.Is(err, fs.ErrNotExist) || cli.ServerGiven {
		return
	}
	switch _, err := os.Stat(serverDir); {
	case err == nil: // without root, muster dev runs a server and no agent
		serves := func(s local.Server) bool { return s.KeyFile == server.AdminKeyFile(serverDir) }
		d.stateDir, d.stopped = agentDir, !slices.ContainsFunc(cli.LocalServers(), serves)
	case errors.Is(err, fs.ErrPermission): // the cluster is root's, and may be running
		d.stateDir = agentDir
	}
}

// doctorClient returns a client of the agent's server, or nil if no server is known or it is stopped. If the machine
// has joined, it also completes the flags from the saved credentials.
func doctorClient(cli *kit.CLI, command *cobra.Command, d *doctorFlags) (*client.Client, error) {
	server, _ := cli.Std.LookupEnv(kit.VariableOf("server"))
	named := cli.ServerGiven || server != ""
	// it fails if the machine has not joined, or without root
	if joined, err := credentials.Open(d.stateDir); err == nil {
		d.credentials, d.id = joined, cmp.Or(d.id, string(joined.NodeID()))
		if !command.Flags().Changed("listen") {
			l := &locator{servers: cli.LocalServers, credentials: joined}
			if _, err := l.connect(d.listen); err != nil {
				return nil, err
			}
			d.listen = l.place(command.Context(), l.serverHere())
		}
		if !named && !d.stopped {
			return clientOf(joined, joined.Server())
		}
	}
	if !named && d.stopped { // another cluster's server may have its port by now
		return nil, nil
	}
	t, err := cli.ResolveEndpoint()
	if err != nil || !t.Named && t.Local == nil {
		return nil, err
	}
	return cli.Connect()
}

func printFindings(cli *kit.CLI, w io.Writer, findings []doctor.Finding) {
	color := cli.Painter()
	for _, f := range findings {
		// Not shortened, because the remedy is at the end. Its command has to work when it is pasted.
		text := strings.ReplaceAll(output.OneLine(f.Text), ": muster ", ": "+cli.Std.Program+" ")
		_, _ = fmt.Fprintf(w, "%s%*s  %-15s  %s\n", color(string(f.Level)), 4-len(f.Level), "", f.Check, text)
	}
}
