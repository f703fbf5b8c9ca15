package agent

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/model"
)

const (
	// The memory that a node reserves for itself: a tenth, but at least leastReserve, in MiB.
	leastReserve = 256
	reservePart  = 10
)

// fill sets missing options to values of the host.
func (o *Options) fill() error {
	hostname, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("read the hostname: %w", err)
	}
	o.hostname = hostname
	if err := o.name(); err != nil {
		return err
	}
	if o.CPUs <= 0 {
		o.CPUs = runtime.NumCPU()
	}
	if o.MemoryMB <= 0 {
		if o.MemoryMB, err = offeredMemory(); err != nil {
			return err
		}
	}
	if o.BootID == "" {
		text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
		if err != nil {
			return fmt.Errorf("read the boot id: %w", err)
		}
		o.BootID = strings.TrimSpace(string(text))
	}
	return nil
}

// name sets the node's ID. A node that has joined keeps the name to which its key belongs, even if its hostname has
// changed. CONFLICT: another agent runs with this state directory.
func (o *Options) name() error {
	if o.Credentials != nil && o.Credentials.NodeID() != "" {
		joined := o.Credentials.NodeID()
		if o.ID != "" && o.ID != joined {
			if AtWork(o.StateDir) {
				return inUse(o.StateDir) // a second agent was started, not the same one with a new name
			}
			return model.InvalidField("id", "this machine joined as node %s, not as %s: omit --id; to rename the node, run muster node forget %s and muster token create with an ADMIN key, then muster agent --id %s --join TOKEN@HOST on this machine", joined, o.ID, joined, o.ID)
		}
		o.ID = joined
	}
	o.ID = cmp.Or(o.ID, model.NodeID(o.hostname))
	return nil
}

// offeredMemory returns the host's memory minus the reserve, in MiB.
func offeredMemory() (int, error) {
	total, err := memory("MemTotal")
	if err != nil {
		return 0, fmt.Errorf("%w; set the memory for instances with --memory", err)
	}
	return max(total-max(total/reservePart, leastReserve), 1), nil
}

// memory returns the value of a line in /proc/meminfo, in MiB.
func memory(name string) (int, error) {
	text, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0, fmt.Errorf("read the machine's memory: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 2 || fields[0] != name+":" {
			continue
		}
		kib, err := strconv.Atoi(fields[1])
		if err != nil {
			return 0, fmt.Errorf("read the machine's memory: %w", err)
		}
		return kib / 1024, nil
	}
	return 0, fmt.Errorf("read the machine's memory: /proc/meminfo has no %s", name)
}

// reachedAt returns the address and port with which the node registers.
func (o *Options) reachedAt(listening net.Addr) (string, int, error) {
	host, text, err := net.SplitHostPort(listening.String())
	if err != nil {
		return "", 0, fmt.Errorf("the agent's address %s: %w", listening, err)
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		return "", 0, fmt.Errorf("the agent's address %s: %w", listening, err)
	}
	if o.AdvertisePort != 0 {
		port = o.AdvertisePort
	}
	if o.Advertise != "" {
		return o.Advertise, port, nil
	}
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		return "", 0, model.InvalidField("advertise", "the agent listens on %s, which is not an address that the server can connect to: set the address of the node with --advertise-addr", listening)
	}
	return host, port, nil
}

// limitTotalMemory keeps all instances together within the memory that the node offers. Even if it offers more than
// the host has, some memory is left for the agent and the server.
func (a *Agent) limitTotalMemory(ctx context.Context) {
	pool, ok := a.options.Driver.(driver.MemoryPool)
	if !ok {
		return
	}
	ceiling := a.options.MemoryMB
	if total, err := memory("MemTotal"); err == nil {
		ceiling = max(min(max(a.options.MemoryMB, total-total/reservePart), total-leastReserve), total/2)
	}
	pool.LimitTotalMemory(ctx, a.options.MemoryMB, ceiling)
}

// measureHardware describes this machine and the file system of a directory. It returns nil if that fails.
func measureHardware(dir string) *model.Hardware {
	total, err := memory("MemTotal")
	if err != nil {
		return nil
	}
	disk, err := diskreserve.Measure(dir)
	if err != nil {
		return nil
	}
	return &model.Hardware{
		CPUCount:   runtime.NumCPU(),
		MemoryMB:   total,
		DiskMB:     mebibytes(disk.Used + disk.Free),
		DiskUsedMB: mebibytes(disk.Used),
	}
}
