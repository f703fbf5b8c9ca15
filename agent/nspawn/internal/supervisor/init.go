package supervisor

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/userns"
	"github.com/muster-cloud/muster/model"
)

const (
	// initDir has muster-init and its policy, in the supervisor's mount namespace.
	initDir = machine.RuntimeDir + "/muster.init"
	// maxOpenFiles is the limit of open files in a machine, if the agent may have as many.
	maxOpenFiles = 1 << 20
	// moreCalls are system calls that Docker allows and systemd-nspawn does not.
	moreCalls = "@memlock @pkey futex_requeue futex_wait futex_wake landlock_add_rule landlock_create_ruleset " +
		"landlock_restrict_self map_shadow_stack memfd_secret @clock"
)

// containerArguments returns the arguments of systemd-nspawn for Docker's defaults.
func containerArguments() []string {
	args := []string{"--system-call-filter=" + moreCalls}
	if needsMACOverride() {
		args = append(args, "--capability=CAP_MAC_OVERRIDE")
	}
	var files unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &files) == nil { // databases need more than 1024
		args = append(args, fmt.Sprintf("--rlimit=RLIMIT_NOFILE=%d", min(files.Max, maxOpenFiles)))
	}
	return args
}

// initPolicy returns the policy for muster-init.
func initPolicy(r machine.Record, root machine.Rootfs) (p pid1.Policy, err error) {
	if r.Init.System { // the capabilities and the filter of systemd-nspawn are enough
		p = pid1.Policy{Own: math.MaxUint64, Programs: math.MaxUint64}
		p.IgnoresSignals = true // or busybox's reboot would end the instance for good
		return p, nil
	}
	p = pid1.Policy{
		Own:      uint64(r.Init.Keep),
		Programs: uint64(r.OfPrograms(r.Init.Keep)),
		Nested:   hasS6Overlay(root),
		Terminal: machine.OrZero(r.Spec.Runtime.TTY),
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
	p.Filter, err = binary.Append(nil, binary.NativeEndian, r.ContainerFilter())
	return p, err
}

// hasS6Overlay reports whether an image has s6-overlay 3 or 2, whose /init has to be process 1.
func hasS6Overlay(r machine.Rootfs) bool {
	return r.Has("/init") && (r.Has("/package/admin/s6-overlay") || r.Has("/etc/s6/init/init-stage1"))
}

// completeOlderPlan gives muster-init to a system image. Until its restart, an older agent starts the upgraded binary as
// the supervisor.
func completeOlderPlan(r *machine.Record) {
	if r.Boot || r.Init != nil {
		return
	}
	r.Init = &machine.InitPlan{System: true}
	if slices.Equal(r.Command, []string{"/.muster-idle"}) {
		r.Command = nil
	}
}

// stageInit writes muster-init and its policy, and returns the socket for it to listen on.
func stageInit(m machine.Machine, r machine.Record, initPath string) (*os.File, error) {
	policy, err := initPolicy(r, machine.Rootfs(m.Path("root")))
	if err != nil {
		return nil, err
	}
	staged := initDir + strings.TrimPrefix(initPath, pid1.Dir)
	err = errors.Join(os.MkdirAll(stagedPath(pid1.Staging), 0o755), os.Mkdir(filepath.Dir(staged), 0o755),
		os.WriteFile(staged+pid1.PolicySuffix, policy.Bytes(), 0o600), placeInit(staged, policy))
	if err != nil {
		return nil, fmt.Errorf("write muster-init: %w", err)
	}
	_ = os.Remove(m.Path(machine.InitSocket)) // of an earlier start
	return machine.OpenSocket(m.Path(machine.InitSocket), 0, func(fd int, at unix.Sockaddr) error {
		if err := unix.Bind(fd, at); err != nil {
			return err
		}
		return unix.Listen(fd, 128)
	})
}

// startEntrypoint completes a machine whose muster-init runs, and starts its command if it has one.
func (s *supervisor) startEntrypoint() (err error) {
	if err := s.awaitNetwork(); err != nil {
		return err
	}
	if s.entrypoint, err = machine.DialInit(s.Path(machine.InitSocket), s.record.StartTimeout); err != nil {
		return err
	}
	if err := s.completeUserNamespace(); err != nil {
		return err
	}
	leader := s.progress.Leader
	if s.record.IsContainer() {
		if err := s.applyContainerSettings(leader); err != nil {
			return err
		}
	}
	if len(s.record.Command) == 0 {
		err, s.entrypoint = s.entrypoint.Conn.Close(), nil
		return err
	}
	plan := s.record.Init
	entrypoint := machine.Order{Command: s.record.Command, Env: s.record.Spec.Env, User: cmp.Or(plan.User, "0")}
	if plan.System { // as systemd-nspawn sets them, also without /etc/passwd
		entrypoint.Env = model.Map{"container": "systemd-nspawn", "HOME": "/root", "USER": "root", "LOGNAME": "root"}
		maps.Copy(entrypoint.Env, s.record.Spec.Env)
	}
	o := s.InMachine(s.record, entrypoint)
	o.Kind, o.StopSignal = pid1.Entrypoint, plan.StopSignal
	join := func(pid int) error {
		s.progress.Payload, err = shim.Identify(pid)
		s.payload, _ = s.progress.Payload.Open() // the status also comes from muster-init
		return err
	}
	err = s.entrypoint.Start(o, leader, join, s.entrypointStreams)
	for _, f := range s.caller {
		_ = f.Close() // muster-init has copies
	}
	if err != nil && !errors.Is(err, machine.ErrMachineEnded) {
		s.result.NotStarted = new(machine.NotStarted(err))
	}
	return err
}

// entrypointStreams returns a command with the files of the caller. Without a caller, muster-init chooses them.
func (s *supervisor) entrypointStreams() (*exec.Cmd, error) {
	if len(s.caller) == 0 {
		return &exec.Cmd{}, nil
	}
	return &exec.Cmd{Stdin: s.caller[0], Stdout: s.caller[1], Stderr: s.caller[2], ExtraFiles: s.caller[3:]}, nil
}

// applyContainerSettings gives a machine Docker's defaults and its own settings.
func (s *supervisor) applyContainerSettings(leader machine.Process) error {
	if err := s.checkInitMounts(); err != nil {
		return err
	}
	workDir := func() error { return os.MkdirAll("/"+s.record.Init.Dir, 0o755) } // it may be in a volume
	err := errors.Join(s.fillRun(), allowUsers(leader, s.record.Shift()), machine.RunInside(leader, workDir))
	if err != nil {
		fmt.Fprintln(os.Stderr, "the instance lacks a default of containers:", err)
	}
	return errors.Join(applySettings(s.record, s.mounts, leader), s.mounts.ReleaseTmpfs())
}

// fillRun copies /run of the image into the file system that systemd-nspawn has mounted over it. Images rely on their
// directories there, such as /run/postgresql. Nothing of the image runs yet.
func (s *supervisor) fillRun() error {
	from, err := machine.Rootfs(s.Path("root")).Dir("/run")
	if from == nil {
		return err
	}
	defer from.Close()
	to, err := machine.Rootfs(fmt.Sprintf("/proc/%d/root", s.progress.Leader.PID)).Dir("/run")
	if to == nil {
		return err
	}
	defer to.Close()
	c := machine.TreeCopy{From: from, To: to, Below: ".", Linked: map[uint64]string{}}
	return c.Merge(context.Background(), ".")
}

// allowUsers lets every user of a machine listen on ports below 1024 and ping, as in Docker.
func allowUsers(leader machine.Process, shift userns.Shift) error {
	return setSysctls(leader, shift, "net.ipv4.ip_unprivileged_port_start=0", "net.ipv4.ping_group_range=0 2147483647")
}
