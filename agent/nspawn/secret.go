package nspawn

import (
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// secretsDir is a file system in the supervisor's own mount namespace.
const secretsDir = runtimeDir + "/muster.secrets"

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
func (d *Driver) sendSecrets(r record, socket int) error {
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

func receiveSecrets(agent *os.File) (values map[string][]byte, err error) {
	control := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := unix.Recvmsg(int(agent.Fd()), make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC|unix.MSG_DONTWAIT)
	if err != nil {
		return nil, err
	}
	messages, err := unix.ParseSocketControlMessage(control[:n])
	if len(messages) == 0 {
		return nil, cmp.Or(err, io.ErrUnexpectedEOF)
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if len(fds) == 0 {
		return nil, cmp.Or(err, io.ErrUnexpectedEOF)
	}
	memory := os.NewFile(uintptr(fds[0]), "secrets")
	defer memory.Close()
	err = gob.NewDecoder(io.NewSectionReader(memory, 0, math.MaxInt64)).Decode(&values)
	return values, err
}

func (r record) secretBinds() (binds []bind) {
	for n, m := range r.Spec.Runtime.SecretMounts() {
		binds = append(binds, bind{Root: secretsDir, Rel: strconv.Itoa(n), At: m.Path, ReadOnly: true})
	}
	return binds
}

// stageSecrets writes the values from the agent into memory, and stages them.
func (r record) stageSecrets(agent *os.File) error {
	binds := r.secretBinds()
	if len(binds) == 0 {
		return nil
	}
	values, err := receiveSecrets(agent)
	if err := cmp.Or(err, mountSecretsDir()); err != nil {
		return fmt.Errorf("receive the secrets: %w", err)
	}
	first := len(r.allBinds()) - len(binds)
	for n, b := range binds {
		m := r.Spec.Runtime.SecretMounts()[n]
		value, found := values[m.ID]
		if !found {
			return fmt.Errorf("the value of the secret %s is missing", m.Path)
		}
		if err := cmp.Or(writeSecret(filepath.Join(b.Root, b.Rel), value, m), b.stage(stagedAt(first+n))); err != nil {
			return fmt.Errorf("mount the secret %s: %w", m.Path, err)
		}
	}
	return nil
}

func mountSecretsDir() error {
	if err := os.Mkdir(secretsDir, 0o700); err != nil {
		return err
	}
	const flags = unix.MS_NOSUID | unix.MS_NODEV
	if unix.Mount("secrets", secretsDir, "tmpfs", flags, "mode=0700,noswap") == nil { // since Linux 6.4
		return nil
	}
	return unix.Mount("secrets", secretsDir, "ramfs", flags, "mode=0700")
}

func writeSecret(path string, value []byte, m model.SecretMount) error {
	mode, given := m.File().Permissions()
	if !given {
		mode = 0o444
	}
	root := new(0)
	return cmp.Or(os.WriteFile(path, value, 0o600),
		os.Chown(path, *cmp.Or(m.UID, root), *cmp.Or(m.GID, root)), os.Chmod(path, fs.FileMode(mode)))
}

// secretVariables returns the variables from secrets that a command does not set itself.
func (r record) secretVariables(own map[string]string) (variables []model.SecretVariable) {
	for _, v := range r.Spec.Runtime.SecretEnv {
		if _, set := own[v.Variable]; !set {
			variables = append(variables, v)
		}
	}
	return variables
}

// readSecretVariable reads the mounted value, so that a restart needs no server. The thread has to be in the machine,
// which may have replaced the file by a pipe.
func readSecretVariable(v model.SecretVariable) (string, error) {
	f, err := os.OpenFile(v.Mount().Path, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY, 0)
	if err != nil {
		return "", fmt.Errorf("read the secret of %s: %v", v.Variable, err) // not wrapped: the program exists
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s of the instance is not a regular file", f.Name())
	}
	value, err := io.ReadAll(io.LimitReader(f, model.MaxSecretVariableBytes))
	if line, ends := strings.CutSuffix(string(value), "\n"); ends {
		return strings.TrimSuffix(line, "\r"), err
	}
	return string(value), err
}
