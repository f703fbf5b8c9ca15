package machine

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/model"
)

// SearchPath is the default PATH.
const SearchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// OOMScore is the OOM score of processes in machines. The kernel kills them before a supervisor or the agent.
const OOMScore = "500"

// Order is a command to start in a machine. It is passed in memory, because it has secrets.
type Order struct {
	Command []string          `json:"command"`
	Env     map[string]string `json:"env"`
	User    string            `json:"user"`
	Dir     string            `json:"dir"`
	Busybox string            `json:"busybox,omitempty"` // path on the host of the tools to add; empty: none
	Groups  []string          `json:"groups,omitempty"`  // in addition to those of the user
	Ulimits []string          `json:"ulimits,omitempty"`
	// SecretEnv has the variables whose values are read in the machine. They replace those of Env.
	SecretEnv []model.SecretVariable `json:"secretEnv,omitempty"`

	// Socket is the path of muster-init's socket. Without it, the supervisor forks the process itself.
	Socket     string    `json:"socket,omitempty"`
	Kind       pid1.Kind `json:"kind,omitempty"`
	StopSignal string    `json:"stopSignal,omitempty"`
	System     bool      `json:"system,omitempty"` // see InitPlan
	Setuid     bool      `json:"setuid,omitempty"` // a process that the supervisor forks may gain privileges
	CreatesDir bool      `json:"createsDir,omitempty"`
	Nesting    bool      `json:"nesting,omitempty"` // see Record.HasNesting
}

// Child is a process in a machine.
type Child interface {
	PID() int
	// Wait returns how the process ended, and whether it is known to have ended with its machine.
	Wait() (status syscall.WaitStatus, withMachine bool)
}

// forked is a child of this process.
type forked struct{ cmd *exec.Cmd }

func (f forked) PID() int { return f.cmd.Process.Pid }

func (f forked) Wait() (syscall.WaitStatus, bool) {
	_ = f.cmd.Wait() // its status is read from ProcessState
	return f.cmd.ProcessState.Sys().(syscall.WaitStatus), false
}

// WriteOrder writes an order to a file in memory, for a child process that inherits the file.
func WriteOrder(order any) (*os.File, error) {
	text, err := json.Marshal(order)
	if err != nil {
		return nil, err
	}
	return inMemory(text)
}

func inMemory(text []byte) (*os.File, error) {
	fd, err := unix.MemfdCreate("order", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create the order for the supervisor: %w", err)
	}
	f := os.NewFile(uintptr(fd), "order")
	if _, err := f.WriteAt(text, 0); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Start starts the order in a machine, in a group inside the machine's, and moves the caller to aside. stdio returns
// the command with its input and output.
func (o Order) Start(leader Process, group, aside cgroup.Group, stdio func() (*exec.Cmd, error)) (Child, error) {
	if o.Kind == pid1.Service && isShuttingDown(leader) { // it would miss the stop signal, and be killed
		return nil, ErrMachineEnded
	}
	if o.Busybox != "" {
		t, err := readTools(o.Busybox)
		if err == nil {
			err = RunInside(leader, t.install)
		}
		if err != nil {
			return nil, err
		}
	}
	if o.Socket == "" {
		cmd, err := o.fork(leader, group, aside, stdio)
		return forked{cmd}, err
	}
	if err := errors.Join(group.Create(), aside.Join(os.Getpid())); err != nil {
		return nil, err
	}
	c, err := DialInit(o.Socket, initTime)
	if err != nil {
		return nil, err
	}
	if err := c.Start(o, leader, group.Join, stdio); err != nil {
		_ = c.Conn.Close()
		return nil, err
	}
	return c, nil
}

// fork starts the order as a child of this process. A child inherits the group of its parent, so the caller joins the
// group for the start.
func (o Order) fork(leader Process, group, aside cgroup.Group, stdio func() (*exec.Cmd, error)) (*exec.Cmd, error) {
	// Files that the agent was started with may be open here. The machine must not get them.
	if err := unix.CloseRange(uint(unix.Stderr)+1, math.MaxUint32, unix.CLOSE_RANGE_CLOEXEC); err != nil {
		return nil, fmt.Errorf("close the agent's files before entering the instance: %w", err)
	}
	if err := group.Create(); err != nil {
		return nil, err
	}
	if err := group.Join(os.Getpid()); err != nil {
		return nil, err
	}
	cmd, err := o.forkInside(leader, stdio)
	return cmd, errors.Join(err, aside.Join(os.Getpid()))
}

// raiseOOMScore gives this process the score of a machine until restore is called. A command has to inherit it, because
// it may fork before anyone could raise its own.
func raiseOOMScore(score string) (restore func()) {
	const file = "/proc/self/oom_score_adj"
	own, _ := os.ReadFile(file)
	_ = os.WriteFile(file, []byte(score), 0) // raising it needs no privilege
	return func() { _ = os.WriteFile(file, own, 0) }
}

// forkInside forks in the namespaces of a machine.
func (o Order) forkInside(leader Process, stdio func() (*exec.Cmd, error)) (*exec.Cmd, error) {
	shift, err := shiftOf(leader)
	if err != nil {
		return nil, err
	}
	cmd, err := o.prepare(leader, stdio)
	if err != nil {
		return nil, err
	}
	defer raiseOOMScore(OOMScoreFor(o.Nesting))()
	return cmd.Cmd, thread.Run(func() error {
		if err := takeProfileOf(leader); err != nil {
			return err
		}
		if shift != 0 {
			return o.forkInUserNamespace(leader, cmd)
		}
		bound, err := Enter(leader)
		if err != nil {
			return err
		}
		if err := confine(bound, o.Setuid); err != nil {
			return err
		}
		return cmd.explain(cmd.Start())
	})
}

// command is the complete command of an order.
type command struct {
	*exec.Cmd
	// scriptHint is read before the start, because a machine ends as soon as its entrypoint has failed.
	scriptHint string
}

// prepare looks up the program, user and environment of an order in a machine.
func (o Order) prepare(leader Process, stdio func() (*exec.Cmd, error)) (cmd command, err error) {
	shift, err := shiftOf(leader)
	if err != nil {
		return command{}, err
	}
	err = RunInside(leader, func() (err error) {
		if cmd.Cmd, err = stdio(); err != nil {
			return err
		}
		if err := o.fill(cmd.Cmd); err != nil {
			return err
		}
		cmd.scriptHint = scriptHint(cmd.Cmd)
		return nil
	})
	if err != nil {
		return command{}, err
	}
	who := cmd.SysProcAttr.Credential
	if err := cmp.Or(shift.CheckIDs(who.Uid, who.Gid), shift.CheckIDs(who.Groups...)); err != nil {
		return command{}, err
	}
	return cmd, chownStreams(cmd.Cmd, shift)
}

// fill completes a command. The thread has to be in the machine.
func (o Order) fill(cmd *exec.Cmd) error {
	who, err := lookUp(o.User)
	if err != nil {
		return err
	}
	env := map[string]string{"PATH": SearchPath, "HOME": who.home, "USER": who.name, "LOGNAME": who.name}
	if o.Socket != "" && !o.System { // as in Docker
		env, who = map[string]string{"PATH": SearchPath, "HOME": who.home}, who.inContainer(o.User)
	}
	if who, err = who.withGroups(o.Groups); err != nil {
		return err
	}
	if maps.Copy(env, o.Env); o.Busybox != "" {
		env["PATH"] += ":" + toolsDir
	}
	for _, v := range o.SecretEnv {
		if env[v.Variable], err = readSecretVariable(v); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		cmd.Env = append(cmd.Env, name+"="+env[name])
	}
	cmd.Args = o.Command
	cmd.Dir = path.Clean("/" + o.Dir)
	if cmd.Path, err = find(o.Command[0], env["PATH"], cmd.Dir); err != nil {
		return err
	}
	if o.System && o.Kind == pid1.Entrypoint {
		defaultToShell(cmd)
	}
	if o.CreatesDir {
		_ = os.MkdirAll(cmd.Dir, 0o755) // the next step reports a failure
	}
	if info, err := os.Stat(cmd.Dir); err != nil || !info.IsDir() {
		return fmt.Errorf("there is no directory %.200q in the instance: create it, or choose another one", cmd.Dir)
	}
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setsid = true
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: who.UID, Gid: who.GID, Groups: who.groups}
	return nil
}

// withImagePath replaces the default directories in the PATH of an artifact by those of the image.
func withImagePath(path, image string) string {
	if files, ok := strings.CutSuffix(path, SearchPath); ok && strings.HasPrefix(path, driver.ArtifactsDir) {
		return files + image
	}
	return path
}

// find returns the path of a program. It searches PATH unless the name has a slash. Relative directories in PATH are
// below workDir.
func find(program, search, workDir string) (string, error) {
	if strings.Contains(program, "/") {
		return program, nil
	}
	for _, dir := range filepath.SplitList(search) {
		at := path.Join(dir, program)
		if !path.IsAbs(at) {
			at = path.Join(workDir, at)
		}
		if info, err := os.Stat(at); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return at, nil
		}
	}
	return "", &noProgram{program, search}
}

// noProgram is the error for a program that is not in PATH.
type noProgram struct{ name, search string }

func (e *noProgram) Error() string {
	return fmt.Sprintf("there is no program %.200q in the instance's %s: install it, or use its full path",
		e.name, e.search)
}

// Is makes the error match fs.ErrNotExist.
func (e *noProgram) Is(target error) bool { return target == fs.ErrNotExist }

// explain shortens an error of executing the program, and adds a hint to common ones.
func (cmd command) explain(err error) error {
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		hint := ""
		switch {
		case errors.Is(failed.Err, unix.ENOENT):
			hint = cmp.Or(cmd.scriptHint, " (or the interpreter or loader that it names)")
		case errors.Is(failed.Err, unix.EACCES):
			hint = ": check that it is a file which this user may execute"
		case errors.Is(failed.Err, unix.ENOEXEC):
			hint = cmp.Or(cmd.scriptHint, ": it is not a program for this machine, or a script without #!")
		}
		return fmt.Errorf("execute %.200q: %w%s", cmd.Args[0], failed.Err, hint)
	}
	return err
}
