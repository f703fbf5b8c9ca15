package nspawn

import (
	"encoding/gob"
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// SetSecrets implements driver.Secrets.
func (d *Driver) SetSecrets(machine string, values map[string][]byte) {
	if values == nil {
		d.secrets.Delete(machine)
	} else {
		d.secrets.Store(machine, values)
	}
}

// sendSecrets leaves the values of a machine's secrets in the socket to its supervisor, because a unit inherits no
// further descriptor.
func (d *Driver) sendSecrets(r machine.Record, socket int) error {
	if len(r.Spec.Runtime.SecretMounts()) == 0 {
		return nil
	}
	values, provided := d.secrets.Load(r.Spec.Machine)
	if !provided {
		return errors.New("the values of its secrets are missing")
	}
	fd, err := unix.MemfdCreate("secrets", unix.MFD_CLOEXEC)
	if err != nil {
		return err
	}
	memory := os.NewFile(uintptr(fd), "secrets")
	defer memory.Close()
	if err := gob.NewEncoder(memory).Encode(values); err != nil {
		return err
	}
	return unix.Sendmsg(socket, []byte{0}, unix.UnixRights(fd), nil, 0)
}
