package memlimit_test

import (
	"testing"
	"testing/fstest"

	"github.com/muster-cloud/muster/internal/sys/memlimit"
)

func TestRead_TakesTheLowestLimit(t *testing.T) {
	for name, c := range map[string]struct {
		memberships, file, limit string
		want                     int64
	}{
		"no limit":           {"0::/a/b\n", "a/b/memory.max", "max\n", 8 << 20},
		"its own":            {"0::/a/b\n", "a/b/memory.max", "4096\n", 4096},
		"of a parent":        {"0::/a/b\n", "a/memory.max", "4096\n", 4096},
		"of another cgroup":  {"0::/a/b\n", "a/c/memory.max", "4096\n", 8 << 20},
		"above the machine":  {"0::/a\n", "a/memory.max", "99999999\n", 8 << 20},
		"of a container":     {"0::/\n", "memory.max", "4096\n", 4096},
		"v1":                 {"5:cpu:/b\n4:memory:/a\n0::/\n", "memory/a/memory.limit_in_bytes", "4096\n", 4096},
		"v1, of a container": {"4:memory:/docker/a\n", "memory/memory.limit_in_bytes", "4096\n", 4096},
	} {
		root := fstest.MapFS{
			"proc/meminfo":            {Data: []byte("MemTotal:     8192 kB\nMemFree:  1 kB\n")},
			"proc/self/cgroup":        {Data: []byte(c.memberships)},
			"sys/fs/cgroup/" + c.file: {Data: []byte(c.limit)},
		}
		if got := memlimit.Read(root); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
