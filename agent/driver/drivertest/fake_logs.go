package drivertest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
)

// ReadLog reads the output of a program. All output is retained.
func (f *Fake) ReadLog(_ context.Context, name string, r driver.LogRead) (driver.LogPart, error) {
	f.host.mu.Lock()
	defer f.host.mu.Unlock()
	m, ok := f.host.machines[name]
	if !ok {
		return driver.LogPart{}, fmt.Errorf("%w: %s", driver.ErrNotFound, name)
	}
	return readText(m.earlier.with(m.process, 0), r, m.status.State == driver.Exited), nil
}

// earlierLog is the output of earlier starts.
type earlierLog struct {
	text            string
	firstGeneration int64
}

// with appends the output of a program. The generation is that of its machine, if another machine continues the log.
func (l earlierLog) with(p *Process, generation int64) earlierLog {
	return earlierLog{l.text + p.Output(), cmp.Or(l.firstGeneration, generation)}
}

// continueLogsLocked gives a new machine the logs of its predecessor and of that machine's services.
func (h *Host) continueLogsLocked(m, before *machine) {
	spec := before.status.Spec
	m.earlier, m.waiting = before.earlier.with(before.process, spec.Generation), map[string]earlierLog{}
	maps.Copy(m.waiting, before.waiting)
	for ref, p := range h.processes {
		if ref.Machine == spec.Machine {
			m.waiting[ref.Name] = p.log.with(p.process, spec.Generation)
		}
	}
}

// readText reads a part of a log.
func readText(log earlierLog, r driver.LogRead, exited bool) driver.LogPart {
	text := log.text
	from := min(int(r.Offset), len(text))
	if r.Offset < 0 {
		from = lastLines(text, r.Tail)
	}
	part := driver.LogPart{Offset: int64(from), End: int64(len(text)), Data: []byte(text[from:min(len(text), from+r.Limit)])}
	part.Ended, part.FirstGeneration = exited && len(part.Data) == 0, log.firstGeneration
	return part
}

// lastLines returns the offset at which the last lines begin. A negative number means all lines.
func lastLines(text string, lines int) int {
	if lines < 0 {
		return 0
	}
	at := len(text)
	for ; lines > 0 && at > 0; lines-- {
		at = strings.LastIndexByte(text[:at-1], '\n') + 1
	}
	return at
}
