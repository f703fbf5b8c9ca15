package driver

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/model"
)

// State is the state of a machine or process.
type State string

// The states of a machine.
const (
	// Preparing: it is being launched, or its launch was interrupted.
	Preparing State = "PREPARING"
	// Running: its payload runs, within limits that were read back from the kernel.
	Running State = "RUNNING"
	// Exited: its payload ended or could not start. Its files still exist.
	Exited State = "EXITED"
)

// Errors to compare with errors.Is.
var (
	ErrNotFound = errors.New("no such container")
	ErrExists   = errors.New("the container already exists")
	ErrNoImage  = errors.New("no such image")
	ErrInUse    = errors.New("it is in use by an instance")
)

// Spec describes a machine to launch. The driver stores it with the machine.
type Spec struct {
	Machine     string            `json:"machine"`               // unique on the host, 1 to 63 of [a-z0-9-]: k3f9-i-1-2
	Disk        string            `json:"disk"`                  // later generations take it over; such as k3f9-i-1
	Instance    string            `json:"instance"`              // its ID in the registry, such as i-1
	Generation  int64             `json:"generation"`            // increases with each start of the instance
	Epoch       string            `json:"epoch"`                 // history of the registry that assigned it
	Hostname    string            `json:"hostname"`              // in the machine; underscores become hyphens
	Image       string            `json:"image"`                 // name of the image
	ImageDigest string            `json:"imageDigest,omitempty"` // of the server's image; empty: the host's own
	Command     []string          `json:"command"`               // empty: that of the image, else an idle process
	Env         map[string]string `json:"env"`                   // of the payload
	CPUPercent  int               `json:"cpuPercent"`            // limit in percent of one core
	MemoryMB    int               `json:"memoryMb"`              // limit in MiB, without swap
	Addr        string            `json:"addr"`                  // such as 10.213.0.2/24; empty: only loopback
	Gateway     string            `json:"gateway"`               // the node's address in that network
	// Volumes are volumes and host directories to mount. Only drivers with the ability Volumes support them.
	Volumes []model.VolumeMount `json:"volumes,omitempty"`
	// DiskLimitMB limits what is written to its disk, in MiB; 0: no limit. Only drivers with the ability Disks support
	// it.
	DiskLimitMB int `json:"diskLimitMb,omitempty"`
	// Entrypoint replaces that of an OCI image; see model.ImageConfig.Run.
	Entrypoint []string `json:"entrypoint,omitempty"`
	// Idle keeps the entrypoint of an OCI image from running, unless it boots a system.
	Idle bool `json:"idle,omitempty"`
	// Capabilities lists the capabilities to add.
	Capabilities []string `json:"capabilities,omitempty"`
	// Lease is how long an exclusive app's replica may run without a renewal; 0: no limit. It needs the ability Leases.
	Lease time.Duration `json:"lease,omitempty"`
	// Runtime has the settings of containers. They apply to all processes of the machine.
	Runtime model.Runtime `json:"runtime,omitzero"`
	// Project is the project that short names mean, in lower case; empty: unknown.
	Project string `json:"project,omitempty"`
	// App is the name of a replica's app without the project; empty: it is no replica.
	App string `json:"app,omitempty"`
	// Root is the volume that is its root file system, in place of a disk on the image; nil: none. It is not among
	// Volumes. Only drivers with the ability Roots support it.
	Root *model.InstanceRoot `json:"root,omitempty"`
	// FirstBoot applies if the machine gets a new disk. It may be nil. The user data is passed like a secret.
	FirstBoot *model.FirstBoot `json:"firstBoot,omitempty"`
	// Rescue keeps the command and the init of the image from running.
	Rescue bool `json:"rescue,omitempty"`
	// Nesting lets a booted system with a user namespace run containers of its own.
	Nesting bool `json:"nesting,omitempty"`
	// Ephemeral reports that its command must run at most once.
	Ephemeral bool `json:"ephemeral,omitempty"`
	// Lifetime is the time from the launch until the machine is stopped, also without an agent; 0: no limit. It is killed
	// after the StopGrace of its Runtime, or else after LifetimeGrace.
	Lifetime      time.Duration `json:"lifetime,omitempty"`
	LifetimeGrace time.Duration `json:"lifetimeGrace,omitempty"`
	// Record is that of the assignment.
	Record string `json:"record,omitempty"`
}

// Status describes a machine and its state.
type Status struct {
	Spec     Spec      `json:"spec"`
	State    State     `json:"state"`
	PID      int       `json:"pid"`      // of its init process, on the host; only while it runs
	ExitCode *int      `json:"exitCode"` // of the payload; nil when unknown or killed by a signal
	Reason   string    `json:"reason"`   // why it ended or could not start: "exited with status 7", "out of memory", …
	OOM      bool      `json:"oom"`      // the kernel killed a process in it for lack of memory
	Cut      bool      `json:"cut"`      // its launch was interrupted, such as by the end of the agent: retry it
	Output   string    `json:"output"`   // once Exited: end of its console, at most OutputLimit bytes of valid UTF-8
	Started  time.Time `json:"started"`
	Ended    time.Time `json:"ended"`
	// Damage names the file of the machine's record that cannot be read, and the reason; empty: the record is complete.
	// With a damaged record, Spec has only Machine, Disk, Instance and Generation, taken from the machine's name.
	Damage string `json:"damage,omitempty"`
	// Capabilities is the bounding set of a running machine; empty: unknown.
	Capabilities model.CapabilitySet `json:"capabilities,omitempty"`
	// Graceful reports that the machine should be stopped before it is removed, as containers expect.
	Graceful bool `json:"graceful,omitempty"`
	// ReasonCode is the code of Reason. A driver that leaves it empty has to use the sentences of package nspawn.
	ReasonCode model.ReasonCode `json:"reasonCode,omitempty"`
	// NotCreated reports that the node has failed to create the container, for another reason than its mounts or limits.
	NotCreated bool `json:"notCreated,omitempty"`
	// Booting reports that the systemd of a Running machine has not completed the boot. Watch sends its end.
	Booting bool `json:"booting,omitempty"`
	// BootHangs reports that registered services should no longer wait for a machine that is Booting.
	BootHangs bool `json:"bootHangs,omitempty"`
	// StopGrace is the least time that the machine should get to stop, unless its owner has chosen one.
	StopGrace time.Duration `json:"stopGrace,omitempty"`
	// Overdue reports that Stop has killed the machine after its grace period.
	Overdue bool `json:"overdue,omitempty"`
	// UserData is the result of the user data that this boot runs; empty: it runs none, or the result is unknown. Watch
	// sends the end of UserDataPending.
	UserData model.UserDataStatus `json:"userData,omitempty"`
	// UserDataFailedUnit is the systemd unit in which the user data has failed.
	UserDataFailedUnit string `json:"userDataFailedUnit,omitempty"`
}

// OutputLimit is the maximum size of the Output of a Status or ProcessStatus, in bytes. Of longer output, only the end
// is included.
const OutputLimit = 4096

// Driver runs machines. All methods are safe for concurrent use; the driver serialises calls for the same machine.
type Driver interface {
	// Launch starts a machine. It returns when the payload runs within its limits, which are read back from the kernel,
	// or when the payload has already ended. A launch that fails leaves only an Exited machine with the reason, and
	// returns its Status without an error. Launch returns an error when it could not try: ErrExists, ErrNoImage, or a
	// tool is missing on the host.
	// If the Disk belongs to an Exited machine of a lower generation, the new machine replaces that one and takes over
	// the disk with its content. If it belongs to a live machine, Launch returns ErrExists.
	Launch(ctx context.Context, spec Spec) (Status, error)
	// Stop asks the payload to end, and kills it after grace. It returns once the machine has Exited.
	Stop(ctx context.Context, machine string, grace time.Duration) (Status, error)
	// Remove kills a machine if it runs, and deletes all its files, including its disk. Removing a machine that does
	// not exist is no error.
	Remove(ctx context.Context, machine string) error
	// List returns every machine of this state directory, including those of earlier drivers, sorted by name.
	List(ctx context.Context) ([]Status, error)
	// Watch sends the name of a machine whenever its state may have changed without a call, such as when its payload
	// ended. Names may repeat, and several changes may be sent as one. The channel is closed when ctx ends.
	Watch(ctx context.Context) <-chan string
}

// Mender is the optional ability to repair the record of a machine.
type Mender interface {
	// Mend replaces the record of a machine whose Status has Damage, using the specification of its launch. The machine
	// itself does not change. ErrNotFound: it does not exist.
	Mend(ctx context.Context, spec Spec) error
}

// Images is the optional ability to list the images of a host.
type Images interface {
	// Images returns the images that Launch can use, in the format of model.ImageRef, sorted.
	Images(ctx context.Context) ([]string, error)
}
