package driver

import "context"

// MemoryPool is the optional ability to limit the memory of all machines together.
type MemoryPool interface {
	// LimitTotalMemory limits present and future machines to offeredMB. Where other processes count against the same
	// limit, the driver may raise it up to ceilingMB. It ends no machine for a lower limit, and logs failures.
	LimitTotalMemory(ctx context.Context, offeredMB, ceilingMB int)
}
