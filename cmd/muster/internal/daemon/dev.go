package daemon

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/launchcheck"
	"github.com/muster-cloud/muster/cmd/muster/internal/local"
	"github.com/muster-cloud/muster/cmd/muster/internal/nodeimage"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

const devLong = `Run a server and an agent in one process, to try muster on this machine. All data is in
one directory. Where containers cannot run, as without root, there is no agent and no
instance can be launched; everything else works. With --launch, a node named simulated
then stands in until the command ends. Its instances run no program.

A new cluster gets a network for its instances and node ports that other clusters on this
machine do not use, unless --instance-network and --publish-from are set. If another
cluster's server has port 9000, this one takes the next free ports, unless --listen is set.

Ctrl-C stops both. Instances continue to run and the next muster dev manages them again,
unless --ephemeral is set.`

const defaultDevDir = ".muster"

type devFlags struct {
	dir       string
	server    server.Options
	agent     agentFlags
	launch    bool
	deploy    bool
	up        string
	ephemeral bool

	deployFile FileDeployer
	given      func(flag string) bool // whether the user has set a flag or its variable
}

// DevCommand returns `muster dev`.
func DevCommand(cli *kit.CLI, deployFile FileDeployer) *cobra.Command {
	var logs kit.LogFlags
	d := devFlags{server: server.Defaults(), deployFile: deployFile}
	c := &cobra.Command{
		Use:         "dev",
		Short:       "Run a server and an agent on this machine, to try muster",
		Long:        devLong,
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.UsesOnly("ca", "no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			log, err := logs.NewLogger(cli.Std.Err)
			if err != nil {
				return err
			}
			d.agent.listenGiven = c.Flags().Changed("agent-listen")
			d.given = c.Flags().Changed
			return runDev(c.Context(), cli, d, log)
		},
	}
	kit.DeclareSettings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(&d.dir, "data-dir", defaultDevDir, "`DIRECTORY` for all data")
		f.StringVar(&d.server.Listen, "listen", d.server.Listen, "`ADDRESS` of the server; port 0: any free port")
		f.StringVar(&d.agent.listen, "agent-listen", agent.DefaultListen,
			"`ADDRESS` of the agent; port 0: any free port")
		f.StringVar(&d.agent.id, "id", "", "`NAME` of this node; if unset, the name it joined with, else the hostname")
		f.Var((*flagvalue.Address)(&d.agent.publishAt), "publish-address",
			"IPv4 `ADDRESS` at which other machines reach node ports of a new cluster; 127.0.0.1: at none; "+
				"if unset, at all")
		f.BoolVar(&d.launch, "launch", false, "launch an instance named hello, unless it runs already")
		f.BoolVar(&d.deploy, "deploy", false, "deploy an app named web with two replicas, unless it exists")
		f.StringVar(&d.up, "up", "", "deploy this Compose `FILE`, as muster up does")
		f.BoolVar(&d.ephemeral, "ephemeral", false, "terminate all instances on exit")
		serverFlags(f, &d.server)
		nodeFlags(f, &d.agent)
		logs.Declare(f, slog.LevelWarn)
	})
	recoveryFlags(c.Flags(), &d.server)
	kit.AddVariable(c.Flags().Lookup("ephemeral"), "EPHEMERAL")
	return c
}

// checkLayout refuses to create an empty cluster inside the data directory of a server, such as a restored one.
func (d *devFlags) checkLayout() error {
	_, outer := os.Stat(filepath.Join(d.dir, "muster.db"))
	if _, inner := os.Stat(d.server.DataDir); outer != nil || inner == nil {
		return nil
	}
	return exit.UsageError("%s is the data directory of a server, and muster dev keeps its server's data in %s: "+
		"restore the backup or move the files there, or run muster server --data-dir %s",
		d.dir, d.server.DataDir, d.dir)
}

// runDev runs the server and the agent until ctx ends.
func runDev(ctx context.Context, cli *kit.CLI, d devFlags, log *slog.Logger) (err error) {
	dir, err := filepath.Abs(d.dir)
	if err != nil {
		return exit.UsageError("--data-dir %s cannot be found: %w", output.Quote(d.dir), err)
	}
	d.dir, d.server.DataDir, d.agent.stateDir = dir, filepath.Join(dir, "server"), filepath.Join(dir, "agent")
	d.server.Logger = log
	if err := d.checkLayout(); err != nil {
		return err
	}
	if err := d.chooseSettings(cli.LocalServers()); err != nil {
		return err
	}
	d.avoidPortsOf(cli.LocalServers())
	s, err := openServer(ctx, cli, d.server)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	defer announceServer(cli, s, d.server, log)()
	t := &quickstart{CLI: cli, flags: d, url: s.URL(), cursor: make(chan string, 1)}
	if t.server, err = describeLocalServer(s, d.server); err != nil {
		return err
	}
	t.prepare(ctx)
	return t.run(ctx, s, log)
}

// reachable returns the address at which this machine reaches a listener.
func reachable(addr net.Addr) string {
	at, err := netip.ParseAddrPort(addr.String())
	if err == nil && at.Addr().IsUnspecified() {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), at.Port()).String()
	}
	return addr.String()
}

// quickstart runs `muster dev` and prints its progress and next steps.
type quickstart struct {
	*kit.CLI
	flags     devFlags
	api       *client.Client // with the ADMIN key, set once the server is ready
	devServer *kit.Endpoint
	url       string
	server    local.Server
	agentErr  error       // why no agent runs; nil: one runs
	imageErr  error       // why the image minimal could not be built
	cursor    chan string // receives the cursor from before the agent's start

	simulated *launchcheck.Obstacle // why the node is simulated; nil: it is not
}

// run starts the server and the agent and prints their state. When ctx ends or one of them fails, it stops them in
// reverse order.
func (t *quickstart) run(ctx context.Context, s *server.Server, log *slog.Logger) error {
	group, failed := errgroup.WithContext(ctx)
	serving, stopServer := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServer()
	working, stopAgent := context.WithCancel(context.WithoutCancel(ctx))
	defer stopAgent()
	agentDone := make(chan struct{})
	end := "it failed"
	group.Go(func() error { return serveWithSmallHeap(serving, s) })
	if err := t.openClient(failed, s); err != nil {
		stopServer()
		return cmp.Or(group.Wait(), err)
	}
	defer func() { _ = t.api.Close() }()
	if err := t.chooseNode(failed); err != nil {
		stopServer()
		return cmp.Or(group.Wait(), err)
	}
	group.Go(func() error {
		defer close(agentDone)
		return t.runAgent(working, log)
	})
	group.Go(func() (err error) {
		defer stopServer()
		defer func() { stopAgent(); <-agentDone }()
		t.report(failed)
		<-failed.Done()
		switch {
		case ctx.Err() == nil:
		case t.simulated != nil:
			stopAgent()
			<-agentDone
			end, err = t.endSimulation(context.WithoutCancel(ctx))
		default:
			end, err = t.endInstances(context.WithoutCancel(ctx))
		}
		return err
	})
	err := group.Wait()
	t.print("stopped: %s", end)
	return err
}

// runAgent runs the agent, if this machine can run one. First it sends the current cursor, so that awaitNode cannot
// miss the registration.
func (t *quickstart) runAgent(ctx context.Context, log *slog.Logger) error {
	if t.agentErr != nil {
		return nil
	}
	info, err := t.api.ServerInfo(ctx)
	if err != nil {
		return err
	}
	t.cursor <- info.Cursor
	if t.simulated != nil {
		return t.runSimulatedNode(ctx, log)
	}
	if err := t.flags.agent.examine(ctx, log); err != nil {
		return err
	}
	api, err := t.enrol(ctx, log)
	if err != nil {
		return err
	}
	t.flags.agent.ingress.adaptToDev(t.flags.ephemeral)
	return portInUse(t.flags.agent.run(ctx, api, log), t.flags.agent.address(), "--agent-listen")
}

// openClient waits until the server is ready and opens a client with the ADMIN key, if the server requires one.
func (t *quickstart) openClient(ctx context.Context, s *server.Server) error {
	select {
	case <-s.Serving():
	case <-ctx.Done():
		return ctx.Err()
	}
	at, err := netip.ParseAddrPort(strings.TrimPrefix(strings.TrimPrefix(t.url, "https://"), "http://"))
	if err != nil {
		return err
	}
	t.devServer = &kit.Endpoint{
		URL: t.url, Local: &kit.LocalServer{Server: local.Server{CAFile: s.CAFile()}, ReachAt: at},
	}
	if !t.flags.server.Keyless {
		path := server.AdminKeyFile(t.flags.server.DataDir)
		if err := t.devServer.UseAdminKey(path); err != nil {
			return err
		}
		if t.devServer.Key == "" {
			return exit.UsageError(
				"%s contains no key: write an ADMIN key to it, or start once with --new-admin-key to create another "+
					"one",
				path)
		}
	}
	if err := t.FindTrust(t.devServer, nil); err != nil {
		return err
	}
	o := t.devServer.ClientOptions(0)
	o.UserAgent = "muster-dev/" + buildversion.Current()
	t.api, err = client.New(o)
	return err
}

// enrol returns the agent's client. The node joins the server first, if it has not yet.
func (t *quickstart) enrol(ctx context.Context, log *slog.Logger) (*client.Client, error) {
	f := &t.flags.agent
	if t.flags.server.Keyless {
		return t.api, nil
	}
	if err := f.enrol(ctx, log); err != nil {
		return nil, err
	}
	if f.credentials == nil || isOfAnother(f.credentials, t.server) {
		if err := f.joinWithNewToken(ctx, t.devServer, log); err != nil {
			return nil, err
		}
	}
	f.locator = &locator{
		servers:     func() []local.Server { return []local.Server{t.server} },
		credentials: f.credentials,
		log:         log,
	}
	if f.listenGiven {
		f.locator.listen = f.listen
	}
	return f.locator.connect(f.listen)
}

// prepare checks whether an agent can run here and builds the image minimal.
func (t *quickstart) prepare(ctx context.Context) {
	if t.agentErr = t.checkMachine(ctx); t.agentErr != nil {
		return
	}
	_, err := nodeimage.OpenStore(t.flags.agent.stateDir).BuildMinimal(ctx, "")
	if err == nil || model.CodeOf(err) == model.AlreadyExists {
		return
	}
	t.imageErr = err
	if t.flags.launch && !t.hadAgent() {
		t.agentErr = &launchcheck.Obstacle{Cause: "no image can be built", Remedy: output.OneLine(err.Error())}
	}
}

// checkMachine returns why no agent can work here. A cluster that had one gets no trial: a passing fault must not leave
// its instances unmanaged.
func (t *quickstart) checkMachine(ctx context.Context) error {
	lack := t.flags.agent.check(ctx)
	if model.CodeOf(lack) == model.Invalid {
		return lack
	}
	if lack == nil && (!t.flags.launch || t.hadAgent()) {
		return launchcheck.Inspect()
	}
	if err := launchcheck.CheckSystemd(ctx); err != nil {
		return err
	}
	err := launchcheck.Try(ctx, t.flags.agent.driverOptions(nil))
	if obstacle, found := errors.AsType[*launchcheck.Obstacle](err); found {
		return obstacle
	}
	if lack != nil {
		return &launchcheck.Obstacle{Cause: lack.Error(), Remedy: "repair that, and check it with muster doctor"}
	}
	return nil
}

func (t *quickstart) hadAgent() bool {
	_, err := credentials.Open(t.flags.agent.stateDir)
	return err == nil
}
