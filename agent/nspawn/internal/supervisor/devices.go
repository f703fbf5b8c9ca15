package supervisor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// createDevices creates the files of devices. The thread has to be in the machine.
func createDevices(all []machine.Device) error {
	unix.Umask(0)
	for _, d := range all {
		_ = os.Remove(d.Path) // systemd-nspawn creates some, such as /dev/net/tun
		err := errors.Join(os.MkdirAll(filepath.Dir(d.Path), 0o755), unix.Mknod(d.Path, d.Mode, int(d.Number)))
		if err = errors.Join(err, os.Lchown(d.Path, d.UID, d.GID)); err != nil {
			return fmt.Errorf("create the device %s: %w", d.Path, err)
		}
	}
	return nil
}
