package simulation_test

import (
	"context"
	"encoding/json"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/scheduler"
)

// changeLog is everything that the change log ever said, read before compaction takes
// it, with what it makes of it; and what callers were told.
type changeLog struct {
	c *cluster

	mu        sync.Mutex
	rows      []*model.Change // that of revision k is rows[k-1]
	newest    map[string]*model.Change
	nodes     map[model.NodeUID]*model.Node
	instances map[model.InstanceID]*model.Instance
	services  map[model.ServiceID]*model.Service
	braking   bool
	acks      []ack
	named     map[string]bool // disks of which the registry named a machine as terminated
	launches  map[string]int  // by machine
}

// ack is an object that a caller was told is so.
type ack struct {
	what, id string
	revision int64
	object   string
}

func newChangeLog(c *cluster) *changeLog {
	return &changeLog{
		c: c, newest: map[string]*model.Change{}, nodes: map[model.NodeUID]*model.Node{},
		instances: map[model.InstanceID]*model.Instance{}, services: map[model.ServiceID]*model.Service{}, named: map[string]bool{}, launches: map[string]int{},
	}
}

// read reads on to the end of the log, unless the server ends meanwhile.
func (b *changeLog) read(l *serverRun) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for {
		page, err := l.store.ChangesAfter(context.Background(), int64(len(b.rows)), 500)
		if err != nil {
			if l.ctx.Err() == nil {
				b.c.fault("the log after %d cannot be read: %v", len(b.rows), err)
			}
			return
		}
		for _, row := range page {
			if row.Revision != int64(len(b.rows))+1 {
				b.c.fault("the log goes on at %d after %d", row.Revision, len(b.rows))
				return
			}
			b.addLocked(row)
		}
		if len(page) < 500 {
			return
		}
	}
}

// verifyContinuity checks that a server begins where the last one ended.
func (b *changeLog) verifyContinuity(l *serverRun) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.rows) == 0 {
		return
	}
	last := b.rows[len(b.rows)-1]
	at, found, err := l.store.PositionAt(context.Background(), last.Revision)
	if err != nil || !found || at.Tag != last.Batch {
		b.c.fault("revision %d was %s, and after a restart it is %+v (%t, %v)", last.Revision, last.Batch, at, found, err)
	}
}

func (b *changeLog) addLocked(row *model.Change) {
	before := b.newest[row.ObjectID]
	b.verifyStepLocked(row, before)
	b.verifyTeamLocked(row)
	if b.c.all {
		b.c.note("change %d at %s: %s %s %s: %s",
			row.Revision, row.At.Format(time.TimeOnly), row.Kind, row.ObjectID, row.Status, row.Reason)
	}
	b.rows = append(b.rows, row)
	b.newest[row.ObjectID] = row
	switch row.Kind {
	case model.KindCluster:
		if row.Condition.Name == model.Brake {
			b.braking = row.Condition.Status == model.Holds
		}
	case model.KindNode:
		if b.nodes[row.Node.UID] = row.Node; row.Deleted {
			delete(b.nodes, row.Node.UID)
		}
	case model.KindInstance:
		was := b.instances[row.Instance.ID]
		if b.instances[row.Instance.ID] = row.Instance; row.Deleted {
			delete(b.instances, row.Instance.ID)
			return
		}
		b.verifyInstanceLocked(row, was)
	case model.KindService:
		was := b.services[row.Service.ID]
		if b.services[row.Service.ID] = row.Service; row.Deleted {
			delete(b.services, row.Service.ID)
			return
		}
		b.verifyServiceLocked(row, was)
	case model.KindRegistration:
		if !row.Deleted {
			b.verifyEntryLocked(row)
		}
	}
}

// verifyStepLocked checks that a row follows the object's last one, legally, and
// that time does not go back.
func (b *changeLog) verifyStepLocked(row, before *model.Change) {
	if n := len(b.rows); n > 0 && row.At.Before(b.rows[n-1].At) {
		b.c.fault("time goes back at revision %d", row.Revision)
	}
	var revision int64
	var status string
	if before != nil && !before.Deleted {
		revision, status = before.Revision, before.Status
	}
	if row.PreviousRevision != revision || row.PreviousStatus != status {
		b.c.fault("revision %d of %s follows %d %q, but the one before is %d %q", row.Revision, row.ObjectID, row.PreviousRevision, row.PreviousStatus, revision, status)
	}
	legal := row.Deleted
	switch row.Kind {
	case model.KindNode:
		legal = legal || model.NodeStatus(status).MayBecome(row.Node.Status)
		if row.Node.Status == model.Pruned && status == string(model.Unhealthy) && !row.Node.Forgotten && b.braking {
			b.c.fault("%s is pruned at revision %d while the brake holds", row.Node.ID, row.Revision)
		}
	case model.KindInstance:
		legal = legal || model.InstanceStatus(status).MayBecome(row.Instance.Status)
	case model.KindService:
		legal = legal || model.ServiceStatus(status).MayBecome(row.Service.Status)
	case model.KindCluster:
		legal = status != row.Status
	case model.KindProblem:
		isNotice := status == model.ProblemNotice // the severity of a notice is not in its status
		legal = status != row.Status || isNotice || onlyMarks(before, row)
	default:
		legal = true
	}
	if !legal {
		b.c.fault("revision %d of %s went from %q to %q", row.Revision, row.ObjectID, status, row.Status)
	}
}

var problemMarks = regexp.MustCompile(`,"(beyondRecords|severities)":\w+`)

// onlyMarks reports whether two rows of a problem differ in its marks, and in nothing else. The server hides such a row
// from its readers, which healthMirror checks.
func onlyMarks(before, after *model.Change) bool {
	unmarked := func(row *model.Change) string { return problemMarks.ReplaceAllString(row.Object, "") }
	return before != nil && before.Object != after.Object && unmarked(before) == unmarked(after)
}

// verifyInstanceLocked checks that an instance stays where it is and counts up,
// that nobody shares its address, and that a promise fits.
func (b *changeLog) verifyInstanceLocked(row *model.Change, was *model.Instance) {
	i := row.Instance
	hasStrayed := was != nil && was.NodeUID != "" && was.NodeUID != i.NodeUID && i.Root == nil
	if was != nil && (hasStrayed || was.Generation > i.Generation || was.DesiredRevision > i.DesiredRevision) {
		b.c.fault("revision %d: %s was %+v and is %+v", row.Revision, i.ID, was, i)
	}
	if i.Ephemeral {
		b.verifyEphemeralLocked(row, was)
	}
	if was != nil && was.Protected && was.Status != model.Terminating && i.Status == model.Terminating {
		b.c.fault("revision %d terminates the protected %s: %s", row.Revision, i.ID, row.Reason)
	}
	if i.Addr != "" && (was == nil || was.Addr == "" || was.NodeUID != i.NodeUID) {
		for _, other := range b.instances {
			if other.ID != i.ID && other.Addr == i.Addr && other.Status != model.Terminated {
				b.c.fault("%s gets the address %s that %s has", i.ID, i.Addr, other.ID)
			}
		}
	}
	fact := row.Actor != "muster" && b.isNodeLocked(row.Actor) // what an agent observed need not fit: it is so
	if i.Reserved && (was == nil || !was.Reserved) && !fact {
		b.verifyPromiseLocked(row.Revision, i)
	}
}

func (b *changeLog) isNodeLocked(actor string) bool {
	for _, n := range b.nodes {
		if actor == "node "+string(n.ID) {
			return true
		}
	}
	return false
}

func (b *changeLog) verifyPromiseLocked(revision int64, i *model.Instance) {
	n := b.nodes[i.NodeUID]
	if n == nil || n.Status != model.Healthy {
		b.c.fault("revision %d promises %s a place on %s, which is %+v", revision, i.ID, i.NodeUID, n)
		return
	}
	var cpu, memory int
	for _, other := range b.instances {
		if other.Reserved && other.NodeUID == i.NodeUID {
			cpu, memory = cpu+other.CPULimit, memory+other.MemLimitMB
		}
	}
	if total := (scheduler.Options{}).Total(n); cpu > total.CPUPercent || memory > total.MemoryMB {
		b.c.fault("revision %d: %s with %+v promises %d %% and %d MiB", revision, n.ID, total, cpu, memory)
	}
}

// recordAnswer notes what a caller was told.
func (b *changeLog) recordAnswer(what, id string, revision int64, object any) {
	text, err := json.Marshal(object)
	if err != nil {
		panic(err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.acks = append(b.acks, ack{what, id, revision, string(text)})
}

// verifyAnswers checks that everything that anybody was told is in the log.
func (b *changeLog) verifyAnswers() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range b.acks {
		if a.revision > int64(len(b.rows)) {
			b.c.fault("%s of %s was answered with revision %d, and the log ends at %d", a.what, a.id, a.revision, len(b.rows))
			continue
		}
		if row := b.rows[a.revision-1]; row.ObjectID != a.id || row.Object != a.object {
			b.c.fault("%s of %s was answered with\n%s\nand revision %d of the log is %s\n%s", a.what, a.id, a.object, a.revision, row.ObjectID, row.Object)
		}
	}
	b.c.note("%d answers are in the log of %d changes", len(b.acks), len(b.rows))
	b.acks = nil
}

// name notes machines that the registry named as terminated.
func (b *changeLog) name(n *node, machines []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range machines {
		b.named[n.name+"/"+diskOf(m)] = true
	}
}

// removing checks that what an agent removes was named.
func (b *changeLog) removing(n *node, machine string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.named[n.name+"/"+diskOf(machine)] {
		b.c.fault("%s removes %s, and nobody named it", n.name, machine)
	}
}

// launched checks that a generation is launched once.
func (b *changeLog) launched(n *node, machine string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.launches[machine]++; b.launches[machine] > 1 {
		b.c.fault("%s launches %s once more", n.name, machine)
	}
}

func (b *changeLog) head() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return int64(len(b.rows))
}

// since returns the rows after a revision.
func (b *changeLog) since(revision int64) []*model.Change {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rows[revision:len(b.rows):len(b.rows)]
}

// objects folds the log up to a revision into the JSON of every object.
func (b *changeLog) objects(upTo int64) map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := map[string]string{}
	for _, row := range b.rows[:upTo] {
		if out[row.ObjectID] = row.Object; row.Deleted {
			delete(out, row.ObjectID)
		}
	}
	return out
}

// verifyRemovals checks that what was named as terminated was.
func (b *changeLog) verifyRemovals() {
	b.mu.Lock()
	defer b.mu.Unlock()
	ended := map[string]bool{}
	for _, row := range b.rows {
		if i := row.Instance; i != nil && (i.Status == model.Terminating || i.Status == model.Terminated) {
			ended[diskOf(i.Machine)] = true
		}
		if i := row.Instance; i != nil && i.Root != nil && i.Generation < i.Root.Since { // its data was replaced
			ended[diskOf(i.Machine)] = true
		}
	}
	for name := range b.named {
		if _, disk, _ := strings.Cut(name, "/"); !ended[disk] && !strings.HasPrefix(disk, "svc-") {
			b.c.fault("the registry named %s, and it was never terminated", name)
		}
	}
}

// diskOf is a machine's name without its generation.
func diskOf(machine string) string { return machine[:max(strings.LastIndexByte(machine, '-'), 0)] }
