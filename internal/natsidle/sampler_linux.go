package natsidle

import (
	_ "unsafe" // for go:linkname

	_ "github.com/nats-io/nats-server/v2/server/pse" // has the variable
)

//go:linkname statFile github.com/nats-io/nats-server/v2/server/pse.procStatFile
var statFile string

// StopSampler ends the timer with which nats-server measures the CPU usage of every process that links it, once a
// second. Its monitoring, which muster does not use, then reports no CPU or memory.
//
//go:norace
func StopSampler() {
	// The sampler ends when it cannot open the file. It may be running, so only one word changes: the length.
	statFile = statFile[:0]
}
