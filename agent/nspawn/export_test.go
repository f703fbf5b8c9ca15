package nspawn

import "github.com/muster-cloud/muster/internal/sys/inotifylimit"

// UseInotifySetting replaces the kernel's setting, which is the same in all namespaces.
func (d *Driver) UseInotifySetting(setting inotifylimit.Setting) { d.defaults.inotify = setting }
