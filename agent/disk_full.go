package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/model"
)

const (
	// startParts is the share of the disk's reserve for the start of the agent on a full disk.
	startParts = 4
	// rankLimit limits the measurement of one disk or volume for the ranking, which then counts what it has seen.
	rankLimit = 5 * time.Second
	rankWalks = 8
	// namedUsers is the number of apps that DISK_FULL names.
	namedUsers = 3
	// headStart is the time that other instances get for their services, before the largest user of a full disk starts.
	headStart = 10 * time.Second
)

// diskUser is an app or a plain instance, with the space that its disks and writable volumes take.
type diskUser struct {
	name      string
	bytes     int64
	isPartial bool // a measurement was cut short
}

// diskRanking has the largest users of a full disk.
type diskRanking struct {
	mu       sync.Mutex
	users    []diskUser // the largest first
	launched time.Time  // when an instance was last started again
}

func diskUserOf(project, app, instance string) string {
	if app == "" {
		return "instance " + instance
	}
	return "app " + model.AppPath(project, app)
}

// keepDiskReserve holds disk space back, and ranks the users of the disk while that is full, until ctx ends.
func (a *Agent) keepDiskReserve(ctx context.Context) error {
	if _, ok := a.options.Driver.(driver.Disks); !ok {
		return nil
	}
	var schedule loop.DiskSchedule
	for pause := time.Second; delay.Sleep(ctx, pause); pause = delay.Aligned(a.interval()) {
		diskreserve.Fill(a.options.StateDir)
		if began := time.Now(); !a.isDiskFull("disks") && !a.isDiskFull("volumes") {
			schedule = loop.DiskSchedule{}
			a.ranking.update(nil)
		} else if schedule.Due(began) {
			a.ranking.update(a.rankDiskUsers(ctx))
			schedule.ScheduleNext(began)
		}
	}
	return nil
}

// isDiskFull examines a part of the state directory, which may be a disk of its own.
func (a *Agent) isDiskFull(part string) bool {
	return model.CodeOf(diskreserve.CheckRoom(filepath.Join(a.options.StateDir, part), 0)) == model.Limit
}

// rankDiskUsers measures what all machines have on full disks. An app that has filled one has often crashed.
func (a *Agent) rankDiskUsers(ctx context.Context) []diskUser {
	disks, hasDisks := a.options.Driver.(driver.Disks)
	volumes, hasVolumes := a.options.Driver.(driver.VolumeSizes)
	hasDisks, hasVolumes = hasDisks && a.isDiskFull("disks"), hasVolumes && a.isDiskFull("volumes")
	if !hasDisks && !hasVolumes {
		return nil
	}
	var mu sync.Mutex
	var walks errgroup.Group
	walks.SetLimit(rankWalks)
	users, seen := map[string]diskUser{}, map[[2]string]bool{}
	add := func(user, object string, usage func(context.Context, string) (int64, error)) {
		if seen[[2]string{user, object}] {
			return
		}
		seen[[2]string{user, object}] = true
		walks.Go(func() error {
			limited, cancel := context.WithTimeout(ctx, rankLimit)
			defer cancel()
			bytes, err := usage(limited, object)
			wasCutShort := err != nil && limited.Err() != nil
			mu.Lock()
			defer mu.Unlock()
			users[user] = diskUser{user, users[user].bytes + bytes, users[user].isPartial || wasCutShort}
			return nil
		})
	}
	machines, _ := a.options.Driver.List(ctx) // reported by other parts of the agent
	for _, m := range machines {
		user := diskUserOf(m.Spec.Project, m.Spec.App, m.Spec.Instance)
		if hasDisks && m.Spec.Root == nil {
			add(user, m.Spec.Machine, disks.DiskUsage)
		}
		for _, mount := range m.Spec.Mounts() {
			if hasVolumes && mount.Name != "" && !mount.ReadOnly {
				add(user, mount.Name, volumes.VolumeUsage)
			}
		}
	}
	_ = walks.Wait()
	return largestUsers(users)
}

// largestUsers leaves out those that are small beside the first.
func largestUsers(users map[string]diskUser) []diskUser {
	all := slices.SortedFunc(maps.Values(users), func(x, y diskUser) int {
		return cmp.Or(cmp.Compare(y.bytes, x.bytes), strings.Compare(x.name, y.name))
	})
	for k, u := range all {
		if k == namedUsers || u.bytes < max(1<<20, all[0].bytes/10) {
			return all[:k]
		}
	}
	return all
}

// update ignores small changes of sizes, because each new text of a condition costs a commit.
func (r *diskRanking) update(users []diskUser) {
	r.mu.Lock()
	defer r.mu.Unlock()
	similar := func(x, y diskUser) bool {
		return x.name == y.name && x.isPartial == y.isPartial && max(x.bytes-y.bytes, y.bytes-x.bytes) < x.bytes/10
	}
	if !slices.EqualFunc(r.users, users, similar) {
		r.users = users
	}
}

// addTo names the users in the condition DISK_FULL.
func (r *diskRanking) addTo(found []model.NodeConditionInput) []model.NodeConditionInput {
	r.mu.Lock()
	defer r.mu.Unlock()
	var users []string
	for _, u := range r.users {
		size := fmt.Sprintf("%d MiB", mebibytes(u.bytes))
		if u.isPartial {
			size = "at least " + size
		}
		users = append(users, u.name+" takes "+size)
	}
	for k, c := range found {
		if c.Code == model.DiskFull && len(users) > 0 {
			found[k].Message = strings.Join(users, ", ") + ", and " + c.Message
		}
	}
	return found
}

// awaitTurn holds the largest user of a full disk back after a boot, until the other instances have started. It would
// take the space that they get from the reserve. awaitTurn reports whether the step may continue.
func (a *Agent) awaitTurn(ctx context.Context, s step) bool {
	if s.verb != relaunch {
		return true
	}
	r := &a.ranking
	for began := time.Now(); ; {
		r.mu.Lock()
		largest := len(r.users) > 0 && r.users[0].name == diskUserOf(s.wanted.Project, s.wanted.App, string(s.wanted.ID))
		left := headStart - min(time.Since(began), time.Since(r.launched))
		r.mu.Unlock()
		if !largest || left <= 0 {
			return true
		}
		if !delay.Sleep(ctx, left) {
			return false
		}
	}
}

// makeRoomForRelaunch frees a part of the reserve if the disk has no space left.
func (a *Agent) makeRoomForRelaunch() {
	diskreserve.Release(a.options.StateDir, 1)
	a.ranking.mu.Lock()
	defer a.ranking.mu.Unlock()
	a.ranking.launched = time.Now()
}
