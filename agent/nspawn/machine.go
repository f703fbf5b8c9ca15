package nspawn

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
	"github.com/muster-cloud/muster/internal/replace"
	"github.com/muster-cloud/muster/model"
)

// machine locates the files of a machine in the state directory.
type machine struct {
	state, name string
	reached     failpoint.Hook
}

// at reports that a step is complete, for tests.
func (m machine) at(step failpoint.Step) { m.reached.Reached(step, m.name) }

func (m machine) dir() string          { return filepath.Join(m.state, "machines", m.name) }
func (m machine) path(n string) string { return filepath.Join(m.dir(), n) }
func (m machine) files() shim.Dir      { return shim.Dir(m.dir()) }
func (m machine) lockPath() string     { return filepath.Join(m.state, "locks", m.name) }

// machineAt returns the machine for a directory that machine.dir returned.
func machineAt(dir string) machine {
	dir = filepath.Clean(dir)
	return machine{state: filepath.Dir(filepath.Dir(dir)), name: filepath.Base(dir)}
}

// record describes a launch. It is stored before anything runs.
type record struct {
	Spec         driver.Spec   `json:"spec"`
	Root         string        `json:"root"` // directory of the image
	Boot         bool          `json:"boot"` // boot the image's systemd
	Command      []string      `json:"command"`
	Disk         string        `json:"disk"`        // directory
	Binds        []bind        `json:"binds"`       // host files mounted into it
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
	Init    *initPlan           `json:"init,omitempty"`    // nil: process 1 is systemd, or a stub of systemd-nspawn
	Dropped model.CapabilitySet `json:"dropped,omitempty"` // from the default of systemd-nspawn
	Devices []device            `json:"devices,omitempty"`
	Gated   bool                `json:"gated,omitempty"` // the agent sends networkIsUp; earlier ones do not
}

// progress describes a live machine. The supervisor stores it.
type progress struct {
	Supervisor process   `json:"supervisor"`
	Nspawn     process   `json:"nspawn"`
	Leader     process   `json:"leader"`  // process 1 of the machine
	Payload    process   `json:"payload"` // its first child; none if systemd was booted
	Running    bool      `json:"running"`
	Started    time.Time `json:"started"`

	Capabilities model.CapabilitySet `json:"capabilities,omitempty"`
}

// ending describes how the payload ended.
type ending struct {
	Code   *int      `json:"code"`
	Reason string    `json:"reason"`
	OOM    bool      `json:"oom"`
	Cut    bool      `json:"cut"` // the launch was interrupted and can be retried
	Ended  time.Time `json:"ended"`
	// ReasonCode is missing in the records of older supervisors.
	ReasonCode model.ReasonCode `json:"reasonCode,omitempty"`
}

func (m machine) record() (r record, err error) { return r, m.read("machine.json", &r) }
func (m machine) ending() (e ending, err error) { return e, m.read("exit.json", &e) }
func (m machine) stopping() bool                { return m.has("stopping") }
func (m machine) released() bool                { return m.has("released") }
func (m machine) setReleased() error            { return m.mark("released") }
func (m machine) setStopping() error            { return m.mark("stopping") }

// mark creates an empty file.
func (m machine) mark(name string) error {
	return m.orUnsaved(name, nil, os.WriteFile(m.path(name), nil, 0o600))
}

// supervisorLog opens the file for the supervisor's error messages. On a disk that is read-only, they are dropped.
func (m machine) supervisorLog() (*os.File, error) {
	f, err := os.OpenFile(m.path("supervisor.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if isOfDisk(err) {
		return os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	}
	return f, err
}

func (m machine) read(name string, into any) error {
	path := m.unsavedPath(name) // first, because save writes to the disk before it deletes
	text, err := rawfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		path = m.path(name)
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

// write atomically replaces a file and syncs it to disk. Only root can read the file, because it has secrets. If the
// disk is full, it uses the space held by reserve, so that the end of a machine can always be recorded.
func (m machine) write(name string, from any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return replace.FromReserve(m.path(name), m.path(reserveFile), text)
}

// setEnding stores how a machine or process ended, if necessary in memory.
func (m machine) setEnding(ending any) error {
	text, err := json.Marshal(ending)
	if err != nil {
		return err
	}
	err = m.orUnsaved("exit.json", text, replace.FromReserve(m.path("exit.json"), m.path(reserveFile), text))
	if err == nil {
		_ = os.Remove(m.path(shim.OutcomeFile)) // if it stays, it matches no later process
	}
	return err
}

// reserveFile occupies disk space for the machine's last record.
const reserveFile = "reserve"

func (m machine) reserve() error { return replace.Reserve(m.path(reserveFile)) }

// setProgress stores what runs of a machine or process. It does not sync: after a power failure, it no longer runs
// anyway.
func (m machine) setProgress(progress any) error { return m.keep(progressFile, progress) }

// keep is replace, but stores the record in memory if the disk refuses it.
func (m machine) keep(name string, from any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return m.orUnsaved(name, text, m.replace(name, from))
}

// replace atomically replaces a file without syncing it to disk.
func (m machine) replace(name string, from any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	err = os.WriteFile(m.path(name+".new"), text, 0o600)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return errors.Join(os.Remove(m.path(name+".new")), replace.File(m.path(name), text))
	}
	if err != nil {
		return err
	}
	return os.Rename(m.path(name+".new"), m.path(name))
}

// tryLock acquires the machine's lock file, or returns nil if another process holds it. The lock belongs to the open
// file: it is released when all copies of the descriptor are closed, including those in other processes.
func (m machine) tryLock() (*os.File, error) {
	if held, err := m.held(); err != nil || held { // closing a writer would trigger Watch
		return nil, err
	}
	kind := int16(unix.F_WRLCK)
	f, err := os.OpenFile(m.lockPath(), os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, unix.EROFS) { // a read lock also excludes supervisors, and the driver's other calls hold its keys
		kind = unix.F_RDLCK
		f, err = os.Open(m.lockPath())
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
	return nil, fmt.Errorf("lock %s: %w", m.lockPath(), err)
}

// held reports whether a process holds the lock. It opens the file read-only, because Watch reports each closing of a
// writer as an end.
func (m machine) held() (bool, error) {
	fd, err := rawfile.Open(m.lockPath())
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

// hostBoot returns the kernel's ID of the current boot.
func hostBoot() (string, error) {
	text, err := rawfile.Read("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(text)), err
}
