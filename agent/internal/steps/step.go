package steps

import (
	"cmp"
	"fmt"
	"net/netip"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/model"
)

// Verb is an action on a machine.
type Verb string

// The actions on a machine.
const (
	Nothing  Verb = ""
	Launch   Verb = "launch"
	Relaunch Verb = "relaunch" // the same generation again, on its disk
	Stop     Verb = "stop"
	Remove   Verb = "remove"
)

// Chosen returns the failpoint before the action.
func (v Verb) Chosen() failpoint.Step { return failpoint.Step(v + ":chosen") }

// Done returns the failpoint after the action.
func (v Verb) Done() failpoint.Step { return failpoint.Step(v + ":done") }

// Step is one action on one machine.
type Step struct {
	Verb     Verb
	Machine  string
	Wanted   *model.Assignment // launch, relaunch: the assignment
	Subnet   string            // launch: the subnet of the instance's address
	Epoch    string            // launch: the epoch of the assignment
	NewDisk  bool              // launch: no earlier generation has left a disk
	Graceful bool              // remove: stop the machine first
	KeepsLog bool              // remove: copy the machine's log first
	Grace    time.Duration     // the time from the stop signal until the machine is killed
	Fetched  time.Time         // launch: when the assignment arrived
	Volumes  []string          // to which the machine can write
}

// StartsMachine reports whether the step is a launch or a relaunch.
func (s Step) StartsMachine() bool { return s.Verb == Launch || s.Verb == Relaunch }

// SpecOf returns the driver's specification for an assignment.
func SpecOf(step Step) (driver.Spec, error) {
	assignment := step.Wanted
	spec := driver.Spec{
		Machine:      assignment.Machine,
		Disk:         DiskOf(assignment.Machine),
		Instance:     string(assignment.ID),
		Generation:   assignment.Generation,
		Epoch:        step.Epoch,
		Hostname:     assignment.Name,
		Image:        assignment.BaseImage,
		ImageDigest:  assignment.ImageDigest,
		Command:      assignment.Command,
		Env:          assignment.Env,
		CPUPercent:   assignment.CPULimit,
		MemoryMB:     assignment.MemLimitMB,
		Volumes:      assignment.Volumes,
		DiskLimitMB:  assignment.DiskLimitMB,
		Entrypoint:   assignment.Entrypoint,
		Idle:         assignment.Idle,
		Capabilities: assignment.Capabilities,
		Lease:        assignment.Lease,
		Runtime:      assignment.Runtime,
		Project:      assignment.Project,
		App:          assignment.App,
		FirstBoot:    assignment.FirstBoot,
		Rescue:       assignment.Rescue,
		Nesting:      assignment.Nesting,
		Ephemeral:    assignment.Ephemeral,
		Record:       assignment.Record,
	}
	if assignment.Lifetime > 0 {
		spec.Lifetime, spec.LifetimeGrace = assignment.Lifetime-time.Since(step.Fetched), step.Grace
		if spec.Lifetime <= 0 {
			return spec, model.Errorf(model.Invalid, "it has reached its maximum lifetime before it could start")
		}
	}
	if assignment.Root != nil {
		spec.Root = assignment.Root
		_, spec.Volumes = model.SplitRoot(assignment.Volumes)
	}
	spec.Hostname = cmp.Or(spec.Hostname, string(assignment.ID))
	if assignment.Addr == "" {
		return spec, nil
	}
	subnet, err := netip.ParsePrefix(step.Subnet)
	if err != nil {
		return spec, fmt.Errorf("the node's subnet %q is not a network: %w", step.Subnet, err)
	}
	spec.Addr = fmt.Sprintf("%s/%d", assignment.Addr, subnet.Bits())
	spec.Gateway = subnet.Masked().Addr().Next().String()
	return spec, nil
}
