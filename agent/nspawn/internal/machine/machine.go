package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/rawfile"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// Machine locates the files of a machine in the state directory.
type Machine struct {
	State, Name string
	Reached     failpoint.Hook
}

// ReportStep reports that a step is complete, for tests.
func (m Machine) ReportStep(step failpoint.Step) { m.Reached.Reached(step, m.Name) }

// Dir returns the directory of the machine's records.
func (m Machine) Dir() string { return filepath.Join(m.State, "machines", m.Name) }

// Path returns the path of a file in Dir.
func (m Machine) Path(n string) string { return filepath.Join(m.Dir(), n) }

// Files returns Dir for package shim.
func (m Machine) Files() shim.Dir { return shim.Dir(m.Dir()) }

// LockPath returns the path of the machine's lock file.
func (m Machine) LockPath() string { return filepath.Join(m.State, "locks", m.Name) }

// At returns the machine for a directory that Machine.Dir returned.
func At(dir string) Machine {
	dir = filepath.Clean(dir)
	return Machine{State: filepath.Dir(filepath.Dir(dir)), Name: filepath.Base(dir)}
}

// Record describes a launch. It is stored before anything runs.
type Record struct {
	Spec         driver.Spec   `json:"spec"`
	Root         string        `json:"root"` // directory of the image
	Boot         bool          `json:"boot"` // boot the image's systemd
	Command      []string      `json:"command"`
	Disk         string        `json:"disk"`        // directory
	Binds        []Bind        `json:"binds"`       // host files mounted into it
	Unit         string        `json:"unit"`        // its systemd unit; empty: launched directly
	Register     bool          `json:"register"`    // with systemd-machined
	Group        cgroup.Group  `json:"group"`       // of the payload, and in a unit also of the supervisor
	Supervisors  cgroup.Group  `json:"supervisors"` // of the supervisors; none in a unit
	Limits       cgroup.Limits `json:"limits"`
	StartTimeout time.Duration `json:"startTimeout"`
	ResolvConf   string        `json:"resolvConf,omitempty"`  // text of its /etc/resolv.conf; empty: the image's
	ResolvLater  bool          `json:"resolvLater,omitempty"` // the host had no name servers for it yet: set them later
	Names        bool          `json:"names,omitempty"`       // ResolvConf leads to net and has the settings of Spec
	HostBoot     string        `json:"hostBoot"`              // the kernel's ID of the boot at launch
	Cuts         int           `json:"cuts"`                  // interrupted launches in a row before this one

	Lower   string              `json:"lower,omitempty"`   // the layers in Root; empty: Root is a file tree
	Init    *InitPlan           `json:"init,omitempty"`    // nil: it boots, or an older agent has planned it
	Dropped model.CapabilitySet `json:"dropped,omitempty"` // from the default of systemd-nspawn
	Devices []Device            `json:"devices,omitempty"`
	Gated   bool                `json:"gated,omitempty"` // the agent sends NetworkIsUp; earlier ones do not
	// ImageVolumes has the paths that its image declares as VOLUME.
	ImageVolumes []string `json:"imageVolumes,omitempty"`
	// Standalone reports that its disk has StandaloneFile.
	Standalone bool `json:"standalone,omitempty"`
	// AllAddressFamilies turns off the filter of sockets that systemd-nspawn has since version 261.
	AllAddressFamilies bool `json:"allAddressFamilies,omitempty"`
	// LifetimeEnd is the end of Spec.Lifetime, as a shim.BootTime; 0: no limit.
	LifetimeEnd time.Duration `json:"lifetimeEnd,omitempty"`
}

// Progress describes a live machine. The supervisor stores it.
type Progress struct {
	Supervisor Process   `json:"supervisor"`
	Nspawn     Process   `json:"nspawn"`
	Leader     Process   `json:"leader"`  // process 1 of the machine
	Payload    Process   `json:"payload"` // its first child; none if systemd was booted
	Running    bool      `json:"running"`
	Started    time.Time `json:"started"`

	Capabilities model.CapabilitySet `json:"capabilities,omitempty"`
	// MountTargets has the path without links of each mount, by its requested path; nil: they are the same.
	MountTargets map[string]string `json:"mountTargets,omitempty"`
	// Problems lists what the supervisor has found in the root and the mounts, before the start.
	Problems []model.NodeConditionInput `json:"problems,omitempty"`
}

// Ending describes how the payload ended.
type Ending struct {
	Code   *int      `json:"code"`
	Reason string    `json:"reason"`
	OOM    bool      `json:"oom"`
	Cut    bool      `json:"cut"` // the launch was interrupted and can be retried
	Ended  time.Time `json:"ended"`
	// ReasonCode is missing in the records of older supervisors.
	ReasonCode model.ReasonCode `json:"reasonCode,omitempty"`
	NotCreated bool             `json:"notCreated,omitempty"` // see driver.Status
	// NotStarted is set if the entrypoint could not be executed.
	NotStarted *driver.Exit `json:"notStarted,omitempty"`
}

// Record reads the record of the launch.
func (m Machine) Record() (r Record, err error) { return r, m.Read("machine.json", &r) }

// Ending reads how the payload ended.
func (m Machine) Ending() (e Ending, err error) { return e, m.Read("exit.json", &e) }

func (m Machine) stopping() bool { return m.Has("stopping") }

// Released reports whether the machine's resources on the host were released.
func (m Machine) Released() bool { return m.Has("released") }

// SetStopping records that a stop was requested.
func (m Machine) SetStopping() error { return m.Mark("stopping") }

// Mark creates an empty file.
func (m Machine) Mark(name string) error {
	return m.orUnsaved(name, nil, os.WriteFile(m.Path(name), nil, 0o600))
}

// SupervisorLog opens the file for the supervisor's error messages. On a disk that is read-only, they are dropped.
func (m Machine) SupervisorLog() (*os.File, error) {
	f, err := os.OpenFile(m.Path("supervisor.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if isOfDisk(err) {
		return os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	}
	return f, err
}

// Read decodes a JSON record. A version that the disk has not accepted yet takes precedence.
func (m Machine) Read(name string, into any) error {
	path := m.UnsavedPath(name) // first, because save writes to the disk before it deletes
	text, err := rawfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		path = m.Path(name)
		text, err = rawfile.Read(path)
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// Write atomically replaces a file and syncs it to disk. Only root can read the file, because it has secrets. If the
// disk is full, it uses the space held by reserve, so that the end of a machine can always be recorded.
func (m Machine) Write(name string, from any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return replace.FromReserve(m.Path(name), m.Path(reserveFile), text)
}

// SetEnding stores how a machine or process ended, if necessary in memory.
func (m Machine) SetEnding(ending any) error {
	text, err := json.Marshal(ending)
	if err != nil {
		return err
	}
	err = m.orUnsaved("exit.json", text, replace.FromReserve(m.Path("exit.json"), m.Path(reserveFile), text))
	if err == nil {
		_ = os.Remove(m.Path(shim.OutcomeFile)) // if it stays, it matches no later process
	}
	return err
}

// reserveFile occupies disk space for the machine's last record.
const reserveFile = "reserve"

// Reserve occupies the disk space for the machine's last record.
func (m Machine) Reserve() error { return replace.Reserve(m.Path(reserveFile)) }

// SetProgress stores what runs of a machine or process. It does not sync: after a power failure, it no longer runs
// anyway.
func (m Machine) SetProgress(progress any) error { return m.ReplaceOrKeep(ProgressFile, progress) }

// ReplaceOrKeep is Replace, but stores the record in memory if the disk refuses it.
func (m Machine) ReplaceOrKeep(name string, from any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return m.orUnsaved(name, text, m.Replace(name, from))
}

// Replace atomically replaces a file without syncing it to disk.
func (m Machine) Replace(name string, from any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	err = replace.Unsynced(m.Path(name), text)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return replace.File(m.Path(name), text)
	}
	return err
}

// TryLock acquires the machine's lock file, or returns nil if another process holds it. The lock belongs to the open
// file: it is released when all copies of the descriptor are closed, including those in other processes.
func (m Machine) TryLock() (*os.File, error) {
	if held, err := m.Held(); err != nil || held { // closing a writer would trigger Watch
		return nil, err
	}
	kind := int16(unix.F_WRLCK)
	f, err := os.OpenFile(m.LockPath(), os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, unix.EROFS) { // a read lock also excludes supervisors, and the driver's other calls hold its keys
		kind = unix.F_RDLCK
		f, err = os.Open(m.LockPath())
	}
	if err != nil {
		return nil, err
	}
	err = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind})
	if err == nil {
		return f, nil
	}
	_ = f.Close()
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		return nil, nil
	}
	return nil, fmt.Errorf("lock %s: %w", m.LockPath(), err)
}

// Held reports whether a process holds the lock. It opens the file read-only, because Watch reports each closing of a
// writer as an end.
func (m Machine) Held() (bool, error) {
	fd, err := rawfile.Open(m.LockPath())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer unix.Close(fd)
	probe := unix.Flock_t{Type: unix.F_WRLCK}
	err = unix.FcntlFlock(uintptr(fd), unix.F_OFD_GETLK, &probe)
	return probe.Type != unix.F_UNLCK, err
}

// HostBoot returns the kernel's ID of the current boot.
func HostBoot() (string, error) {
	text, err := rawfile.Read("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(text)), err
}

// Device is a device of the node in a machine. The machine gets its own file, so that it cannot change the node's.
type Device struct {
	Path   string `json:"path"` // in the machine
	Number uint64 `json:"number"`
	Mode   uint32 `json:"mode"`
	UID    int    `json:"uid"`
	GID    int    `json:"gid"`
}
