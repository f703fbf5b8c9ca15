package volumes

import (
	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/client"
)

// The optional abilities of a Registry.
var (
	_ copyRelay        = (*client.Client)(nil)
	_ restic.Transport = (*client.Client)(nil)
)
