package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
)

// Group is a cgroup, with its directory in each hierarchy. As JSON it can be passed to another process.
type Group struct {
	Dirs map[string]string `json:"dirs"` // by controller; "" is cgroup2
	V2   bool              `json:"v2"`   // the controllers are in cgroup2
	Base string            `json:"base"` // group in cgroup2 from which controllers are enabled downwards
	// Inner is set for a group inside that of a machine. Create then fails if the machine's group is gone, instead of
	// bringing it back for good.
	Inner bool `json:"inner,omitempty"`
	// Limits are set by Create, unless they are zero.
	Limits Limits `json:"limits,omitzero"`
}

// all returns the directories without duplicates: v1 controllers may share a hierarchy.
func (g Group) all() []string {
	return cgroupfs.Of(g.Dirs).Dirs
}

// Create creates the group, unless it exists.
func (g Group) Create() error {
	for _, dir := range g.all() {
		if g.Inner {
			if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
				return fmt.Errorf("create cgroup: %w", err)
			}
			continue
		}
		err := os.MkdirAll(dir, 0o755)
		for range 3 { // another process may have removed an empty parent just now
			if !errors.Is(err, fs.ErrNotExist) {
				break
			}
			err = os.MkdirAll(dir, 0o755)
		}
		if err != nil {
			return fmt.Errorf("create cgroup: %w", err)
		}
	}
	if g.V2 {
		err := g.delegate()
		if errors.Is(err, unix.EBUSY) && g.Inner && filepath.Base(g.Parent().Dirs[unified]) == payloadGroup {
			err = g.vacatePayload()
		}
		if err != nil {
			return err
		}
	}
	if g.Limits == (Limits{}) {
		return nil
	}
	// A booted systemd may turn off the controller at any time. The quota of the machine still binds.
	if err := g.LimitCPU(g.Limits); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return g.LimitSpace(g.Limits)
}

// delegate enables the controllers for the group, level by level from Base.
func (g Group) delegate() error {
	rel, err := filepath.Rel(g.Base, g.Dirs[unified])
	if err != nil {
		return err
	}
	dir := g.Base
	for part := range strings.SplitSeq(rel, string(filepath.Separator)) {
		err := cgroupfs.Write(filepath.Join(dir, "cgroup.subtree_control"), "+"+strings.Join(controllers(), " +"))
		if errors.Is(err, unix.EBUSY) {
			return fmt.Errorf("cgroup %s contains processes, so its controllers cannot be delegated: "+
				"run the agent as a separate unit with Delegate=yes: %w", dir, err)
		}
		if err != nil {
			return err
		}
		dir = filepath.Join(dir, part)
	}
	return nil
}

// Parent returns the group that contains this one.
func (g Group) Parent() Group {
	up := Group{V2: g.V2, Base: g.Base, Dirs: map[string]string{}}
	for controller, dir := range g.Dirs {
		up.Dirs[controller] = filepath.Dir(dir)
	}
	return up
}

// Join moves a process into the group.
func (g Group) Join(pid int) error {
	for _, dir := range g.all() {
		if err := cgroupfs.Write(filepath.Join(dir, "cgroup.procs"), strconv.Itoa(pid)); err != nil {
			return fmt.Errorf("join cgroup: %w", err)
		}
	}
	return nil
}

// StepAside moves this process from the group into a group of that name inside it. Afterwards the group can enable
// controllers for others inside it, which cgroup2 forbids for a group with processes. On v1 it does nothing.
func (g Group) StepAside(name string) error {
	if !g.V2 {
		return nil
	}
	return moveDown(g.Dirs[unified], name)
}

// Has reports whether a process is in the group, or in one inside it, in every hierarchy with limits.
func (g Group) Has(pid int) (bool, error) {
	for _, dir := range g.limited() {
		pids, err := cgroupfs.Procs(dir)
		if err != nil {
			return false, err
		}
		if !slices.Contains(pids, pid) {
			return false, nil
		}
	}
	return true, nil
}

// Processes returns the sorted PIDs in the group and those inside it. A group that does not exist has none.
func (g Group) Processes() ([]int, error) { return cgroupfs.Of(g.Dirs).Processes() }

// limited returns the directories in the hierarchies that have the controllers, without duplicates.
func (g Group) limited() []string {
	if g.V2 {
		return []string{g.Dirs[unified]}
	}
	var dirs []string
	for _, controller := range controllers() {
		dirs = append(dirs, g.Dirs[controller])
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// Kill kills all processes of the group except the caller, and waits up to 5 s until they have ended. A group that does
// not exist has none.
func (g Group) Kill() error { return cgroupfs.Of(g.Dirs).Kill() }

// Remove removes the group and all groups inside it. It waits up to 2 s for processes that are ending. Removing a group
// that does not exist is no error.
func (g Group) Remove() error { return cgroupfs.Of(g.Dirs).Remove() }

// RemoveEmpty removes the group unless it is in use.
func (g Group) RemoveEmpty() {
	for _, dir := range g.all() {
		_ = unix.Rmdir(dir)
	}
}

// Below returns a group inside this one. The limits of both apply to it. It creates nothing.
func (g Group) Below(name string) Group {
	down := Group{V2: g.V2, Base: g.Dirs[unified], Dirs: map[string]string{}, Inner: true}
	for controller, dir := range g.Dirs {
		down.Dirs[controller] = filepath.Join(dir, name)
	}
	return down
}

// Here returns the group that the process is in now, so that the process can return to it.
func Here() (Group, error) {
	own, err := locate("")
	if err != nil {
		return Group{}, err
	}
	return Group{Dirs: own.dirs}, nil
}
