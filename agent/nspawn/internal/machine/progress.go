package machine

import (
	"fmt"
	"os"
	"reflect"
	"strings"

	"github.com/muster-cloud/muster/agent/internal/shim"
)

// ProgressFile describes what runs of a machine or process.
const ProgressFile = "state.json"

// Progress returns what runs of a machine.
func (m Machine) Progress() (p Progress, err error) {
	err = m.Read(ProgressFile, &p)
	if err == nil && reflect.ValueOf(p).IsZero() {
		err = fmt.Errorf("%s describes no process", m.Path(ProgressFile))
	}
	return p, err
}

// StatusField returns a field of /proc/PID/status, or "" if the process has ended.
func StatusField(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// Process identifies a process.
type Process = shim.Process

// FindPayload returns the leader's child once it runs another program than systemd-nspawn.
func (p Progress) FindPayload() (Process, bool) {
	stub, err := os.Stat(fmt.Sprintf("/proc/%d/exe", p.Nspawn.PID))
	if err != nil {
		return Process{}, false
	}
	children, err := p.Leader.Children()
	if err != nil {
		return Process{}, false
	}
	for _, child := range children {
		now, err := os.Stat(fmt.Sprintf("/proc/%d/exe", child.PID))
		if err == nil && !os.SameFile(stub, now) {
			return child, true
		}
	}
	return Process{}, false
}
