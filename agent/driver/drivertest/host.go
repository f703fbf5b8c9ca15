package drivertest

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// Host is the host of a Fake's machines. It outlives the Fake, as a real host outlives its agent.
type Host struct {
	mu       sync.Mutex
	images   []string
	programs map[string]Program
	onLaunch func(context.Context, driver.Spec) error
	machines map[string]*machine
	watchers map[*watcher]struct{}
	launches map[string]int
	usage    map[string]driver.Usage
	volumes  map[string]*Disk
	allowed  map[string]*Disk // host paths
	lastPID  int
	created  time.Time
	leases   map[string]time.Duration // ends since created, by machine
	delayed  time.Duration            // since created; no lease is enforced before

	processes       map[driver.ProcessRef]*fakeProcess
	processWatchers map[*watcher]struct{}
	starts          map[driver.ProcessRef]int
	listeners       map[programPort]func(*Process, net.Conn)

	payloads sync.WaitGroup
}

type machine struct {
	status   driver.Status
	process  *Process
	term     func()
	kill     func()
	stopping bool
	earlier  earlierLog            // of the console
	waiting  map[string]earlierLog // of the services that have not started in this machine
	launched chan struct{}         // closed when Launch has finished, with success or not
	ended    chan struct{}         // closed once Exited
}

// NewHost returns a host with these images, or with "minimal" if none are given.
func NewHost(images ...string) *Host {
	if len(images) == 0 {
		images = []string{"minimal"}
	}
	return &Host{
		images:   slices.Sorted(slices.Values(images)),
		programs: builtins(),
		machines: map[string]*machine{},
		watchers: map[*watcher]struct{}{},
		launches: map[string]int{},
		usage:    map[string]driver.Usage{},
		volumes:  map[string]*Disk{},
		allowed:  map[string]*Disk{},
		lastPID:  1000,
		created:  time.Now(),
		leases:   map[string]time.Duration{},

		processes:       map[driver.ProcessRef]*fakeProcess{},
		processWatchers: map[*watcher]struct{}{},
		starts:          map[driver.ProcessRef]int{},
		listeners:       map[programPort]func(*Process, net.Conn){},
	}
}

// SetImages replaces the images.
func (h *Host) SetImages(images ...string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.images = slices.Sorted(slices.Values(images))
}

// Program registers a function as the program that a command's first word names.
func (h *Host) Program(word string, program Program) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.programs[word] = program
}

// OnLaunch has every launch call fn while the machine is Preparing. fn may block. If it returns an error, Launch
// returns that and leaves nothing. Nil removes the function.
func (h *Host) OnLaunch(fn func(context.Context, driver.Spec) error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.onLaunch = fn
}

// Launches returns how often a machine with that name was launched, not counting launches that were aborted.
func (h *Host) Launches(name string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.launches[name]
}

// Exit ends the payload of a running machine as if it had exited itself. The default reason is "exited with status N".
// Exit ignores a machine that does not run.
func (h *Host) Exit(name string, code int, reason string) {
	h.mu.Lock()
	m := h.machines[name]
	h.mu.Unlock()
	if m != nil {
		h.end(m, &code, reason)
	}
}

// Reboot ends the payload of a running machine as if its system had shut down for a reboot.
func (h *Host) Reboot(name string) { h.Exit(name, 0, rebootReason) }

const rebootReason = "it has shut down for a reboot"

// Restart ends all payloads, as when the host restarts: all machines are Exited, with an unknown exit code.
func (h *Host) Restart() {
	h.mu.Lock()
	all := slices.Collect(maps.Values(h.machines))
	h.mu.Unlock()
	for _, m := range all {
		h.end(m, nil, "the host was restarted")
	}
}

// Close ends all payloads and waits for their goroutines.
func (h *Host) Close() {
	h.Restart()
	h.payloads.Wait()
}

// Console returns what a machine has printed so far.
func (h *Host) Console(name string) string {
	h.mu.Lock()
	m := h.machines[name]
	h.mu.Unlock()
	if m == nil {
		return ""
	}
	return m.process.Output()
}

// Machines returns the names of all machines, sorted.
func (h *Host) Machines() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.machines))
}

func (h *Host) statusesLocked() []driver.Status {
	all := make([]driver.Status, 0, len(h.machines))
	for _, name := range slices.Sorted(maps.Keys(h.machines)) {
		all = append(all, h.machines[name].status)
	}
	return all
}

// end moves a running machine to Exited. The first call determines the reason.
func (h *Host) end(m *machine, code *int, reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if m.status.State != driver.Running {
		return
	}
	switch {
	case m.stopping:
		reason = "stopped"
	case reason == "":
		reason = fmt.Sprintf("exited with status %d", *code)
	}
	m.kill()
	h.exitLocked(m, code, reason)
	m.status.Output = model.Storable(m.process.Output(), driver.OutputLimit)
	for w := range h.watchers {
		w.add(m.status.Spec.Machine)
	}
}

func (h *Host) exitLocked(m *machine, code *int, reason string) {
	m.status.State = driver.Exited
	m.status.PID = 0
	m.status.ExitCode = code
	m.status.Reason = reason
	m.status.OOM = strings.Contains(reason, "out of memory")
	if reason == rebootReason {
		m.status.ReasonCode = model.BecauseRebooted
	}
	m.status.Ended = time.Now()
	close(m.ended)
}
