package agent

import (
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/nspawn"
)

// The optional abilities of the real parts that the agent must not import.
var (
	_ Relauncher                   = (*nspawn.Driver)(nil)
	_ interface{ Removed() int64 } = (*image.Puller)(nil)
)
