package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
)

// ProcessEnv implements driver.ProcessEnvs.
func (d *Driver) ProcessEnv(ctx context.Context, ref driver.ProcessRef) (map[string]string, error) {
	before, err := d.listedService(ctx, d.serviceAt(ref))
	if err != nil {
		return nil, err
	}
	gone := fmt.Errorf("%w: process %s does not run", driver.ErrNotFound, ref)
	if before.State != driver.Running {
		return nil, gone
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", before.PID))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) {
		return nil, gone
	}
	if err != nil {
		return nil, fmt.Errorf("read the environment of process %s: %w", ref, err)
	}
	after, err := d.listedService(ctx, d.serviceAt(ref)) // the PID may belong to another process now
	if err != nil {
		return nil, err
	}
	if after.State != driver.Running || after.PID != before.PID {
		return nil, gone
	}
	env := map[string]string{}
	for variable := range strings.SplitSeq(string(text), "\x00") {
		if name, value, ok := strings.Cut(variable, "="); ok {
			env[name] = value
		}
	}
	return env, nil
}
