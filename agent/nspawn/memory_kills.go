package nspawn

import (
	"bytes"
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/internal/rawfile"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// killsShown is the time after a kill for lack of memory in which it is reported.
const killsShown = time.Hour

// memoryKills remembers when the kernel last killed a process for lack of memory, in each running machine and service.
type memoryKills struct {
	mu     sync.Mutex
	seen   map[string]memoryKill // by machine and the name of the group in it
	totals [2]string             // of the whole host, at the last two calls of isQuiet
}

type memoryKill struct {
	count int
	at    time.Time
}

// observe records the number of kills in a group, and reports whether the last one was less than killsShown ago.
func (k *memoryKills) observe(group string, count int, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.seen[group]
	if count > before.count || before.at.IsZero() {
		before.at = now
	}
	if k.seen == nil {
		k.seen = map[string]memoryKill{}
	}
	k.seen[group] = memoryKill{count, before.at}
	return now.Sub(before.at) < killsShown
}

// retain drops the groups that were not observed.
func (k *memoryKills) retain(observed map[string]bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.seen, func(group string, _ memoryKill) bool { return !observed[group] })
}

// isQuiet reports whether no group has a kill, without reading each: none had one, and the host has had none since. The
// kernel counts for the host first, so its total has to stand for two calls.
func (k *memoryKills) isQuiet() bool {
	text, _ := rawfile.Read("/proc/vmstat")
	_, rest, found := bytes.Cut(text, []byte("\noom_kill "))
	total, _, _ := bytes.Cut(rest, []byte("\n"))
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.totals
	k.totals = [2]string{before[1], string(total)}
	return found && k.totals == before && len(k.seen) == 0
}

// memoryProblems returns the running instances and services in which the kernel killed a process for lack of memory.
func (d *Driver) memoryProblems(ctx context.Context) (found []model.NodeConditionInput) {
	if d.kills.isQuiet() {
		return nil
	}
	now, observed := time.Now(), map[string]bool{}
	for m, r := range d.runningRecords() {
		for group, count := range r.Group.MemoryKills(isProcessGroup) {
			name := m.Name + "/" + group
			observed[name] = true
			if !d.kills.observe(name, count, now) {
				continue
			}
			object, ofService := strings.CutPrefix(group, processGroup)
			if !ofService {
				object = r.Spec.Instance
			}
			reason := killReason(r)
			found = append(found, model.NodeConditionInput{
				Code:       model.OutOfMemory,
				Object:     object,
				Message:    reason.Text,
				ReasonCode: reason.Code,
			})
		}
	}
	d.kills.retain(observed)
	return found
}

func isProcessGroup(name string) bool { return strings.HasPrefix(name, processGroup) }

// killReason says whether the instance or the whole node had no memory left.
func killReason(r machine.Record) model.Reason {
	if r.Group.StayedBelowLimit() {
		return model.Reasonf(model.BecauseNodeOutOfMemory, "the kernel killed a process in instance %s because the "+
			"node ran out of memory, although the instance used less than its limit of %d MiB: "+
			"lower the limits of apps, or move apps or other programs to another machine",
			r.Spec.Instance, r.Spec.MemoryMB)
	}
	return model.Reasonf(model.BecauseOutOfMemory,
		"the kernel killed a process in instance %s, which needed more memory than its limit of %d MiB: "+
			"reduce its memory use (run fewer workers), or raise its --memory", r.Spec.Instance, r.Spec.MemoryMB)
}
