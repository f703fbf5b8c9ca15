package driver

import (
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// Processes is the optional ability to run processes in machines, beside their payloads. A process shares the
// namespaces and limits of its machine, has no privilege that the machine's process 1 lacks, and ends with its machine.
// It outlives the agent: a new Driver lists and controls the processes that an earlier one started.
//
// When the first process of a command ends, its remaining child processes are killed; during StopProcess, they get the
// signal and the rest of the grace period first. All methods are safe for concurrent use.
type Processes interface {
	// StartProcess starts a process and returns when it runs or has already ended. If it cannot be started, its status
	// is Exited with the reason, and there is no error. It replaces an Exited process of that name and continues its
	// log. If ctx ends, the process may run nevertheless. ErrExists: a process of that name runs; ErrNotFound: the
	// machine does not exist; CONFLICT: the machine does not run.
	StartProcess(ctx context.Context, spec ProcessSpec) (ProcessStatus, error)
	// StopProcess sends a signal to the process and its group. After the grace period it kills everything that the
	// process started. It returns once the process has Exited. ErrNotFound: there is no process of that name.
	StopProcess(ctx context.Context, ref ProcessRef, stop Stop) (ProcessStatus, error)
	// RemoveProcess kills a process if it runs, and deletes its status and log. A missing process is no error.
	RemoveProcess(ctx context.Context, ref ProcessRef) error
	// ListProcesses returns all processes, sorted by machine and name. Processes stay listed until their machine is
	// removed.
	ListProcesses(ctx context.Context) ([]ProcessStatus, error)
	// WatchProcesses sends a process whenever its state may have changed without a call. A process may repeat. The
	// channel is closed when ctx ends.
	WatchProcesses(ctx context.Context) <-chan ProcessRef
}

// ProcessFinder is the optional ability to get one process without listing all.
type ProcessFinder interface {
	// FindProcess returns a process as ListProcesses would, and whether it exists.
	FindProcess(ctx context.Context, ref ProcessRef) (ProcessStatus, bool, error)
}

// FindProcess returns a process and whether it exists. It lists all processes unless the driver is a ProcessFinder.
func FindProcess(ctx context.Context, d Processes, ref ProcessRef) (ProcessStatus, bool, error) {
	if finder, ok := d.(ProcessFinder); ok {
		return finder.FindProcess(ctx, ref)
	}
	all, err := d.ListProcesses(ctx)
	i := slices.IndexFunc(all, func(p ProcessStatus) bool { return p.Spec.ProcessRef == ref })
	if err != nil || i < 0 {
		return ProcessStatus{}, false, err
	}
	return all[i], true, nil
}

// ProcessLogs is the optional ability to read the standard output and error of processes. Retention and offsets are as
// in Logs. The log continues when a process is started again.
type ProcessLogs interface {
	// ReadProcessLog reads the log of a process like ReadLog.
	ReadProcessLog(ctx context.Context, ref ProcessRef, r LogRead) (LogPart, error)
}

// ProcessEnvs is the optional ability to read the environment of processes.
type ProcessEnvs interface {
	// ProcessEnv returns the environment with which a process was started, unless the process has overwritten it.
	// ErrNotFound: it does not run.
	ProcessEnv(ctx context.Context, ref ProcessRef) (map[string]string, error)
}

// ProcessRef identifies a process.
type ProcessRef struct {
	Machine string `json:"machine"`
	Name    string `json:"name"` // unique in the machine, valid for model.CheckName; such as svc-1
}

// String returns MACHINE/NAME.
func (r ProcessRef) String() string { return r.Machine + "/" + r.Name }

// ProcessSpec describes a process to start.
type ProcessSpec struct {
	ProcessRef
	Command []string          `json:"command"` // the first word is searched in PATH, unless it has a slash
	Env     map[string]string `json:"-"`       // never stored: has secrets; PATH, HOME, USER and LOGNAME have defaults
	User    string            `json:"user"`    // NAME or UID in the machine, optionally :GROUP; empty: 65534:65534
	Dir     string            `json:"dir"`     // absolute path in the machine; empty: /
	Port    int               `json:"port"`    // TCP port that has to be free in the machine to start; 0: none
	Note    string            `json:"note"`    // stored with the process for the caller
	// TreeOnly names variables of Env that the process does not get in a machine from an OCI image.
	TreeOnly []string `json:"-"`
	// StopSignal is the signal that it gets when its machine is stopped, if the machine is from an OCI image.
	StopSignal string `json:"stopSignal,omitempty"`
	// AppLog names the log that also gets the output of a replica, if the driver has AppLogs.
	AppLog AppLog `json:"appLog,omitzero"`
}

// Validate returns an INVALID error that names the field, if no driver could start the process.
func (s *ProcessSpec) Validate() error {
	if err := model.CheckName("name", s.Name); err != nil {
		return err
	}
	return checkProgram(program{s.Command, s.Env, s.User, s.Dir})
}

// program has the fields that ProcessSpec and ExecSpec share.
type program struct {
	command []string
	env     map[string]string
	user    string
	dir     string
}

func checkProgram(p program) error {
	if len(p.command) == 0 || p.command[0] == "" {
		return model.InvalidField("command", "it is empty; give the program to run, and its arguments")
	}
	words := Spec{Command: p.command, Env: p.env}
	if err := words.validateText(); err != nil {
		return err
	}
	if strings.ContainsAny(p.user, "\x00\n/ ") {
		return model.InvalidField("user", "%.80q is not a user; use a name or number, optionally with :GROUP", p.user)
	}
	if strings.ContainsRune(p.dir, 0) || p.dir != "" && !path.IsAbs(p.dir) {
		return model.InvalidField("dir", "%.80q is not an absolute path", p.dir)
	}
	return nil
}

// ProcessStatus describes a process and its state.
type ProcessStatus struct {
	Spec     ProcessSpec `json:"spec"`     // without Env
	State    State       `json:"state"`    // Preparing while it is being started
	PID      int         `json:"pid"`      // on the host while it runs
	ExitCode *int        `json:"exitCode"` // nil when unknown or killed by a signal
	Reason   string      `json:"reason"`   // why it ended or could not start
	OOM      bool        `json:"oom"`      // the kernel killed a process in it for lack of memory
	Cause    Cause       `json:"cause"`    // what ended it
	Output   string      `json:"output"`   // once Exited: the end of its log, at most OutputLimit bytes of valid UTF-8
	Started  time.Time   `json:"started"`
	Ended    time.Time   `json:"ended"`
	// Overdue reports that StopProcess killed it, or one of its children, after the grace period.
	Overdue bool `json:"overdue,omitempty"`
	// ReasonCode is the code of Reason. A driver that leaves it empty has to use the sentences of package nspawn.
	ReasonCode model.ReasonCode `json:"reasonCode,omitempty"`
}

// Cause says what ended a process.
type Cause string

// Causes of the end of a process.
const (
	Itself  Cause = ""        // it ended, could not start, or was killed by anything but the driver
	Stopped Cause = "STOPPED" // by StopProcess
	Machine Cause = "MACHINE" // its machine ended, or the host was restarted
)

// Stop says how to stop a process. The zero value sends SIGTERM and kills at once whatever still runs.
type Stop struct {
	Signal string        // name of the first signal, such as TERM or SIGINT; empty: TERM
	Grace  time.Duration // time between that signal and the kill
}

// Exec is the optional ability to run a command in a machine while the caller waits. The command ends with the call,
// and with the agent.
type Exec interface {
	// Exec runs a command as a process of the machine, like StartProcess, and returns how it ended. Before returning,
	// it kills everything that the command started, also when ctx ends; then it returns the error of ctx. If the
	// command cannot be started, Exit has a Failure, and there is no error.
	Exec(ctx context.Context, spec ExecSpec, streams Streams) (Exit, error)
}

// Attacher is the optional ability to give the command of a machine the streams of a caller.
type Attacher interface {
	// LaunchAttached is Launch for a machine that has a command and does not boot. The output goes to the streams at
	// their pace, and also to the log. Unless there is an error, the caller must call Wait.
	LaunchAttached(ctx context.Context, spec Spec, streams Streams) (Status, Attachment, error)
}

// Attachment is the connection between the command of a machine and the streams of a caller.
type Attachment interface {
	// Wait returns how the command has ended, after all output was written. If the command cannot be started, Exit has a
	// Failure. An error means that something else than the command has ended the machine, or that ctx or a stream has
	// ended first. In the last two cases the command is killed if its input is incomplete, and otherwise continues.
	Wait(ctx context.Context) (Exit, error)
}

// ExecSpec describes a command to run in a machine.
type ExecSpec struct {
	Machine  string
	Command  []string
	Env      map[string]string
	User     string   // as in ProcessSpec
	Dir      string   // as in ProcessSpec
	Window   *Window  // size of the terminal, whose output goes to Streams.Stdout; nil: no terminal
	Tools    bool     // add a busybox at the end of PATH
	TreeOnly []string // as in ProcessSpec
	// Setuid lets set-user-id programs such as sudo gain privileges, if the machine allows that.
	Setuid bool
	// CreatesDir creates Dir if it is missing, as for a process.
	CreatesDir bool
	// KeepsBackground lets the processes stay that the command leaves in a booted system, if it ends by itself.
	KeepsBackground bool
}

// Validate returns an INVALID error that names the field, if no driver could run the command.
func (s *ExecSpec) Validate() error {
	return checkProgram(program{s.Command, s.Env, s.User, s.Dir})
}

// Window is the size of a terminal.
type Window struct{ Rows, Columns uint16 }

// Streams are the input and output of a command. If Stdin is nil, there is no input; if Stdout or Stderr is nil, that
// output is dropped. After an error of Stdin other than io.EOF, the command never reads an end of its input.
type Streams struct {
	Stdin  io.Reader     // if it is an io.Closer, it is closed when the command ends; that has to end a waiting Read
	Stdout io.Writer     // a write error ends the command
	Stderr io.Writer     // likewise
	Resize <-chan Window // new sizes of the terminal, if there is one
}

// Exit describes how a command ended.
type Exit struct {
	// Code is the exit status. As in shells, it is 128 plus the signal's number after a signal, 127 if the program does
	// not exist, and 126 if it could not be started for another reason.
	Code    int
	Signal  int    // signal that ended it; 0: none
	Failure string // why it could not be started; empty: it was started
}

// String describes the end in words.
func (e Exit) String() string {
	switch {
	case e.Failure != "":
		return "could not start: " + e.Failure
	case e.Signal != 0:
		return killedBy(unix.Signal(e.Signal))
	}
	return fmt.Sprintf("exited with status %d", e.Code)
}

// killedBy returns the number and name of a signal in words. Real-time signals have no name.
func killedBy(sig unix.Signal) string {
	text := fmt.Sprintf("killed by signal %d", sig)
	if name := unix.SignalName(sig); name != "" {
		text += " (" + name + ")"
	}
	return text
}
