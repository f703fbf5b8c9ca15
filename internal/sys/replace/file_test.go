package replace_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestDiskReserve_AFileOnAFullDiskIsOldOrNew(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	dir := t.TempDir()
	smalldisk.Mount(t, dir, 16)
	path := filepath.Join(dir, "record")
	if err := replace.File(path, []byte(`"first"`)); err != nil {
		t.Fatal(err)
	}
	smalldisk.Fill(t, filepath.Join(dir, "app"))
	for _, c := range []struct {
		name, text, want string
		err              error
	}{
		{"a longer text", `"the second"`, `"the second"`, nil},
		{"a shorter text", `"third"`, `"third"`, nil},
		{"a text that does not fit", strings.Repeat("1", 1<<20), `"third"`, unix.ENOSPC},
	} {
		err := replace.File(path, []byte(c.text))
		stored, _ := os.ReadFile(path)
		if got := strings.TrimSpace(string(stored)); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: got %.20s and %v, want %s and %v", c.name, got, err, c.want, c.err)
		}
	}
}
