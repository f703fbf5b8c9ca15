package volumes

import "github.com/muster-cloud/muster/agent/nspawn"

// The optional abilities of the real driver, which this package must not import.
var (
	_ fillHost   = (*nspawn.Driver)(nil)
	_ volumeHost = (*nspawn.Driver)(nil)
)
