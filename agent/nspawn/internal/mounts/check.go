package mounts

import (
	"errors"
	"fmt"
	"path"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/model"
)

// linksToProc are the links that systemd-nspawn creates in /dev and would follow for a mount.
var linksToProc = []string{"/dev/core", "/dev/fd", "/dev/stderr", "/dev/stdin", "/dev/stdout"}

func refuse(m *Mount, format string, args ...any) error {
	return fmt.Errorf("%s cannot be mounted at %s: %s", m, m.Path, fmt.Sprintf(format, args...))
}

// checkMount returns the reason why a mount cannot be made at its target.
func (p *Plan) checkMount(m *Mount) error {
	if errors.Is(m.failure, unix.ENOTDIR) {
		return refuse(m, "%s has a file on that path; choose a directory", m.holder)
	}
	if m.failure != nil {
		return refuse(m, "the path leads nowhere (%v); correct its symbolic links, or choose another", m.failure)
	}
	if err := p.checkReserved(m); err != nil {
		return err
	}
	switch {
	case m.isDir && m.beneath == file:
		return refuse(m, "%s has a file on that path; choose a directory", m.holder)
	case !m.isDir && m.beneath == directory:
		return refuse(m, "%s has a directory there; append the name of the file", m.holder)
	case m.beneath == missing && m.holder.role == hostPath && m.holder.bind.ReadOnly:
		return refuse(m, "%s is read-only; create %s in it on the node", m.holder,
			printable(m.holder.relative(m.Target)))
	}
	return nil
}

// checkReserved refuses a mount in a reserved directory, and one that covers a part of the way there.
func (p *Plan) checkReserved(m *Mount) error {
	if m.Target == p.run.path {
		return fmt.Errorf("%s cannot be mounted at %s, which is /run: choose a path below it", m, m.Path)
	}
	if p.run.enters(m.Target) {
		return refuse(m, "it would cover %s, through which /run is reached; choose a path below it",
			printable(m.Target))
	}
	isOwnDevDir := m.Target != "/dev" && model.Within(m.Target, "/dev") && !isInAny(m.Target, linksToProc)
	if m.role == tmpfs && isOwnDevDir {
		return nil
	}
	var inRun []string
	for _, name := range []string{"host", path.Base(pid1.Dir), path.Base(model.ExecToolsDir)} {
		inRun = append(inRun, path.Join(p.run.path, name))
	}
	if isInAny(m.Target, kernelDirs) || isInAny(m.Target, inRun) {
		return refuse(m, "that is %s, which is reserved in every instance; choose another path", printable(m.Target))
	}
	return nil
}
