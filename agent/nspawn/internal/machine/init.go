package machine

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/model"
)

const (
	InitName = "muster-init"
	// InitSocket is the socket of muster-init in a machine's directory.
	InitSocket = "init.sock"
)

// InitPlan describes a machine whose process 1 is muster-init.
type InitPlan struct {
	Keep       model.CapabilitySet `json:"keep"`
	Forbidden  model.CapabilitySet `json:"forbidden,omitempty"` // by the agent
	Env        model.Map           `json:"env"`                 // of the image, for all processes
	User       string              `json:"user"`
	Dir        string              `json:"dir"`
	StopSignal string              `json:"stopSignal"`
	// System marks a system image, which has the defaults of systemd-nspawn instead of Docker's, and no other field.
	System bool `json:"system,omitempty"`
	// SoleFilter turns off the seccomp filters of systemd-nspawn, which it compiles at each start. The filter of
	// muster-init then has their rules. Older supervisors ignore the field, and install both.
	SoleFilter bool `json:"soleFilter,omitempty"`
}

// OpenSocket binds or connects a new socket. It goes through a descriptor of the directory, because the path may exceed
// the limit of socket addresses.
func OpenSocket(path string, flags int, open func(fd int, at unix.Sockaddr) error) (*os.File, error) {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC|flags, 0)
	if err != nil {
		return nil, fmt.Errorf("create a socket: %w", err)
	}
	short := DescriptorPath(int(dir.Fd())) + "/" + filepath.Base(path)
	if err := open(fd, &unix.SockaddrUnix{Name: short}); err != nil {
		return nil, errors.Join(&fs.PathError{Op: "open", Path: path, Err: err}, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), path), nil
}

// InMachine completes an order with the defaults of the machine's image, which also decides the variables in treeOnly.
func (m Machine) InMachine(r Record, o Order, treeOnly ...string) Order {
	o.Groups = r.Spec.Runtime.GroupAdd
	o.Ulimits = r.Spec.Runtime.Ulimits
	o.SecretEnv = r.secretVariables(o.Env)
	o.Setuid = o.Setuid && r.AllowsSetuid()
	o.Nesting = r.HasNesting()
	if r.Init != nil {
		o.Socket, o.System = m.Path(InitSocket), r.Init.System
	}
	if !r.IsContainer() {
		return o
	}
	env := map[string]string{"HOSTNAME": Hostname(r.Spec)}
	if OrZero(r.Spec.Runtime.TTY) && o.Kind != pid1.Command {
		env["TERM"] = "xterm"
	}
	maps.Copy(env, r.Init.Env)
	for _, name := range r.Spec.Runtime.UnsetEnv {
		delete(env, name)
	}
	for name, value := range o.Env {
		if !slices.Contains(treeOnly, name) {
			env[name] = value
		}
	}
	if path := r.Init.Env["PATH"]; path != "" {
		env["PATH"] = withImagePath(env["PATH"], path)
	}
	o.Env, o.Dir = env, cmp.Or(o.Dir, r.Init.Dir)
	return o
}
