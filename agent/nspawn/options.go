package nspawn

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/internal/netd"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/internal/sys/inotifylimit"
	"github.com/muster-cloud/muster/model"
)

// Options configure a Driver. Only StateDir is required.
type Options struct {
	StateDir     string        // absolute path, on a real file system, not on an overlay
	Images       *image.Store  // default: the directory images in StateDir
	CgroupPrefix string        // cgroup of all machines below the agent's, or their systemd slice; default "muster"
	Launcher     Launcher      // how machines are started; default Auto
	ResolvConf   string        // /etc/resolv.conf of machines: ResolvAuto (default), ResolvOff, or a file of the host
	Self         string        // binary with the hidden command `shim`; default: this one
	Processes    int           // limit of processes and threads in a machine; default 4096
	StartTimeout time.Duration // time for a payload to start; default 30 s. A boot has no limit
	AppLogs      applog.Limits // of the output of apps; default 100 MiB an app, 1 GiB in all, 7 days
	HostPaths    []string      // absolute, clean paths that machines may mount, with everything below; default none
	// DropCapabilities are capabilities that no machine gets; default: none.
	DropCapabilities model.CapabilitySet
	Logger           *slog.Logger // default: none

	// Names gives machines the name server 127.0.0.11, in a process that outlives this one. ServeNames has to run.
	// Default: machines ask the host's name servers themselves.
	Names bool

	Reached failpoint.Hook // called after each step of work on a machine, for tests; default: none
	Environ []string       // variables for supervisors, beside PATH and LANG; default: none
}

// Driver runs machines with systemd-nspawn. It has all optional abilities that package driver defines.
type Driver struct {
	opts    Options
	images  *image.Store
	network *network.Network
	net     *netd.Client
	choice  choice
	keys    keys
	slots   chan struct{} // limits concurrent launches
	space   diskSpace
	mounts  mountWatches
	kills   memoryKills
	pool    memoryPool
	secrets sync.Map // by machine, the values for its next launch
	steady  sync.Map // by machine, a *steadyMachine

	defaults          hostDefaults
	unrecovered       recoveryFailures
	hasUserNamespaces atomic.Bool // CheckUserNamespaces has succeeded
	userDataDue       chan string // machines for which awaitsUserData holds

	mu       sync.Mutex             // held while machines, disks or volumes are added or removed
	swept    bool                   // leftovers of crashes were removed
	recorded bool                   // the mounts of an older agent were recorded
	children map[string]*os.Process // supervisors that are child processes, to be reaped
}

// New returns a driver for the machines of a state directory. It starts nothing and writes no files.
func New(opts Options) *Driver {
	opts.StateDir = filepath.Clean(opts.StateDir) // names are derived from it
	if opts.Images == nil {
		opts.Images = image.Open(filepath.Join(opts.StateDir, "images"))
	}
	opts.CgroupPrefix = cmp.Or(opts.CgroupPrefix, "muster")
	opts.Launcher = cmp.Or(opts.Launcher, Auto)
	opts.ResolvConf = cmp.Or(opts.ResolvConf, ResolvAuto)
	opts.Processes = cmp.Or(opts.Processes, 4096)
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	d := &Driver{
		opts:     opts,
		images:   opts.Images,
		network:  network.New(opts.StateDir),
		keys:     keys{held: map[string]*key{}},
		slots:    make(chan struct{}, 2*runtime.NumCPU()),
		defaults: hostDefaults{inotify: inotifylimit.Kernel},
		children: map[string]*os.Process{},

		userDataDue: make(chan string, 64),
	}
	d.net = d.newNetClient()
	if opts.Reached != nil {
		d.network.Made = func(what, machine string) { opts.Reached(failpoint.Step("launch:"+what+"-made"), machine) }
	}
	return d
}

// Images returns the images that Launch can use, sorted: the host's own by name, and those pulled from a server by name
// and digest.
func (d *Driver) Images(context.Context) ([]string, error) {
	own, err := d.images.List()
	if err != nil {
		return nil, err
	}
	pulled, err := d.images.Pulled()
	if err != nil {
		return nil, err
	}
	refs := make([]string, 0, len(own)+len(pulled))
	for _, img := range append(own, pulled...) {
		if img.Name == "" { // its metadata is damaged; a launch by digest still finds it
			continue
		}
		refs = append(refs, model.ImageRef(img.Name, img.Digest))
	}
	slices.Sort(refs)
	return refs, nil
}

// Network returns the network of the driver's machines, for example to check a subnet before it is used.
func (d *Driver) Network() *network.Network { return d.network }
