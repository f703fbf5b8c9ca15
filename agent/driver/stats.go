package driver

import (
	"context"
	"time"
)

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
