package sessions

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// KeepLog copies the log of a machine that is about to be removed, so that requests still get that log for
// model.EphemeralLogTTL. A failure, such as on a full disk, is only logged: it must not prevent the removal.
func (p *Part) KeepLog(ctx context.Context, machine string) {
	logs, able := p.o.Driver.(driver.Logs)
	if !able {
		return
	}
	if err := p.keptLogs.Keep(ctx, logs, machine); err != nil && !errors.Is(err, driver.ErrNotFound) {
		p.o.Logger.Warn("the log of an ephemeral instance is lost", "node", p.o.ID, "machine", machine, "err", err)
	}
}

// NoteMachineChange wakes the requests and sessions that wait for a machine, so that they see its end at once.
func (p *Part) NoteMachineChange() {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.machineChanged)
	p.machineChanged = make(chan struct{})
}

func (p *Part) nextMachineChange() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.machineChanged
}

// readLog reads a part of a log. If the request says so, it waits up to logWait for output.
func (p *Part) readLog(ctx context.Context, logs driver.Logs, r model.LogRequest) (driver.LogPart, error) {
	read := driver.LogRead{Offset: r.Offset, Tail: r.Tail, Limit: max(1, min(r.Limit, model.MaxLogData))}
	looks := delay.Backoff{First: firstLook, Max: longestLook}
	until := time.Now().Add(logWait)
	for {
		changed := p.nextMachineChange() // before reading, so that no change is missed
		part, err := p.readPart(ctx, logs, r, read)
		if err != nil || len(part.Data) > 0 || part.Ended || !r.Wait || time.Now().After(until) {
			return part, err
		}
		select {
		case <-changed:
		case <-time.After(looks.Next()):
		case <-ctx.Done():
			return part, nil
		}
		read.Offset = part.Offset // a tail is resolved only once
	}
}

// readPart reads a part of the log of a machine, or of a process in it.
func (p *Part) readPart(
	ctx context.Context, logs driver.Logs, r model.LogRequest, read driver.LogRead,
) (driver.LogPart, error) {
	if r.Process == "" {
		return p.readConsole(ctx, logs, r.Machine, read)
	}
	processes, ok := logs.(driver.ProcessLogs)
	if !ok {
		return driver.LogPart{}, driver.ErrNotFound
	}
	return processes.ReadProcessLog(ctx, driver.ProcessRef{Machine: r.Machine, Name: r.Process}, read)
}

// readConsole asks the driver first, and then looks for a kept log. That order finds the log at every moment of a
// removal, because the copy is complete before the removal begins.
func (p *Part) readConsole(
	ctx context.Context, logs driver.Logs, machine string, read driver.LogRead,
) (driver.LogPart, error) {
	part, err := logs.ReadLog(ctx, machine, read)
	if err == nil && len(part.Data) > 0 {
		return part, nil
	}
	if kept, found := p.keptLogs.Read(machine, read); found {
		return kept, nil
	}
	return part, err
}
