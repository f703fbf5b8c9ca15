package backup_test

import (
	"errors"
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestDiskReserve_RefusesBackupsButNotPruning(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	dir := t.TempDir()
	smalldisk.Mount(t, dir, 200)
	target, err := backup.OpenTarget(dir)
	if err = errors.Join(err, os.Mkdir(dir+"/index", 0o700), os.WriteFile(dir+"/x", make([]byte, 4<<20), 0o600)); err != nil {
		t.Fatal(err)
	}
	smalldisk.Fill(t, dir+"/app")
	if err := os.Remove(dir + "/x"); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		size int64
		want error
	}{"backup": {1 << 20, unix.ENOSPC}, "lock": {200, nil}, "index/0a": {1 << 20, nil}} {
		err := target.Write(t.Context(), name, c.size, func(w io.Writer) error {
			_, err := w.Write(make([]byte, c.size))
			return err
		})
		if !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
