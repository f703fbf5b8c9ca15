package nspawn

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/muster-cloud/muster/internal/sys/distro"
	"github.com/muster-cloud/muster/model"
)

// Need is a requirement for running machines on a host.
type Need string

// Requirements for running machines.
const (
	NeedRoot     Need = "root"
	NeedNspawn   Need = "systemd-nspawn"
	NeedStateDir Need = "state directory"
	NeedOverlay  Need = "overlay"
	NeedLauncher Need = "launcher"
)

// Lack is a requirement that the host does not meet. Err has the remedy.
type Lack struct {
	Need Need
	Err  error
}

// Check returns one UNAVAILABLE error that lists everything that the host lacks to run machines, with the remedies. If
// ctx ends, it returns the error of ctx.
func (d *Driver) Check(ctx context.Context) error {
	lacks, err := d.Lacks(ctx)
	if err != nil || len(lacks) == 0 {
		return err
	}
	texts := make([]string, len(lacks))
	for i, lack := range lacks {
		texts[i] = lack.Err.Error()
	}
	return model.Errorf(model.Unavailable, "this machine cannot run instances: %s", strings.Join(texts, "; "))
}

// Lacks is like Check, but returns each requirement separately. The error is that of ctx, or INVALID for wrong options.
func (d *Driver) Lacks(ctx context.Context) ([]Lack, error) {
	if err := d.opts.Launcher.validate(); err != nil {
		return nil, err
	}
	var lacks []Lack
	note := func(need Need, err error) {
		if err != nil {
			lacks = append(lacks, Lack{need, err})
		}
	}
	if os.Geteuid() != 0 {
		note(NeedRoot, errors.New("instances need root: run the agent as root"))
	}
	if _, err := exec.LookPath("systemd-nspawn"); err != nil {
		note(NeedNspawn, errors.New("systemd-nspawn is not in PATH: "+distro.Install("systemd-container")))
	}
	if !filepath.IsAbs(d.opts.StateDir) || strings.ContainsAny(d.opts.StateDir, `:,\"`) {
		note(NeedStateDir, fmt.Errorf("the state directory %q cannot be mounted on: use an absolute path without colons, commas, quotes and backslashes", d.opts.StateDir))
	}
	if !hasFilesystem("overlay") {
		note(NeedOverlay, errors.New("the kernel has no overlayfs: modprobe overlay"))
	}
	note(NeedLauncher, d.launcher(ctx).check(ctx))
	return lacks, ctx.Err() // its end may have caused some of them
}
