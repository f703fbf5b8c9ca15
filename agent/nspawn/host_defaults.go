package nspawn

import (
	"bytes"
	"context"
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

	mu     sync.Mutex
	nspawn os.FileInfo // the binary that has printed help; an upgrade replaces it while the agent runs
	help   []byte
}

// raiseInotifyLimit acts at the first boot of a system. A failure stops no launch; muster doctor reports it.
func (h *hostDefaults) raiseInotifyLimit() {
	h.inotifyOnce.Do(func() { _ = h.inotify.Raise() })
}

// nspawnHasFlag reports whether the help of systemd-nspawn names a flag. If the program does not work, the launch
// reports that.
func (h *hostDefaults) nspawnHasFlag(ctx context.Context, flag string, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	command := exec.CommandContext(ctx, "systemd-nspawn", "--help")
	command.WaitDelay = time.Second
	binary, err := os.Stat(command.Path)
	if err != nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	isKnown := os.SameFile(binary, h.nspawn) && binary.ModTime().Equal(h.nspawn.ModTime())
	if !isKnown {
		help, err := command.Output()
		if err != nil {
			return false
		}
		h.nspawn, h.help = binary, help
	}
	return bytes.Contains(h.help, []byte(flag))
}
