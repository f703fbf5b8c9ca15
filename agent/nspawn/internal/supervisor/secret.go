package supervisor

import (
	"cmp"
	"encoding/gob"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/userns"
	"github.com/muster-cloud/muster/model"
)

func receiveSecrets(agent *os.File) (values map[string][]byte, err error) {
	_, files, err := receiveFromAgent(agent)
	if len(files) == 0 {
		return nil, cmp.Or(err, io.ErrUnexpectedEOF)
	}
	memory := files[0]
	defer memory.Close()
	err = gob.NewDecoder(io.NewSectionReader(memory, 0, math.MaxInt64)).Decode(&values)
	return values, err
}

// stageSecrets writes the values from the agent into memory, and stages them.
func stageSecrets(r machine.Record, agent *os.File) error {
	binds := r.SecretBinds()
	if len(binds) == 0 {
		return nil
	}
	values, err := receiveSecrets(agent)
	if err != nil {
		return fmt.Errorf("receive the secrets: %w", err)
	}
	if err := mountSecretsDir(); err != nil {
		return fmt.Errorf("receive the secrets: %w", err)
	}
	first := len(r.AllBinds()) - len(binds)
	for n, b := range binds {
		m := r.Spec.Runtime.SecretMounts()[n]
		value, found := values[m.ID]
		if !found {
			return fmt.Errorf("the value of the secret %s is missing", m.Path)
		}
		path := filepath.Join(b.Root, b.Rel)
		if err := writeSecret(path, value, m, r.Shift()); err != nil {
			return fmt.Errorf("mount the secret %s: %w", m.Path, err)
		}
		if err := stageBind(b, stagedAt(first+n)); err != nil {
			return fmt.Errorf("mount the secret %s: %w", m.Path, err)
		}
	}
	return nil
}

func mountSecretsDir() error {
	if err := os.Mkdir(machine.SecretsDir, 0o700); err != nil {
		return err
	}
	const flags = unix.MS_NOSUID | unix.MS_NODEV
	if unix.Mount("secrets", machine.SecretsDir, "tmpfs", flags, "mode=0700,noswap") == nil { // since Linux 6.4
		return nil
	}
	return unix.Mount("secrets", machine.SecretsDir, "ramfs", flags, "mode=0700")
}

func writeSecret(path string, value []byte, m model.SecretMount, shift userns.Shift) error {
	mode, given := m.File().Permissions()
	if !given {
		mode = 0o444
	}
	if err := os.WriteFile(path, value, 0o600); err != nil {
		return err
	}
	if err := os.Chown(path, shift.OnNode(machine.OrZero(m.UID)), shift.OnNode(machine.OrZero(m.GID))); err != nil {
		return err
	}
	return os.Chmod(path, fs.FileMode(mode))
}
