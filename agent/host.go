package agent

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/agent/internal/usage"
	"github.com/muster-cloud/muster/model"
)

const (
	// The memory that a node reserves for itself: a tenth, but at least leastReserve, in MiB.
	leastReserve = 256
	reservePart  = 10
)

// fill sets missing options to values of the host.
func (o *Options) fill() error {
	hostname, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("read the hostname: %w", err)
	}
	o.hostname = hostname
	if err := o.name(); err != nil {
		return err
	}
	if o.CPUs <= 0 {
		o.CPUs = runtime.NumCPU()
	}
	if o.MemoryMB <= 0 {
		if o.MemoryMB, err = offeredMemory(); err != nil {
			return err
		}
	}
	if o.BootID == "" {
		text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
		if err != nil {
			return fmt.Errorf("read the boot id: %w", err)
		}
		o.BootID = strings.TrimSpace(string(text))
	}
	return nil
}

// name sets the node's ID. A node that has joined keeps the name to which its key belongs, even if its hostname has
// changed. CONFLICT: another agent runs with this state directory.
func (o *Options) name() error {
	if o.Credentials != nil && o.Credentials.NodeID() != "" {
		joined := o.Credentials.NodeID()
		if o.ID != "" && o.ID != joined {
			if identity.AtWork(o.StateDir) {
				return identity.InUseError(o.StateDir) // a second agent was started, not the same one with a new name
			}
			return model.InvalidField("id", "this machine joined as node %s, not as %s: omit --id; to rename the node, run muster node forget %s and muster token create with an ADMIN key, then muster agent --id %s --join TOKEN@HOST on this machine", joined, o.ID, joined, o.ID)
		}
		o.ID = joined
	}
	o.ID = cmp.Or(o.ID, model.NodeID(o.hostname))
	return nil
}

// AtWork reports whether an agent uses a state directory. It is false if this user may not read the agent's lock.
func AtWork(dir string) bool { return identity.AtWork(dir) }

// offeredMemory returns the host's memory minus the reserve, in MiB.
func offeredMemory() (int, error) {
	total, err := usage.TotalMemory()
	if err != nil {
		return 0, fmt.Errorf("%w; set the memory for instances with --memory", err)
	}
	return max(total-max(total/reservePart, leastReserve), 1), nil
}

// limitTotalMemory keeps all instances together within the memory that the node offers. Even if it offers more than
// the host has, some memory is left for the agent and the server.
func (a *Agent) limitTotalMemory(ctx context.Context) {
	pool, ok := a.options.Driver.(driver.MemoryPool)
	if !ok {
		return
	}
	ceiling := a.options.MemoryMB
	if total, err := usage.TotalMemory(); err == nil {
		ceiling = max(min(max(a.options.MemoryMB, total-total/reservePart), total-leastReserve), total/2)
	}
	pool.LimitTotalMemory(ctx, a.options.MemoryMB, ceiling)
}

// unitsInterval is the interval between two examinations of the units in instances. Each starts a process per instance.
const unitsInterval = time.Minute

// monitorHost looks for problems of the host until ctx ends. The heartbeats report them.
func (a *Agent) monitorHost(ctx context.Context) error {
	if host, ok := a.options.Driver.(driver.Health); ok {
		a.conditions.Poll(ctx, "host", a.interval, func(ctx context.Context) []model.NodeConditionInput {
			found := host.Problems(ctx)
			if slices.ContainsFunc(found, isSlowBoot) {
				a.passDue.Raise() // no event tells that a boot has begun to hang
			}
			return append(a.disk.NameUsers(found), a.volumes.FindWithheld()...)
		})
	}
	return nil
}

func isSlowBoot(condition model.NodeConditionInput) bool { return condition.Code == model.SlowBoot }

// monitorUnits looks for failed units inside instances until ctx ends.
func (a *Agent) monitorUnits(ctx context.Context) error {
	if host, ok := a.options.Driver.(driver.Health); ok {
		a.conditions.Poll(ctx, "units", func() time.Duration { return unitsInterval }, host.FailedUnits)
	}
	return nil
}
