package cgroup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/internal/sys/mounttable"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/model"
)

// unified is the key of the cgroup2 hierarchy, because /proc/PID/cgroup lists it without a controller.
const unified = ""

// delegateSubgroup is the name of the group for the agent process itself, inside that of its unit. systemd puts the
// agent there (DelegateSubgroup=), or MakeRoom does. A cgroup2 group with processes cannot enable controllers for
// groups inside it, so instances get their groups beside this one.
const delegateSubgroup = "agent"

// controllers returns the controllers that limits need.
func controllers() []string { return []string{"cpu", "memory", "pids"} }

// Own has the cgroups of this process, in each hierarchy that matters for limits.
type Own struct {
	dirs   map[string]string
	points map[string]mountPoint
	v2     bool
}

// Find reads the cgroups of this process from proc, a mounted procfs; empty means /proc. It returns UNAVAILABLE when a
// controller that limits need is not mounted, or not enabled for the process's group.
func Find(proc string) (*Own, error) {
	own, err := find(proc)
	if err != nil {
		return nil, err
	}
	if own.v2 {
		err = own.checkDelegation()
	}
	return own, err
}

// At returns the group at a path relative to the roots of the hierarchies, as systemd reports it. It creates nothing.
// It returns the same errors as Find, but does not check the controllers of the process's own group.
func At(proc, path string) (Group, error) {
	own, err := find(proc)
	if err != nil {
		return Group{}, err
	}
	g := Group{V2: own.v2, Base: own.points[unified].dir(filepath.Dir(path)), Dirs: map[string]string{}}
	for controller := range own.dirs {
		g.Dirs[controller] = own.points[controller].dir(path)
	}
	return g, nil
}

func find(proc string) (*Own, error) {
	own, err := locate(proc)
	if err != nil {
		return nil, err
	}
	return own, own.decide()
}

// locate reads the current groups of the process and the mounted hierarchies.
func locate(proc string) (*Own, error) {
	if proc == "" {
		proc = "/proc"
	}
	// Read the whole files at once: they would change between two reads if the process moved.
	groups, err := thread.ReadFile(filepath.Join(proc, "thread-self/cgroup"))
	if err != nil {
		return nil, fmt.Errorf("read the agent's cgroups: %w", err)
	}
	mounts, err := thread.ReadFile(filepath.Join(proc, "thread-self/mountinfo"))
	if err != nil {
		return nil, fmt.Errorf("mounts: %w", err)
	}
	own := &Own{dirs: map[string]string{}, points: mountPoints(mounttable.Parse(mounts))}
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) != 3 {
			continue
		}
		for controller := range strings.SplitSeq(fields[1], ",") {
			if point, ok := own.points[controller]; ok {
				own.dirs[controller] = point.dir(fields[2])
			}
		}
	}
	return own, nil
}

// decide chooses v1 (or hybrid) or v2, depending on which hierarchy has the controllers.
func (o *Own) decide() error {
	need := controllers()
	has := func(controller string) bool { return o.dirs[controller] != "" }
	if slices.ContainsFunc(need, has) {
		for _, controller := range need {
			if !has(controller) {
				return model.Errorf(model.Unavailable,
					"the cgroup controller %s is not mounted: mount it below /sys/fs/cgroup", controller)
			}
		}
		return nil
	}
	if !has(unified) {
		return model.Errorf(model.Unavailable, "no cgroup hierarchy is mounted: mount -t cgroup2 none /sys/fs/cgroup")
	}
	o.v2 = true
	if filepath.Base(o.dirs[unified]) == delegateSubgroup {
		o.dirs[unified] = filepath.Dir(o.dirs[unified])
	}
	return nil
}

// checkDelegation checks that groups inside the own group can have limits.
func (o *Own) checkDelegation() error {
	text, err := os.ReadFile(filepath.Join(o.dirs[unified], "cgroup.controllers"))
	if err != nil {
		return fmt.Errorf("read the controllers of the agent's cgroup: %w", err)
	}
	for _, controller := range controllers() {
		if !slices.Contains(strings.Fields(string(text)), controller) {
			return model.Errorf(model.Unavailable,
				"the agent's cgroup %s has no controller %s: run the agent as a unit with Delegate=yes",
				o.dirs[unified], controller)
		}
	}
	return nil
}

// Group returns a group inside the process's own group. It creates nothing.
func (o *Own) Group(name string) Group {
	g := Group{V2: o.v2, Base: o.dirs[unified], Dirs: map[string]string{}}
	for controller, dir := range o.dirs {
		g.Dirs[controller] = filepath.Join(dir, name)
	}
	return g
}

// Hasten makes the next moves between groups faster. After a pause, the first move waits some milliseconds for a kernel
// lock, and moves soon after it don't. Hasten takes that wait by moving the process to the group that it is already in.
// On v2 it does nothing.
func (o *Own) Hasten() error {
	if o.v2 {
		return nil
	}
	// Any hierarchy will do: they share the lock.
	return cgroupfs.Write(filepath.Join(o.dirs["pids"], "cgroup.procs"), strconv.Itoa(os.Getpid()))
}

// MakeRoom moves the process into a group inside its present one, so that the present one can enable controllers for
// groups inside it. It refuses when that has other processes, because the caller must not move them. On v1 it does
// nothing.
func (o *Own) MakeRoom() error {
	if !o.v2 {
		return nil
	}
	dir, self := o.dirs[unified], strconv.Itoa(os.Getpid())
	text, err := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
	if err != nil {
		return fmt.Errorf("read the processes of the agent's cgroup: %w", err)
	}
	for pid := range strings.FieldsSeq(string(text)) {
		if pid != self {
			return model.Errorf(model.Unavailable, "the agent's cgroup %s has other processes too, such as %s, so its controllers cannot be delegated: run the agent as a separate unit with Delegate=yes", dir, pid)
		}
	}
	return moveDown(dir, delegateSubgroup)
}

// moveDown moves the process into a group inside one of cgroup2.
func moveDown(dir, name string) error {
	below := filepath.Join(dir, name)
	if err := os.MkdirAll(below, 0o755); err != nil {
		return fmt.Errorf("create cgroup: %w", err)
	}
	if err := cgroupfs.Write(filepath.Join(below, "cgroup.procs"), strconv.Itoa(os.Getpid())); err != nil {
		return fmt.Errorf("join cgroup: %w", err)
	}
	return nil
}

type mountPoint struct{ root, path string }

// dir converts a path from /proc/thread-self/cgroup to a directory.
func (m mountPoint) dir(group string) string {
	if m.root != "/" {
		group = strings.TrimPrefix(group, m.root)
	}
	return filepath.Join(m.path, group)
}

// mountPoints returns the first mount point of each hierarchy that matters for limits.
func mountPoints(mounts []*mounttable.Mount) map[string]mountPoint {
	points := map[string]mountPoint{}
	note := func(controller string, point mountPoint) {
		if _, ok := points[controller]; !ok {
			points[controller] = point
		}
	}
	for _, m := range mounts {
		point := mountPoint{root: m.Root, path: m.Mountpoint}
		switch m.FSType {
		case "cgroup2":
			note(unified, point)
		case "cgroup":
			for option := range strings.SplitSeq(m.VFSOptions, ",") {
				if slices.Contains(controllers(), option) || option == "name=systemd" {
					note(option, point)
				}
			}
		}
	}
	return points
}
