package diskreserve_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

func wantParts(t *testing.T, dir, when string, want int) {
	t.Helper()
	if parts, _ := os.ReadDir(filepath.Join(dir, diskreserve.Dir)); len(parts) != want {
		t.Fatalf("%s, the reserve has %d parts, want %d", when, len(parts), want)
	}
}

func TestDiskReserve_IsSpentOnlyOnAFullDiskAndReturns(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	dir := t.TempDir()
	smalldisk.Mount(t, dir, 1200)
	diskreserve.Fill(dir)
	diskreserve.Release(dir, 4)
	wantParts(t, dir, "with room", diskreserve.Parts)
	room, err := diskreserve.Room(dir)
	if err = errors.Join(err, diskreserve.CheckRoom(dir, room)); err != nil {
		t.Fatal(err)
	}
	if err := diskreserve.CheckRoom(dir, room+1); model.CodeOf(err) != model.Limit || !errors.Is(err, unix.ENOSPC) {
		t.Errorf("a byte more than the room: %v", err)
	}

	smalldisk.Fill(t, dir+"/app")
	diskreserve.Release(dir, 1)
	diskreserve.Fill(dir)
	wantParts(t, dir, "on the full disk", diskreserve.Parts-1)
	if err := errors.Join(os.WriteFile(dir+"/record", make([]byte, 1<<20), 0o600), os.Remove(dir+"/app")); err != nil {
		t.Fatal(err)
	}
	diskreserve.Fill(dir)
	wantParts(t, dir, "with room again", diskreserve.Parts)
}

func TestDiskReserve_TakesNoMemory(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	dir := t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, "size=2g"); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }()
	diskreserve.Fill(dir)
	wantParts(t, dir, "on tmpfs", 0)
}
