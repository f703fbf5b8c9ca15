package daemon

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/artifact"
	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/nodeimage"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/net/mesh"
	"github.com/muster-cloud/muster/internal/protocol/agentport"
	"github.com/muster-cloud/muster/internal/text/units"
	"github.com/muster-cloud/muster/model"
)

const agentLong = `Run the agent of this machine. The agent registers the machine as a node, runs the
instances that the server assigns to it, and sends heartbeats. It needs root. Instances
continue to run when the agent stops, and the next agent takes them over. On a node
without images, the agent builds the default image, minimal, if it finds a static busybox.

A new machine joins with a token: run muster token create with an ADMIN key, then muster
agent --join TOKEN@HOST on the new machine. The agent saves its credentials in
--state-dir, so later starts need only muster agent.

When the node forwards port 8080 to an app or a service, the agent moves from there to port
7380 and stays there. With --listen or --advertise-port, it keeps its port.`

type agentFlags struct {
	id, listen, advertise, stateDir, cgroupPrefix string
	role, launcher, resolvConf                    string
	listenGiven                                   bool // by flag; otherwise the agent chooses the address
	advertisePort, cpus, memory                   int
	labels                                        map[string]string
	images                                        archive.Limits
	imageKeep, grace, offlineAfter                time.Duration
	appLogs                                       applog.Limits
	artifactLimit, artifactKeep                   int64 // bytes
	nodeRoutes, masquerade                        bool
	tunnelPort                                    uint16
	publishAt                                     string   // default address of node ports; empty: all addresses
	hostPaths                                     []string // paths on this machine that instances may mount
	ingress                                       ingressFlags
	join                                          string
	dropped                                       model.CapabilitySet
	// receives a value when the server to join does not answer
	waiting     chan<- struct{}
	credentials *credentials.Credentials // nil: the node has not joined
	locator     *locator                 // nil: the addresses of server and node are fixed
	// --server differs from the server that the node joined
	otherServer bool
}

// AgentCommand returns `muster agent`.
func AgentCommand(cli *kit.CLI) *cobra.Command {
	var logs kit.LogFlags
	var flags agentFlags
	c := &cobra.Command{
		Use: "agent", Short: "Run the agent of this machine", Long: agentLong, Args: kit.ExactArgs(0, "no arguments"),
		Annotations: kit.UsesOnly("server", "key-file", "ca"),
		RunE: func(c *cobra.Command, _ []string) error {
			flags.listenGiven = c.Flags().Changed("listen")
			log, err := logs.NewLogger(cli.Std.Err)
			if err != nil {
				return err
			}
			if flags.stateDir, err = filepath.Abs(flags.stateDir); err != nil {
				return exit.UsageError("--state-dir cannot be found: %w", err)
			}
			if err := flags.examine(c.Context(), log); err != nil {
				return err
			}
			var api *client.Client
			err = whileWaiting(c.Context(), log, func(waiting chan<- struct{}) (err error) {
				flags.waiting = waiting
				api, err = agentClient(cli, c, &flags, log)
				return err
			})
			if err != nil {
				return err
			}
			buildFirstImage(c.Context(), flags.stateDir, log)
			err = portInUse(flags.run(c.Context(), api, log), flags.address(), "--listen")
			return endUnitIfRemoved(cli, flags.explain(err))
		},
	}
	kit.DeclareSettings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(&flags.id, "id", "", "`NAME` of this node; if unset, the name it joined with, else the hostname")
		f.StringVar(&flags.join, "join", "",
			"`TOKEN@HOST[:PORT]` of the server to join; has no effect once this machine has joined with it")
		addressFlags(f, &flags)
		f.StringVar(&flags.stateDir, "state-dir", nodeimage.DefaultStateDir, "`DIRECTORY` for instances and images")
		f.StringVar(&flags.role, "role", string(model.Compute),
			"`ROLE` of this node: COMPUTE runs instances, SERVICE and STORAGE do not")
		nodeFlags(f, &flags)
		nodeimage.DeclareLimitFlags(f, &flags.images)
		logs.Declare(f, slog.LevelInfo)
	})
	kit.AddVariable(c.Flags().Lookup("advertise-addr"), "AGENT_ADVERTISE_ADDR")
	return c
}

// buildFirstImage gives a node without images the default image. The agent also works without it, so a failure is only
// logged.
func buildFirstImage(ctx context.Context, stateDir string, log *slog.Logger) {
	wasBuilt, err := nodeimage.BuildFirstImage(ctx, stateDir)
	switch {
	case err != nil:
		log.Info("this node has no image yet, and the default image minimal cannot be built", "err", err)
	case wasBuilt:
		log.Info("built the default image", "image", model.DefaultImage)
	}
}

// addressFlags declares the addresses on which the agent listens and with which it registers.
func addressFlags(f *pflag.FlagSet, flags *agentFlags) {
	f.StringVar(&flags.listen, "listen", agent.DefaultListen,
		"`ADDRESS` to receive notifications from the server on; a node that joined uses its own address by default")
	f.StringVar(&flags.advertise, "advertise-addr", "",
		"IP `ADDRESS` at which the server reaches this node; if unset, that of --listen")
	f.IntVar(&flags.advertisePort, "advertise-port", 0,
		"`PORT` at which the server reaches this node; 0: that of --listen")
}

// nodeFlags declares the agent settings that `agent` and `dev` share.
func nodeFlags(f *pflag.FlagSet, flags *agentFlags) {
	f.IntVar(&flags.cpus, "cpus", 0, "CPUs for instances; 0: all of this machine")
	flagvalue.SizeVar(f, &flags.memory, "memory", units.MiB,
		"memory for instances, such as 8G; a number alone means MiB; 0: 90 % of this machine's")
	f.StringToStringVar(&flags.labels, "label", nil, "labels `KEY=VALUE` of this node, separated by commas")
	launcherFlags(f, flags)
	flags.ingress.declare(f)
	f.Var(capabilitiesValue{&flags.dropped}, "drop-capability",
		"Linux capability that no instance started from now on gets, a `NAME` such as SYS_ADMIN; may be repeated")
	f.StringSliceVar(&flags.hostPaths, "allow-host-path", nil,
		"`PATH` on this machine that instances may use as a bind mount, subdirectories included; may be repeated")
	f.DurationVar(&flags.offlineAfter, "start-offline-after", 30*time.Second,
		"time without a server, after a boot, until the node starts what it ran; 0: never")
	f.DurationVar(&flags.grace, "stop-grace", 10*time.Second,
		"time that a stopping instance or service gets before it is killed, unless the service sets its own")
	f.BoolVar(&flags.nodeRoutes, "node-routes", true,
		"connect instances with those of other nodes, by routes or tunnels; false: you manage these routes")
	f.Uint16Var(&flags.tunnelPort, "tunnel-port", mesh.DefaultPort, "UDP `PORT` of the tunnel to other nodes")
	f.BoolVar(&flags.masquerade, "masquerade", true,
		"send traffic that leaves the cluster from this machine's address (NAT); false: from the instance's own")
	flags.artifactLimit, flags.artifactKeep = artifact.DefaultLimit, artifact.DefaultKeep
	flagvalue.SizeVar(f, &flags.artifactLimit, "artifact-limit", units.Byte,
		"maximum size of a service's download")
	flagvalue.SizeVar(f, &flags.artifactKeep, "artifact-keep", units.Byte,
		"size of the cache of service files; cached services start without downloading; 0: no cache")
	f.DurationVar(&flags.imageKeep, "image-keep", 24*time.Hour, "time that an unused image stays in this node's cache")
	flags.appLogs = flags.appLogs.WithDefaults()
	flagvalue.SizeVar(f, &flags.appLogs.App, "app-log-size", units.Byte, "disk space for one app's log on this node")
	flagvalue.SizeVar(f, &flags.appLogs.Total, "app-log-total", units.Byte,
		"disk space for the logs of all apps on this node; the largest log loses its oldest lines first")
	f.DurationVar(&flags.appLogs.Keep, "app-log-keep", flags.appLogs.Keep, "time that this node keeps an app's lines")
}

// launcherFlags declares the settings for starting instances.
func launcherFlags(f *pflag.FlagSet, flags *agentFlags) {
	f.StringVar(&flags.launcher, "launcher", string(nspawn.Auto),
		"`LAUNCHER` of instances: systemd (as units), direct (by the agent) or auto (systemd if it runs this machine)")
	f.StringVar(&flags.cgroupPrefix, "cgroup-prefix", "muster",
		"`NAME` of the cgroup or systemd slice that contains the cgroups of all instances")
	f.StringVar(&flags.resolvConf, "resolv-conf", nspawn.ResolvAuto,
		"`FILE` for /etc/resolv.conf in instances; auto: apps, then this machine's name servers; off: the image's")
}

// address returns the address on which the agent listens, or last tried to.
func (f *agentFlags) address() string {
	address := f.listen
	if f.locator != nil {
		address = f.locator.last
	}
	if f.keepsPort() {
		return address
	}
	return agent.ListenAddress(f.stateDir, address)
}

// keepsPort reports whether the operator has chosen the agent's port. The agent then never gives it to a workload.
func (f *agentFlags) keepsPort() bool {
	return f.listenGiven || f.advertisePort != 0
}

// portInUse adds the flag for another address if err says that the agent's port is in use.
func portInUse(err error, address, flag string) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return model.Errorf(model.Conflict,
			"the agent cannot listen on %s: the port is in use; stop what uses it, or choose another with %s",
			address, flag)
	}
	return err
}

// examine checks the settings and this machine before the agent contacts a server.
func (f *agentFlags) examine(ctx context.Context, log *slog.Logger) (err error) {
	if f.cpus < 0 || f.memory < 0 {
		return exit.UsageError("--cpus and --memory cannot be negative; leave them out for what this machine has")
	}
	if _, known := flagvalue.MatchWord(f.role, model.NodeRoles()); f.role != "" && !known {
		return exit.UsageError("--role %s is not a role; use %s",
			output.Quote(f.role), output.JoinWords(flagvalue.LowerWords(model.NodeRoles()), "or"))
	}
	if l := f.appLogs; min(l.App, l.Total) < applog.MinSize || l.Keep < time.Minute {
		return exit.UsageError("--app-log-size and --app-log-total must be at least 1M, and --app-log-keep at least 1m")
	}
	if f.hostPaths, err = cleanHostPaths(f.hostPaths); err != nil {
		return err
	}
	if err := f.ingress.parse(); err != nil {
		return err
	}
	return f.machines(log).Check(ctx)
}

// run runs the agent until ctx ends. Call examine first.
func (f *agentFlags) run(ctx context.Context, api *client.Client, log *slog.Logger) error {
	// The users in instances read what the agent unpacks and mounts. Its private files have their own modes.
	syscall.Umask(0o022)
	machines := f.machines(log)
	publisher := network.NewPublisher(machines.Network(), network.PublisherOptions{Logger: log})
	defer func() { _ = publisher.Close() }()
	router := f.router(machines, publisher, log)
	defer router.Close()
	return asUnit(ctx, log, func(ctx context.Context, ready func(net.Addr)) error {
		o := agent.Options{
			Driver: machines, Registry: api, Credentials: f.credentials, Router: router,
			Images: f.puller(api, log), StateDir: f.stateDir, ID: model.NodeID(f.id),
			Listen: f.listen, Advertise: f.advertise, AdvertisePort: f.advertisePort, CPUs: f.cpus, MemoryMB: f.memory,
			Role: model.NodeRole(strings.ToUpper(f.role)), Labels: f.labels, Version: buildversion.Current(),
			Ready: ready, Logger: log, StartOfflineAfter: f.offlineAfter,
			OtherServer: f.otherServer, Grace: f.grace, Reached: failpoint.FromEnvironment(),
			Deploy:  deploy.Options{Fetch: f.artifacts(log), Ports: f.reservePorts(nodePorts{publisher, f.publishAt})},
			Ingress: f.ingress.options(f.publishAt),
		}
		if f.locator != nil {
			o.Locate = f.locator.locate
		}
		if !f.keepsPort() {
			o.AlternatePort = agentport.Alternate
		}
		one, err := agent.New(o)
		if err != nil {
			return err
		}
		return one.Run(ctx)
	})
}

// artifacts returns the downloader and cache for the files of services.
func (f *agentFlags) artifacts(log *slog.Logger) *artifact.Fetcher {
	keep := f.artifactKeep
	if keep <= 0 {
		keep = -1
	}
	return artifact.New(artifact.Options{
		Dir: filepath.Join(f.stateDir, "artifacts"), Keep: keep, Limit: f.artifactLimit, HostPaths: f.hostPaths,
		Logger: log,
	})
}

// cleanHostPaths validates the paths of --allow-host-path.
func cleanHostPaths(list []string) ([]string, error) {
	var paths []string
	for _, p := range list {
		p = path.Clean(p)
		if err := model.CheckPath("--allow-host-path", p); err != nil {
			return nil, exit.UsageError("%w", err)
		}
		paths = append(paths, p)
	}
	return paths, nil
}
