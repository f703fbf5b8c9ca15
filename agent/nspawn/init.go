package nspawn

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/model"
)

const (
	initName = "muster-init"
	// initSocket is the socket of muster-init in a machine's directory.
	initSocket = "init.sock"
	// initDir has muster-init and its policy, in the supervisor's mount namespace.
	initDir = runtimeDir + "/muster.init"
	// maxOpenFiles is the limit of open files in a machine, if the agent may have as many.
	maxOpenFiles = 1 << 20
	// moreCalls are system calls that Docker allows and systemd-nspawn does not.
	moreCalls = "@memlock @pkey futex_requeue futex_wait futex_wake landlock_add_rule landlock_create_ruleset " +
		"landlock_restrict_self map_shadow_stack memfd_secret @clock"
)

// initPlan describes a machine whose process 1 is muster-init.
type initPlan struct {
	Keep       model.CapabilitySet `json:"keep"`
	Forbidden  model.CapabilitySet `json:"forbidden,omitempty"` // by the agent
	Env        model.Map           `json:"env"`                 // of the image, for all processes
	User       string              `json:"user"`
	Dir        string              `json:"dir"`
	StopSignal string              `json:"stopSignal"`
}

// initArguments returns the arguments of systemd-nspawn for a machine with muster-init.
func (r record) initArguments() []string {
	args := []string{"--console=pipe", "--bind-ro=" + initDir + ":" + pid1.Dir, "--system-call-filter=" + moreCalls}
	if orZero(r.Spec.Runtime.NoNewPrivileges) {
		args = append(args, "--no-new-privileges=yes")
	}
	var files unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &files) == nil { // databases need more than 1024
		args = append(args, fmt.Sprintf("--rlimit=RLIMIT_NOFILE=%d", min(files.Max, maxOpenFiles)))
	}
	return args
}

// initPolicy returns the policy for muster-init.
func (r record) initPolicy(root rootfs) (p pid1.Policy, err error) {
	p = pid1.Policy{
		Own:      uint64(r.Init.Keep),
		Programs: uint64(r.ofPrograms(r.Init.Keep)),
		Nested:   root.hasS6Overlay(),
		Terminal: orZero(r.Spec.Runtime.TTY),
		AppArmor: loadAppArmorProfile(),
	}
	if withInit := r.Spec.Runtime.Init; withInit != nil {
		p.Nested = !*withInit
	}
	if p.Nested {
		p.Own |= 1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_SYS_PTRACE | 1<<unix.CAP_SYS_CHROOT
	}
	if p.Own != p.Programs {
		p.Own |= 1 << unix.CAP_SETPCAP
	}
	// With CAP_SYS_PTRACE, a program can take over a starter before that has dropped its capabilities.
	if gained := model.CapabilitySet(p.Own) & r.Init.Forbidden; gained != 0 && p.Programs>>unix.CAP_SYS_PTRACE&1 == 1 {
		return p, fmt.Errorf("with these settings, SYS_PTRACE would give it %s, which this node allows no instance: "+
			"leave out that capability", strings.Join(gained.Names(), ", "))
	}
	added, _ := model.ParseCapabilities("capabilities", r.Spec.Capabilities) // validated
	p.Filter, err = binary.Append(nil, binary.NativeEndian, append(containerRules(added), filter(containerCalls())...))
	return p, err
}

// hasS6Overlay reports whether an image has s6-overlay 3 or 2, whose /init has to be process 1.
func (r rootfs) hasS6Overlay() bool {
	return r.has("/init") && (r.has("/package/admin/s6-overlay") || r.has("/etc/s6/init/init-stage1"))
}

// stageInit writes muster-init and its policy, and returns the socket for it to listen on.
func (m machine) stageInit(r record) (*os.File, error) {
	policy, err := r.initPolicy(rootfs(m.path("root")))
	if err != nil {
		return nil, err
	}
	err = errors.Join(os.MkdirAll(filepath.Join(initDir, filepath.Base(pid1.Staging)), 0o755),
		os.WriteFile(filepath.Join(initDir, filepath.Base(pid1.PolicyFile)), policy.Bytes(), 0o600),
		placeInit(policy))
	if err != nil {
		return nil, fmt.Errorf("write muster-init: %w", err)
	}
	_ = os.Remove(m.path(initSocket)) // of an earlier start
	return openSocket(m.path(initSocket), 0, func(fd int, at unix.Sockaddr) error {
		return cmp.Or(unix.Bind(fd, at), unix.Listen(fd, 128))
	})
}

// openSocket binds or connects a new socket. It goes through a descriptor of the directory, because the path may exceed
// the limit of socket addresses.
func openSocket(path string, flags int, open func(fd int, at unix.Sockaddr) error) (*os.File, error) {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC|flags, 0)
	if err != nil {
		return nil, fmt.Errorf("create a socket: %w", err)
	}
	short := descriptorPath(int(dir.Fd())) + "/" + filepath.Base(path)
	if err := open(fd, &unix.SockaddrUnix{Name: short}); err != nil {
		return nil, errors.Join(&fs.PathError{Op: "open", Path: path, Err: err}, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), path), nil
}

// startEntrypoint completes a machine whose muster-init runs, and starts its command if it has one.
func (s *supervisor) startEntrypoint() (err error) {
	if err := s.awaitNetwork(); err != nil {
		return err
	}
	if s.entrypoint, err = dialInit(s.path(initSocket), s.record.StartTimeout); err != nil {
		return err
	}
	leader := s.progress.Leader
	workDir := func() error { return os.MkdirAll("/"+s.record.Init.Dir, 0o755) } // it may be in a volume
	if err := errors.Join(s.fillRun(), allowUsers(leader), inside(leader, workDir)); err != nil {
		fmt.Fprintln(os.Stderr, "the instance lacks a default of containers:", err)
	}
	if err := s.record.applySettings(leader); err != nil {
		return err
	}
	if len(s.record.Command) == 0 {
		err, s.entrypoint = s.entrypoint.conn.Close(), nil
		return err
	}
	plan := s.record.Init
	o := s.inMachine(s.record, order{Command: s.record.Command, Env: s.record.Spec.Env, User: cmp.Or(plan.User, "0")})
	o.Kind, o.StopSignal = pid1.Entrypoint, plan.StopSignal
	join := func(pid int) error {
		s.progress.Payload, err = shim.Identify(pid)
		s.payload, _ = s.progress.Payload.Open() // the status also comes from muster-init
		return err
	}
	return s.entrypoint.start(o, leader, join, func() (*exec.Cmd, error) { return &exec.Cmd{}, nil })
}

// inMachine completes an order with the defaults of the machine's image, which also decides the variables in treeOnly.
func (m machine) inMachine(r record, o order, treeOnly ...string) order {
	o.Groups = r.Spec.Runtime.GroupAdd
	o.Ulimits = r.Spec.Runtime.Ulimits
	o.SecretEnv = r.secretVariables(o.Env)
	if r.Init == nil {
		return o
	}
	env := map[string]string{"HOSTNAME": hostname(r.Spec)}
	if orZero(r.Spec.Runtime.TTY) && o.Kind != pid1.Command {
		env["TERM"] = "xterm"
	}
	maps.Copy(env, r.Init.Env)
	for name, value := range o.Env {
		if !slices.Contains(treeOnly, name) {
			env[name] = value
		}
	}
	if path := r.Init.Env["PATH"]; path != "" {
		env["PATH"] = withImagePath(env["PATH"], path)
	}
	o.Env, o.Dir, o.Socket = env, cmp.Or(o.Dir, r.Init.Dir), m.path(initSocket)
	return o
}

// fillRun copies /run of the image into the file system that systemd-nspawn has mounted over it. Images rely on their
// directories there, such as /run/postgresql. Nothing of the image runs yet.
func (s *supervisor) fillRun() error {
	from, err := rootfs(s.path("root")).dir("/run")
	if from == nil {
		return err
	}
	defer from.Close()
	to, err := rootfs(fmt.Sprintf("/proc/%d/root", s.progress.Leader.PID)).dir("/run")
	if to == nil {
		return err
	}
	defer to.Close()
	c := treeCopy{from: from, to: to, below: ".", linked: map[uint64]string{}}
	return c.merge(context.Background(), ".")
}

// allowUsers lets every user of a machine listen on ports below 1024 and ping, as in Docker.
func allowUsers(leader process) error {
	return setSysctls(leader, "net.ipv4.ip_unprivileged_port_start=0", "net.ipv4.ping_group_range=0 2147483647")
}
