// Package diskfull keeps a node working on a full disk. It holds disk space back for the agent and for instances that
// start again, names the largest users in the condition DISK_FULL, and lets the largest user start last after a boot.
package diskfull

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
	"github.com/muster-cloud/muster/agent/internal/usage"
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

// Options configure a Guard. All fields are required.
type Options struct {
	Driver   driver.Driver
	StateDir string
	Interval func() time.Duration // of heartbeats
}

// Guard keeps the reserve, and knows the largest users of a full disk. Its methods are safe for concurrent use.
type Guard struct {
	options Options

	mu       sync.Mutex
	users    []diskUser // the largest first
	launched time.Time  // when an instance was last started again
}

// NewGuard returns a Guard. Run does its work.
func NewGuard(o Options) *Guard { return &Guard{options: o} }

// MakeRoomForStart frees a part of the reserve for the start of the agent, if the disk has no space left.
func (g *Guard) MakeRoomForStart() { diskreserve.Release(g.options.StateDir, startParts) }

// Rank finds the largest users of the disk, if that is full.
func (g *Guard) Rank(ctx context.Context) { g.update(g.rankDiskUsers(ctx)) }

func diskUserOf(project, app, instance string) string {
	if app == "" {
		return "instance " + instance
	}
	return "app " + model.AppPath(project, app)
}

// Run holds disk space back, and ranks the users of the disk while that is full, until ctx ends.
func (g *Guard) Run(ctx context.Context) error {
	if _, ok := g.options.Driver.(driver.Disks); !ok {
		return nil
	}
	var schedule loop.DiskSchedule
	for pause := time.Second; delay.Sleep(ctx, pause); pause = delay.Aligned(g.options.Interval()) {
		diskreserve.Fill(g.options.StateDir)
		if began := time.Now(); !g.isDiskFull("disks") && !g.isDiskFull("volumes") {
			schedule = loop.DiskSchedule{}
			g.update(nil)
		} else if schedule.Due(began) {
			g.Rank(ctx)
			schedule.ScheduleNext(began)
		}
	}
	return nil
}

// isDiskFull examines a part of the state directory, which may be a disk of its own.
func (g *Guard) isDiskFull(part string) bool {
	return model.CodeOf(diskreserve.CheckRoom(filepath.Join(g.options.StateDir, part), 0)) == model.Limit
}

// rankDiskUsers measures what all machines have on full disks. An app that has filled one has often crashed.
func (g *Guard) rankDiskUsers(ctx context.Context) []diskUser {
	disks, hasDisks := g.options.Driver.(driver.Disks)
	volumes, hasVolumes := g.options.Driver.(driver.VolumeSizes)
	hasDisks, hasVolumes = hasDisks && g.isDiskFull("disks"), hasVolumes && g.isDiskFull("volumes")
	if !hasDisks && !hasVolumes {
		return nil
	}
	var mu sync.Mutex
	var walks errgroup.Group
	walks.SetLimit(rankWalks)
	users, seen := map[string]diskUser{}, map[[2]string]bool{}
	add := func(user, object string, measure func(context.Context, string) (int64, error)) {
		if seen[[2]string{user, object}] {
			return
		}
		seen[[2]string{user, object}] = true
		walks.Go(func() error {
			limited, cancel := context.WithTimeout(ctx, rankLimit)
			defer cancel()
			bytes, err := measure(limited, object)
			wasCutShort := err != nil && limited.Err() != nil
			mu.Lock()
			defer mu.Unlock()
			users[user] = diskUser{user, users[user].bytes + bytes, users[user].isPartial || wasCutShort}
			return nil
		})
	}
	machines, _ := g.options.Driver.List(ctx) // reported by other parts of the agent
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
func (g *Guard) update(users []diskUser) {
	g.mu.Lock()
	defer g.mu.Unlock()
	similar := func(x, y diskUser) bool {
		return x.name == y.name && x.isPartial == y.isPartial && max(x.bytes-y.bytes, y.bytes-x.bytes) < x.bytes/10
	}
	if !slices.EqualFunc(g.users, users, similar) {
		g.users = users
	}
}

// NameUsers names the users in the condition DISK_FULL.
func (g *Guard) NameUsers(found []model.NodeConditionInput) []model.NodeConditionInput {
	g.mu.Lock()
	defer g.mu.Unlock()
	var users []string
	for _, u := range g.users {
		size := fmt.Sprintf("%d MiB", usage.Mebibytes(u.bytes))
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

// AwaitTurn holds the largest user of a full disk back after a boot, until the other instances have started. It would
// take the space that they get from the reserve. AwaitTurn reports whether the start may continue.
func (g *Guard) AwaitTurn(ctx context.Context, wanted *model.Assignment) bool {
	user := diskUserOf(wanted.Project, wanted.App, string(wanted.ID))
	for began := time.Now(); ; {
		g.mu.Lock()
		largest := len(g.users) > 0 && g.users[0].name == user
		left := headStart - min(time.Since(began), time.Since(g.launched))
		g.mu.Unlock()
		if !largest || left <= 0 {
			return true
		}
		if !delay.Sleep(ctx, left) {
			return false
		}
	}
}

// MakeRoomForRelaunch frees a part of the reserve if the disk has no space left.
func (g *Guard) MakeRoomForRelaunch() {
	diskreserve.Release(g.options.StateDir, 1)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.launched = time.Now()
}
