package mounttable

import (
	"bytes"

	"github.com/moby/sys/mountinfo"
)

// Parse returns the mounts in the content of a file mountinfo, in its order.
func Parse(table []byte) (all []*Mount) {
	for line := range bytes.Lines(table) {
		if parsed, err := mountinfo.GetMountsFromReader(bytes.NewReader(line), nil); err == nil {
			all = append(all, parsed...)
		}
	}
	return all
}
