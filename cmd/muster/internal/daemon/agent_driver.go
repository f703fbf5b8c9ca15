package daemon

import (
	"context"
	"log/slog"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/launchcheck"
	"github.com/muster-cloud/muster/cmd/muster/internal/nodeimage"
)

// machines returns the driver for instances.
func (f *agentFlags) machines(log *slog.Logger) *launchcheck.Driver {
	return launchcheck.NewDriver(f.driverOptions(log))
}

func (f *agentFlags) driverOptions(log *slog.Logger) nspawn.Options {
	return nspawn.Options{
		StateDir: f.stateDir, CgroupPrefix: f.cgroupPrefix,
		Launcher: nspawn.Launcher(f.launcher), ResolvConf: f.resolvConf, Logger: log,
		DropCapabilities: f.dropped, AppLogs: f.appLogs, Names: true,
		HostPaths: f.hostPaths, Reached: failpoint.FromEnvironment(), Environ: failpoint.Environ(),
	}
}

// router returns the router between instances of this node and of others.
func (f *agentFlags) router(machines *launchcheck.Driver, p *network.Publisher, log *slog.Logger) *network.Router {
	return network.NewRouter(machines.Network(), network.RouterOptions{
		NoRoutes:     !f.nodeRoutes,
		NoMasquerade: !f.masquerade,
		Publisher:    p,
		Keeper:       machines,
		Logger:       log,
		Paths: &network.PathOptions{
			Dir: filepath.Join(f.stateDir, "tunnel"), Port: f.tunnelPort, StartTunnel: machines.StartTunnel,
		},
	})
}

// puller returns the downloader for images from the server.
func (f *agentFlags) puller(api *client.Client, log *slog.Logger) *image.Puller {
	return image.NewPuller(image.PullerOptions{
		Store:  nodeimage.OpenStore(f.stateDir),
		From:   api,
		Limits: f.images,
		Keep:   f.imageKeep,
		Logger: log,
	})
}

// check returns what this machine lacks to run instances, with the remedy; nil if nothing.
func (f *agentFlags) check(ctx context.Context) error {
	return f.machines(slog.New(slog.DiscardHandler)).Check(ctx)
}

// Shim is the hidden command that the agent starts as the supervisor of each instance. It returns the exit status.
func Shim(args []string) int { return nspawn.Shim(args, failpoint.FromEnvironment()) }
