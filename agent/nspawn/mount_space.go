package nspawn

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/mounttable"
	"github.com/muster-cloud/muster/model"
)

const (
	// mountsKept is the time after which the mounts of a machine are listed again.
	mountsKept = time.Minute
	// mountPatience is the time after which the previous result stands for a file system that does not answer.
	mountPatience = 2 * time.Second
	// maxMounts limits the file systems of one machine that are examined.
	maxMounts = 64
)

// mountWatches has the watch of each running machine.
type mountWatches struct {
	mu        sync.Mutex
	byMachine map[string]*mountWatch
}

// mountWatch examines the file systems to which one machine can write.
type mountWatch struct {
	pending chan []model.NodeConditionInput // of the examination under way; nil: none
	found   []model.NodeConditionInput

	// Only the examination uses these.
	space    diskSpace
	leader   int
	points   []string
	listedAt time.Time
}

// mountProblems returns the instances that write to a full file system, other than those of the state directory.
func (d *Driver) mountProblems() (found []model.NodeConditionInput) {
	d.mounts.mu.Lock()
	defer d.mounts.mu.Unlock()
	watches := map[string]*mountWatch{}
	for m, r := range d.runningRecords() {
		w := d.mounts.byMachine[m.Name]
		if w == nil {
			w = &mountWatch{}
		}
		watches[m.Name] = w
		found = append(found, w.examineInTime(m, r)...)
	}
	d.mounts.byMachine = watches
	return found
}

// examineInTime abandons an examination that blocks, as on a network file system, and starts no other until it ends.
func (w *mountWatch) examineInTime(m machine.Machine, r machine.Record) []model.NodeConditionInput {
	if w.pending == nil {
		result := make(chan []model.NodeConditionInput, 1)
		w.pending = result
		go func() { result <- w.examineMounts(m, r) }()
	} else if len(w.pending) == 0 {
		return w.found
	}
	select {
	case w.found = <-w.pending:
		w.pending = nil
	case <-time.After(mountPatience):
	}
	return w.found
}

// examineMounts returns a condition for the first file system that is full.
func (w *mountWatch) examineMounts(m machine.Machine, r machine.Record) []model.NodeConditionInput {
	if time.Since(w.listedAt) > mountsKept {
		p, err := m.Progress()
		if err != nil || !p.Running {
			return nil
		}
		w.leader, w.listedAt = p.Leader.PID, time.Now()
		w.points = listWritableMounts(w.leader, m.State)
	}
	root, err := unix.Open(fmt.Sprintf("/proc/%d/root", w.leader), unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil { // it has ended, and may have started again
		w.listedAt = time.Time{}
		return nil
	}
	defer unix.Close(root)
	for _, point := range w.points {
		if point == "/" && r.Spec.DiskLimitMB == 0 { // it is on the disk of the state directory
			continue
		}
		fs, err := statMount(root, point)
		if err != nil {
			continue
		}
		if lack := w.space.findLack(point, &fs); lack.Code != "" {
			what, advice := describeMount(r, point, &fs)
			return []model.NodeConditionInput{{
				Code:          model.MountFull,
				Object:        r.Spec.Instance,
				Message:       fmt.Sprintf("%s %s; delete files there, or %s", what, lack.Text, advice),
				ReasonCode:    lack.Code,
				ReasonSubject: point,
			}}
		}
	}
	return nil
}

// statMount follows no link, because the machine may have replaced a directory by one.
func statMount(root int, point string) (fs unix.Statfs_t, err error) {
	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_SYMLINKS}
	fd, err := unix.Openat2(root, point, &how)
	if err != nil {
		return fs, err
	}
	defer unix.Close(fd)
	err = unix.Fstatfs(fd, &fs)
	return fs, err
}

// listWritableMounts returns one mount point of a process for each file system that is not one of the state directory.
func listWritableMounts(pid int, stateDir string) (points []string) {
	seen := map[uint64]bool{}
	for _, part := range stateParts() {
		var info unix.Stat_t
		if unix.Stat(filepath.Join(stateDir, part), &info) == nil {
			seen[info.Dev] = true
		}
	}
	for _, m := range mounttable.OfProcess(strconv.Itoa(pid)) {
		if len(points) == maxMounts {
			break
		}
		if device := mounttable.Device(m); !seen[device] && mounttable.IsWritable(m) && !isSystemMount(m.Mountpoint) {
			seen[device] = true
			points = append(points, m.Mountpoint)
		}
	}
	return points
}

func isSystemMount(point string) bool {
	isBelow := func(dir string) bool { return model.Within(point, dir) }
	return !isBelow("/dev/shm") && slices.ContainsFunc([]string{"/proc", "/sys", "/dev", "/run/host"}, isBelow)
}

// describeMount names the file system at a mount point, and says how it gets more room.
func describeMount(r machine.Record, point string, fs *unix.Statfs_t) (what, advice string) {
	if point == "/" && r.Spec.Root == nil {
		what = "the disk of instance " + r.Spec.Instance
		if r.Spec.App == "" { // only a new release can change the limit
			return what, "launch a new instance with a larger --disk"
		}
		return what, "raise its --disk"
	}
	what = model.Printable(point, 200) + " in instance " + r.Spec.Instance
	for _, v := range r.Spec.Mounts() {
		if v.Path == point && v.HostPath != "" {
			what = "the bind mount " + v.HostPath
		} else if v.Path == point {
			what = "the volume " + v.Name
		}
	}
	if fs.Type == unix.TMPFS_MAGIC {
		return "the tmpfs of " + what, "raise its size"
	}
	return "the disk of " + what, "enlarge the disk"
}
