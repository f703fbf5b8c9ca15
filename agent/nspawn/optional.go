package nspawn

import "github.com/muster-cloud/muster/agent/driver"

// The agent finds these abilities by type assertions.
var (
	_ driver.AppLogs       = (*Driver)(nil)
	_ driver.Artifacts     = (*Driver)(nil)
	_ driver.Attacher      = (*Driver)(nil)
	_ driver.Dialer        = (*Driver)(nil)
	_ driver.Disks         = (*Driver)(nil)
	_ driver.Exec          = (*Driver)(nil)
	_ driver.Health        = (*Driver)(nil)
	_ driver.Images        = (*Driver)(nil)
	_ driver.Leases        = (*Driver)(nil)
	_ driver.Listeners     = (*Driver)(nil)
	_ driver.Logs          = (*Driver)(nil)
	_ driver.MemoryPool    = (*Driver)(nil)
	_ driver.Mender        = (*Driver)(nil)
	_ driver.MountedFiles  = (*Driver)(nil)
	_ driver.Names         = (*Driver)(nil)
	_ driver.ProcessEnvs   = (*Driver)(nil)
	_ driver.ProcessFinder = (*Driver)(nil)
	_ driver.ProcessLogs   = (*Driver)(nil)
	_ driver.Processes     = (*Driver)(nil)
	_ driver.QuickDialer   = (*Driver)(nil)
	_ driver.Resolvers     = (*Driver)(nil)
	_ driver.Secrets       = (*Driver)(nil)
	_ driver.Stats         = (*Driver)(nil)
	_ driver.VolumeGrants  = (*Driver)(nil)
	_ driver.VolumeSizes   = (*Driver)(nil)
	_ driver.Volumes       = (*Driver)(nil)
)
