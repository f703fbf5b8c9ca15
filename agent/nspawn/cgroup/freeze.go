package cgroup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
)

// Freeze stops the processes of the group, and waits until they have stopped. It spares the groups inside it that have
// the process spared, and returns an error unless the process needed has stopped. Call Thaw after an error too.
func (g Group) Freeze(ctx context.Context, spared, needed int) error {
	top, ok := g.Dirs[unified]
	if _, err := os.Stat(filepath.Join(top, cgroupfs.FreezeFile)); !ok || err != nil {
		return errors.New("the machine has no cgroup2 hierarchy with a freezer")
	}
	dirs, err := cgroupfs.Tree(top)
	if err != nil {
		return err
	}
	var frozen []string
	found := false
	for _, dir := range dirs {
		pids, err := cgroupfs.Procs(dir)
		if err != nil {
			return err
		}
		if slices.Contains(pids, spared) || slices.Contains(frozen, filepath.Dir(dir)) {
			continue
		}
		err = cgroupfs.Write(filepath.Join(dir, cgroupfs.FreezeFile), "1")
		if err != nil && !cgroupfs.IsRemoved(err) {
			return fmt.Errorf("freeze cgroup: %w", err)
		}
		frozen, found = append(frozen, dir), found || slices.Contains(pids, needed)
	}
	if !found {
		return fmt.Errorf("cgroup %s has no separate group with process %d", top, needed)
	}
	for _, dir := range frozen {
		if err := awaitFrozen(ctx, dir); err != nil {
			return err
		}
	}
	return nil
}

func awaitFrozen(ctx context.Context, dir string) error {
	for {
		events, err := os.ReadFile(filepath.Join(dir, "cgroup.events"))
		if err != nil || strings.Contains(string(events), "frozen 1") {
			return nil // the group was removed, so nothing runs in it
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the processes of cgroup %s do not stop: %w", dir, ctx.Err())
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// Thaw lets the processes of the group and of those inside it continue. A group that does not exist has none.
func (g Group) Thaw() error { return cgroupfs.Of(g.Dirs).Thaw() }
