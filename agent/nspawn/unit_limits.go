package nspawn

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// liftRestrictions is the command that lifts restrictions which earlier releases set for the agent's unit.
const liftRestrictions = `d=/etc/systemd/system/muster-agent.service.d; mkdir -p $d && ` +
	`printf '[Service]\n%s\n' MemoryDenyWriteExecute=no RestrictAddressFamilies= SystemCallArchitectures= LockPersonality=no RestrictRealtime=no ` +
	`>$d/services.conf && systemctl daemon-reload && systemctl restart muster-agent.service`

// unitProblems reports a restriction of the agent that processes of services inherit: memory cannot be both writable
// and executable, which every just-in-time compiler needs.
func unitProblems() []model.NodeConditionInput {
	const readWriteExecute = unix.PROT_READ | unix.PROT_WRITE | unix.PROT_EXEC
	page, err := unix.Mmap(-1, 0, unix.Getpagesize(), readWriteExecute, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err == nil {
		_ = unix.Munmap(page) // it was just mapped
	}
	if !errors.Is(err, unix.EPERM) && !errors.Is(err, unix.EACCES) {
		return nil
	}
	return []model.NodeConditionInput{{
		Code: model.ServicesRestricted,
		Message: "Node.js, Java, .NET and other programs with a JIT compiler crash as services on this node: " +
			"they inherit MemoryDenyWriteExecute= from the agent's unit; remove it there, then restart the crashed services",
		Fix: liftRestrictions,
	}}
}
