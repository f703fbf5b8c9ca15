package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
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
	return slices.Compact(slices.Sorted(maps.Values(g.Dirs)))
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
	for _, part := range strings.Split(rel, string(filepath.Separator)) {
		err := write(filepath.Join(dir, "cgroup.subtree_control"), "+"+strings.Join(controllers(), " +"))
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
		if err := write(filepath.Join(dir, "cgroup.procs"), strconv.Itoa(pid)); err != nil {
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
		pids, err := procs(dir)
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
func (g Group) Processes() ([]int, error) {
	var pids []int
	for _, dir := range g.all() {
		more, err := procs(dir)
		if err != nil {
			return nil, err
		}
		pids = append(pids, more...)
	}
	slices.Sort(pids)
	return slices.Compact(pids), nil
}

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
func (g Group) Kill() error {
	self := os.Getpid()
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(2 * time.Millisecond) {
		all, err := g.Processes()
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(slices.Clone(all), func(pid int) bool { return pid == self })
		if len(others) == 0 {
			return nil
		}
		if dir, ok := g.Dirs[unified]; ok && len(others) == len(all) {
			_ = write(filepath.Join(dir, "cgroup.kill"), "1") // since Linux 5.14; the loop below kills the rest
		}
		for _, pid := range others {
			if err := unix.Kill(pid, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("kill process %d: %w", pid, err)
			}
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("processes %v of cgroup %s are still running after SIGKILL", others, g.all()[0])
		}
	}
}

// Remove removes the group and all groups inside it. It waits up to 2 s for processes that are ending. Removing a group
// that does not exist is no error.
func (g Group) Remove() error {
	for deadline := time.Now().Add(2 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		var errs []error
		for _, dir := range g.all() {
			errs = append(errs, removeTree(dir))
		}
		err := errors.Join(errs...)
		if err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// RemoveEmpty removes the group unless it is in use.
func (g Group) RemoveEmpty() {
	for _, dir := range g.all() {
		_ = unix.Rmdir(dir)
	}
}

func removeTree(dir string) error {
	dirs, err := tree(dir)
	if err != nil {
		return err
	}
	for _, dir := range slices.Backward(dirs) {
		if err := unix.Rmdir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove cgroup %s: %w", dir, err)
		}
	}
	return nil
}

// tree returns a directory and all directories below it, parents first.
func tree(dir string) ([]string, error) {
	var dirs []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // removed meanwhile
		}
		if err == nil && entry.IsDir() {
			dirs = append(dirs, path)
		}
		return err
	})
	return dirs, err
}

func procs(dir string) ([]int, error) {
	dirs, err := tree(dir)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, dir := range dirs {
		text, err := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENODEV) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, field := range strings.Fields(string(text)) {
			pid, err := strconv.Atoi(field)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", dir, err)
			}
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// write writes a control file. It never creates one.
func write(path, value string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}
