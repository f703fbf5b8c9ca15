package driver

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Health is the optional ability to detect problems of the host and inside running machines.
type Health interface {
	// Problems returns the current problems of the host's disk and memory. It is quick.
	Problems(ctx context.Context) []model.NodeConditionInput
	// FailedUnits returns a notice for each machine whose systemd has failed units. It queries every machine, which may
	// take seconds.
	FailedUnits(ctx context.Context) []model.NodeConditionInput
}

// Disks is the optional ability to measure and limit the disk space of machines.
type Disks interface {
	// DiskUsage returns the bytes on the host that a machine has written to its own disk, without its image and its
	// volumes. For a large disk it may take minutes, with little load on the host. ErrNotFound: the machine does not
	// exist.
	DiskUsage(ctx context.Context, machine string) (int64, error)
	// DiskLimits returns an error with the remedy if the host cannot limit disks, else nil. On such a host, launching a
	// machine with a limit fails: the limit is never ignored.
	DiskLimits(ctx context.Context) error
}

// Stats is the optional ability to measure the CPU and memory usage of machines.
type Stats interface {
	// Stats returns the usage of each running machine by its name. Machines that cannot be measured are left out.
	Stats(ctx context.Context) (map[string]Usage, error)
}

// Usage is the CPU and memory usage of a machine.
type Usage struct {
	CPU        time.Duration // total since its start, of all cores
	Memory     int64         // bytes, including the page cache
	Cache      int64         // the part of Memory that the kernel can reclaim
	MemoryPeak int64         // highest Memory so far, in bytes; 0: the kernel does not report it
}

// MemoryPool is the optional ability to limit the memory of all machines together.
type MemoryPool interface {
	// LimitTotalMemory limits present and future machines to offeredMB. Where other processes count against the same
	// limit, the driver may raise it up to ceilingMB. It ends no machine for a lower limit, and logs failures.
	LimitTotalMemory(ctx context.Context, offeredMB, ceilingMB int)
}

// Leases is the optional ability to end a machine whose Spec has a Lease when that is not renewed, also while the agent
// does not run. The machine is then Exited with the reason model.LeaseExpired.
type Leases interface {
	// LeaseClock returns the time since a fixed moment. It cannot be set, and advances while the host is suspended.
	LeaseClock() time.Duration
	// RenewLeases sets the ends of leases, by LeaseClock and by machine. The machines need not exist yet. It does not
	// renew the lease of a live machine after its end.
	RenewLeases(ctx context.Context, ends map[string]time.Duration) error
}

// UserNamespaces is the optional ability to apply Spec.Runtime.UserNamespace.
type UserNamespaces interface {
	// CheckUserNamespaces returns an error with the remedy if the host cannot give machines a user namespace. On such a
	// host, their launch fails: the setting is never ignored.
	CheckUserNamespaces() error
}
