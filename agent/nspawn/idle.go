package nspawn

import (
	"path/filepath"
	"slices"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// idle returns the default command for an image without an init.
func idle(image machine.Rootfs) []string {
	hasSleep := func(dir string) bool { return image.Has(dir + "/sleep") }
	if !image.Has("/bin/sh") || !slices.ContainsFunc(filepath.SplitList(machine.SearchPath), hasSleep) {
		return []string{"/" + machine.IdleName}
	}
	return []string{"/bin/sh", "-c", "trap 'exit 0' TERM INT; while :; do sleep 3600 & wait $!; done"}
}
