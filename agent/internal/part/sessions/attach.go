package sessions

// The launch of an instance with Assignment.Attach and the session of its caller arrive separately, in either order.
// The session leaves its streams in Part.callers. The launch waits for them, and hands the driver's attachment back.

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// caller is the session of a machine's command.
type caller struct {
	streams  driver.Streams
	isTaken  bool // a launch has the streams, and will send its result
	launched chan launchResult
}

type launchResult struct {
	attachment driver.Attachment
	err        error
}

func (p *Part) hasCaller(machine string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.callers[machine] != nil
}

// AwaitCaller returns when a session waits for the launch of a machine, and INVALID after model.AttachWait without one.
func (p *Part) AwaitCaller(ctx context.Context, machine string) error {
	timeout := time.After(model.AttachWait)
	for {
		changed := p.nextMachineChange()
		if p.hasCaller(machine) {
			return nil
		}
		select {
		case <-changed:
		case <-timeout:
			return model.Errorf(model.Invalid, "no caller has attached within a minute, so the command was not run")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// LaunchAttached launches a machine with the streams of its caller. INVALID: the caller has left.
func (p *Part) LaunchAttached(ctx context.Context, spec driver.Spec) (driver.Status, error) {
	attacher, isAble := p.o.Driver.(driver.Attacher)
	c := p.takeCaller(spec.Machine)
	if !isAble || c == nil { // without the ability, there are no callers
		return driver.Status{}, model.Errorf(model.Invalid, "its caller has left, so the command was not run")
	}
	status, attachment, err := attacher.LaunchAttached(ctx, spec, c.streams)
	c.launched <- launchResult{attachment, err}
	return status, err
}

func (p *Part) takeCaller(machine string) *caller {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.callers[machine]
	if c == nil || c.isTaken {
		return nil
	}
	c.isTaken = true
	return c
}

// serveCaller offers the streams of a session to the launch of a machine, and returns how its command has ended.
func (p *Part) serveCaller(ctx context.Context, machine string, s client.ExecStreams) (driver.Exit, error) {
	c := &caller{
		streams:  driver.Streams{Stdin: s.Stdin, Stdout: s.Stdout, Stderr: s.Stderr},
		launched: make(chan launchResult, 1),
	}
	if err := p.addCaller(ctx, machine, c); err != nil {
		return driver.Exit{}, err
	}
	defer p.removeCaller(machine)
	result := p.awaitLaunch(ctx, machine, c)
	if result.err != nil {
		return driver.Exit{}, result.err
	}
	return result.attachment.Wait(ctx)
}

func (p *Part) addCaller(ctx context.Context, machine string, c *caller) error {
	if _, isAble := p.o.Driver.(driver.Attacher); !isAble {
		return errors.New("this node cannot attach to instances")
	}
	machines, err := p.o.Driver.List(ctx)
	if err != nil {
		return err
	}
	isLaunched := slices.ContainsFunc(machines, func(m driver.Status) bool { return m.Spec.Machine == machine })
	defer p.NoteMachineChange()
	p.mu.Lock()
	defer p.mu.Unlock()
	if isLaunched || p.callers[machine] != nil {
		return errors.New("the instance takes one caller, and has had one")
	}
	p.callers[machine] = c
	return nil
}

func (p *Part) removeCaller(machine string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.callers, machine)
}

// awaitLaunch returns the result of the launch that takes a caller's streams, or an error if none is going to.
func (p *Part) awaitLaunch(ctx context.Context, machine string, c *caller) launchResult {
	// The session can arrive before the assignment does.
	notAssignedYet := time.After(model.AttachWait)
	for isDue := true; isDue; {
		changed := p.nextMachineChange()
		if p.assignmentOf(machine) != nil {
			notAssignedYet = nil
		}
		if notAssignedYet == nil && !p.node.Wants(machine) {
			break
		}
		select {
		case result := <-c.launched:
			return result
		case <-changed:
		case <-notAssignedYet:
			isDue = false
		case <-ctx.Done():
			isDue = false
		}
	}
	if p.takeCaller(machine) == nil { // a launch was faster
		return <-c.launched
	}
	return launchResult{err: errors.New("the instance has ended before its command could start")}
}

// assignmentOf returns the last assignment of a machine, or nil.
func (p *Part) assignmentOf(machine string) *model.Assignment {
	desired, _ := p.node.Assignments()
	if desired == nil {
		return nil
	}
	for _, assigned := range desired.Instances {
		if assigned.Machine == machine {
			return assigned
		}
	}
	return nil
}
