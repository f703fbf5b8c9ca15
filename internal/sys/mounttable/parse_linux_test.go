package mounttable_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/muster-cloud/muster/internal/sys/mounttable"
)

func TestParse_SkipsOnlyADamagedLine(t *testing.T) {
	const table = `30 1 8:1 /my\040data /a\011b rw,relatime shared:9 - ext4 /dev/sda1 rw
damaged
31 1 0:5 / /no-source ro - tmpfs  rw
`
	var got []string
	for _, m := range mounttable.Parse([]byte(table)) {
		got = append(got, fmt.Sprintf("%x %s at %s %t", mounttable.Device(m), m.Root, m.Mountpoint, mounttable.IsWritable(m)))
	}
	if want := []string{"801 /my data at /a\tb true", "5 / at /no-source false"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
