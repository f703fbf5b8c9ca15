package nspawn

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/inotifylimit"
)

// hostDefaults overrides the defaults of a host that would break instances.
type hostDefaults struct {
	inotify     inotifylimit.Setting
	inotifyOnce sync.Once

	mu      sync.Mutex
	nspawn  os.FileInfo       // the binary that printed outputs; an upgrade replaces it while the agent runs
	outputs map[string][]byte // by flag
}

// raiseInotifyLimit acts at the first boot of a system. A failure stops no launch; muster doctor reports it.
func (h *hostDefaults) raiseInotifyLimit() {
	h.inotifyOnce.Do(func() { _ = h.inotify.Raise() })
}

// nspawnHasFlag reports whether the help of systemd-nspawn names a flag.
func (h *hostDefaults) nspawnHasFlag(ctx context.Context, flag string, timeout time.Duration) bool {
	return bytes.Contains(h.nspawnOutput(ctx, "--help", timeout), []byte(flag))
}

// nspawnVersion returns the version of systemd-nspawn, or 0 if it is unknown.
func (h *hostDefaults) nspawnVersion(ctx context.Context, timeout time.Duration) (version int) {
	_, _ = fmt.Sscanf(string(h.nspawnOutput(ctx, "--version", timeout)), "systemd %d", &version)
	return version
}

// nspawnOutput returns what systemd-nspawn prints for a flag. If the program does not work, it returns nil, and the
// launch reports the error.
func (h *hostDefaults) nspawnOutput(ctx context.Context, flag string, timeout time.Duration) []byte {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	command := exec.CommandContext(ctx, "systemd-nspawn", flag)
	command.WaitDelay = time.Second
	binary, err := os.Stat(command.Path)
	if err != nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	isKnown := os.SameFile(binary, h.nspawn) && binary.ModTime().Equal(h.nspawn.ModTime())
	if !isKnown {
		h.nspawn, h.outputs = binary, map[string][]byte{}
	}
	if output, found := h.outputs[flag]; found {
		return output
	}
	output, err := command.Output()
	if err != nil {
		return nil
	}
	h.outputs[flag] = output
	return output
}
