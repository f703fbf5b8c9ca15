package nspawn

import (
	"context"

	"github.com/muster-cloud/muster/agent/driver"
)

// Stats implements driver.Stats: it reads the cgroups of the machines that run.
func (d *Driver) Stats(ctx context.Context) (map[string]driver.Usage, error) {
	names, err := d.names()
	if err != nil {
		return nil, err
	}
	used := map[string]driver.Usage{}
	for _, name := range names {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		m := d.machine(name)
		r, started := d.lastRecord(m)
		if !started || m.Has("exit.json") {
			continue // it does not run yet, or no longer; List reports damage
		}
		u, err := r.Group.Usage()
		if err != nil {
			continue // it has just ended
		}
		used[name] = driver.Usage{CPU: u.CPU, Memory: u.Memory, Cache: u.Cache, MemoryPeak: u.MemoryPeak}
	}
	return used, nil
}
