package shim

import (
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/internal/applog/logfile"
)

const (
	// Name is the name of supervisors in ps.
	Name = "muster-shim"
	// Wake makes a supervisor look at its log and its pause. A process without a handler ignores this signal.
	Wake = unix.SIGWINCH
	// OutcomeVariable has the Outcome as JSON, in the environment of the Successor.
	OutcomeVariable = "SHIM_OUTCOME"
)

// FD is an inherited descriptor. Values below 1 mean none.
type FD int

func (fd FD) number() int {
	if fd < 1 {
		return -1
	}
	return int(fd)
}

// Role is the kind of a supervisor.
type Role int

// The roles of supervisors.
const (
	Machine Role = iota
	Service
	Command // it removes Group when Agent is closed
)

// Plan tells a supervisor what to watch. muster-shim reads it as JSON from its standard input.
type Plan struct {
	Role    Role
	Dir     Dir
	Group   cgroupfs.Group
	Main    Process // systemd-nspawn, or the process of a service
	Child   bool    // Main is a child of the supervisor
	Payload FD      // pidfd of the process whose exit status counts
	Init    FD      // connection on which muster-init reports that status
	Agent   FD      // gets one byte when the supervisor watches

	// Of a machine.
	Leader     Process
	StopSignal unix.Signal   // see Terminate
	Notices    FD            // socket for messages of systemd-nspawn
	Lock       string        // path of its lock file
	Lease      time.Duration // 0: none
	LeaseEnd   Deadline
	PauseEnd   Deadline
	Lifetime   Lifetime
	Services   string // beginning of the Dir of its services; empty: muster-init stops them

	// Of a service.
	LogDir         string // of the apps' logs; empty: it is no replica
	Stdout, Stderr Output // zero: muster-init or the process writes to its log

	// Of a command: the descriptors of a pid1.InputHold.
	InputPipe, InputLink FD

	Successor Successor
}

func (p Plan) hasPipes() bool { return p.Stdout.Pipe != 0 }

// Output is a pipe of a service.
type Output struct {
	Pipe   FD
	Stream logfile.Stream
}

// Successor is the program that records the end. A descriptor still leads to it after an upgrade has replaced the file.
type Successor struct {
	Program   FD
	Input     FD // becomes its standard input
	Args, Env []string
}

// Descriptors returns the descriptors that muster-shim has to inherit.
func (p Plan) Descriptors() []FD {
	all := []FD{p.Payload, p.Init, p.Agent, p.Notices, p.Stdout.Pipe, p.Stderr.Pipe}
	return slices.DeleteFunc(append(all, p.Successor.Program, p.Successor.Input), func(fd FD) bool { return fd < 1 })
}

// Outcome describes the end of a machine or service.
type Outcome struct {
	Main        Process             `json:"main"`        // as in the Plan
	Status      *syscall.WaitStatus `json:"status"`      // nil: unknown
	OfNspawn    bool                `json:"ofNspawn"`    // Status comes from systemd-nspawn, not from the payload
	Terminated  bool                `json:"terminated"`  // the supervisor of a machine got SIGTERM
	Expired     bool                `json:"expired"`     // the lease of a machine has ended it
	Outlived    bool                `json:"outlived"`    // the end of its lifetime has ended a machine
	WithMachine bool                `json:"withMachine"` // a service is known to have ended with its machine
	Overdue     bool                `json:"overdue"`     // children of a service have outlasted its grace period
}
