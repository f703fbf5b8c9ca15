// Package smallheap keeps the memory of muster-init and muster-shim small. Whatever GOGC says, Go lets a heap grow by
// over 1 MiB between two collections, which is more than all else that these programs need.
package smallheap

import (
	"runtime"
	"runtime/debug"
	"time"
)

const (
	maxGarbage = 48 << 10               // bytes
	pause      = 100 * time.Millisecond // limits the CPU time of a busy program
)

// Environ returns the environment for such a program. Without it, Go takes memory for each core, and a kernel
// with transparent huge pages, such as Debian's, hands out the heap in steps of 2 MiB.
func Environ() []string { return []string{"GOMAXPROCS=1", "GODEBUG=disablethp=1"} }

// Trimmer collects garbage early. It is not safe for concurrent use.
type Trimmer struct {
	looked    time.Time
	allocated uint64 // bytes until the last collection
}

// Trim returns garbage to the kernel if enough has accumulated. Call it after work that repeats.
func (t *Trimmer) Trim() {
	if t.looked.IsZero() { // a program that only waits is smallest without any collection
		t.looked = time.Now()
	}
	if time.Since(t.looked) < pause {
		return
	}
	t.looked = time.Now()
	now := allocatedBytes()
	if t.allocated == 0 {
		t.allocated = now
	}
	if now-t.allocated > maxGarbage {
		t.allocated = now
		debug.FreeOSMemory()
	}
}

//go:noinline
func allocatedBytes() uint64 {
	var stats runtime.MemStats // too large for the stack of each caller
	runtime.ReadMemStats(&stats)
	return stats.TotalAlloc
}
