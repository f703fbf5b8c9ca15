package isolate

import (
	"time"

	"github.com/prometheus/procfs"
)

// hasIdleProcessor watches the machine for a second, and reports whether a fifth of a processor was unused. It returns
// false at once when interrupt receives.
func hasIdleProcessor(interrupt <-chan struct{}) bool {
	before := idleSeconds()
	select {
	case <-interrupt:
		return false
	case <-time.After(time.Second):
		return idleSeconds()-before >= 0.2
	}
}

// idleSeconds returns the idle time of all processors since the boot, or 0 if it is unknown.
func idleSeconds() float64 {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	stat, _ := proc.Stat()
	return stat.CPUTotal.Idle
}
