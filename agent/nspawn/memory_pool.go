package nspawn

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"

	systemd "github.com/coreos/go-systemd/v22/dbus"

	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/systemdconn"
)

// supervisorsMB is the allowance for the supervisors of a machine, where they run beside its group.
const supervisorsMB = 8

// memoryPool is the limit of the group that contains all machines.
type memoryPool struct {
	mu                   sync.Mutex
	offeredMB, ceilingMB int // 0: no limit
}

// LimitTotalMemory implements driver.MemoryPool.
func (d *Driver) LimitTotalMemory(ctx context.Context, offeredMB, ceilingMB int) {
	d.pool.mu.Lock()
	d.pool.offeredMB, d.pool.ceilingMB = offeredMB, ceilingMB
	d.pool.mu.Unlock()
	names, _ := d.names() // the next launch sets the limit too
	for _, name := range names {
		if r, err := d.machine(name).Record(); err == nil && !d.machine(name).Has("exit.json") {
			d.limitPool(ctx, r)
			return
		}
	}
}

// limitPool limits the group above that of a machine. That group comes and goes with the machines in it.
func (d *Driver) limitPool(ctx context.Context, r machine.Record) {
	d.pool.mu.Lock()
	defer d.pool.mu.Unlock()
	if d.pool.offeredMB == 0 {
		return
	}
	group := r.Group.Parent()
	limit := int64(d.poolLimitMB(r, group)) << 20
	if group.MemoryLimit() == limit {
		return
	}
	var err error
	switch used, _ := group.Usage(); { // a group that does not exist yet uses nothing
	case used.Memory-used.Cache > limit:
		err = errors.New("the instances already use more")
	case r.Unit == "":
		err = group.LimitMemory(limit)
	default:
		err = systemdconn.Call(ctx, func(ctx context.Context, conn *systemd.Conn) error {
			slice := d.opts.CgroupPrefix + ".slice"
			return conn.SetUnitPropertiesContext(ctx, slice, true, systemdconn.Property("MemoryMax", uint64(limit)))
		})
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && ctx.Err() == nil {
		d.opts.Logger.Warn("the memory of all instances together cannot be limited", "mib", limit>>20, "err", err)
	}
}

func (d *Driver) poolLimitMB(r machine.Record, group cgroup.Group) int {
	children := group.Children() // before the names, because a machine exists before its group
	names, _ := d.names()        // without them, the ceiling applies
	for _, child := range children {
		name := strings.TrimSuffix(strings.TrimPrefix(child, d.opts.CgroupPrefix+"-"), ".service")
		if !strings.HasPrefix(child, "_") && !slices.Contains(names, name) && !slices.Contains(names, child) {
			return d.pool.ceilingMB // another agent of the host has the same prefix
		}
	}
	limit := d.pool.offeredMB
	if r.Unit == "" {
		limit += supervisorsMB * len(names)
	}
	return min(limit, d.pool.ceilingMB)
}
