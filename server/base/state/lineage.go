package state

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Lineage distinguishes the history of this database from histories that were lost when a backup was restored. The
// epoch that agents get with their assignments is a label that names the server start which wrote them. Agents store
// the label beside each machine and return it with every report.
type Lineage struct {
	cluster string // short id
	epoch   string
	Starts  []*model.ServerStart // oldest first
	Former  []*model.FormerEpoch
}

// Label is a parsed label of an agent.
type Label struct {
	epoch    string
	at       int64 // when the server started, in microseconds since 1970
	tag      string
	revision int64
	cluster  string
	restores int // number of former epochs; each one raised the id sequences
}

// maxEpochsBehind limits the epochs that a label can make a server begin. Each one costs a transaction.
const maxEpochsBehind = 100

// Label returns the epoch that agents get for assignments last changed at a revision. It survives restarts of the
// server.
func (l *Lineage) Label(revision int64) string {
	start := &model.ServerStart{} // stays empty if the revision is older than the record of server starts
	for _, s := range slices.Backward(l.Starts) {
		if s.Revision < revision {
			start = s
			break
		}
	}
	if start.Tag == "" && len(l.Former) == 0 {
		return l.epoch
	}
	parts := []string{l.epoch, strconv.FormatInt(start.At, 36), start.Tag, strconv.FormatInt(revision, 36), l.cluster}
	if len(l.Former) > 0 {
		parts = append(parts, strconv.Itoa(len(l.Former)))
	}
	return strings.Join(parts, ".")
}

// ParseLabel parses the text of a label. A label can be the epoch alone, and the other fields are then empty: a server
// sends that before it has recorded a start, and running containers keep the label with which they were launched.
func ParseLabel(text string) Label {
	parts := strings.Split(text, ".")
	if len(parts) == 5 {
		parts = append(parts, "0")
	}
	if len(parts) != 6 {
		return Label{epoch: text}
	}
	at, err := strconv.ParseInt(parts[1], 36, 64)
	revision, err2 := strconv.ParseInt(parts[3], 36, 64)
	restores, err3 := strconv.Atoi(parts[5])
	if err != nil || err2 != nil || err3 != nil {
		return Label{epoch: text}
	}
	return Label{epoch: parts[0], at: at, tag: parts[2], revision: revision, cluster: parts[4], restores: restores}
}

// Fork returns the server start at which the history of a label departed from the present one, or nil when it is the
// present one. A start without revision and sequences means that the histories have nothing in common.
//
// A restore from a backup makes the server issue revisions again that it has issued before, so a revision alone can't
// identify a change. A label therefore names the server start that wrote its revision. The label is of the present
// history if this database knows that start, and if that run of the server got as far as the label's revision.
func (l *Lineage) Fork(a Label, head int64) *model.ServerStart {
	if a.tag == "" || len(l.Starts) == 0 || a.at < l.Starts[0].At {
		return l.forkOfEpoch(a.epoch)
	}
	if a.cluster != l.cluster {
		return &model.ServerStart{}
	}
	// The label's own start comes first, because an earlier one has a later time if the clock was set back.
	own := slices.IndexFunc(l.Starts, func(s *model.ServerStart) bool { return s.At == a.at && s.Tag == a.tag })
	switch {
	case own >= 0 && own+1 < len(l.Starts):
		if next := l.Starts[own+1]; a.revision > next.Revision {
			return next
		}
		return nil
	case own >= 0 && a.revision <= head:
		return nil
	}
	for _, s := range l.Starts {
		if s.At >= a.at {
			return s // the first start after a lost one took the history up where the backup ended
		}
	}
	return l.Starts[len(l.Starts)-1]
}

func (l *Lineage) forkOfEpoch(epoch string) *model.ServerStart {
	if epoch == l.epoch {
		return nil
	}
	for _, f := range l.Former {
		if f.Epoch == epoch {
			return &model.ServerStart{Revision: f.Revision, Sequences: f.Sequences}
		}
	}
	return &model.ServerStart{}
}

// Restored returns why a label proves that the database was restored from a backup since its epoch began, and where the
// lost history departed. It returns "" when the label proves nothing.
func (l *Lineage) Restored(a Label, head int64) (why string, fork *model.ServerStart) {
	if a.tag == "" || a.cluster != l.cluster || len(l.Starts) == 0 {
		return "", nil
	}
	last := l.Starts[len(l.Starts)-1]
	lives := a.at == last.At && a.tag == last.Tag // the server's memory went back with the database
	began := slices.IndexFunc(l.Starts, func(s *model.ServerStart) bool { return s.Epoch == l.epoch })
	fork = l.Fork(a, head)
	if fork == nil || began < 0 || fork.ID <= l.Starts[began].ID && !lives {
		return "", nil // nothing was lost, or that epoch began because of it
	}
	return fmt.Sprintf("it has seen revision %d, which this database does not have", a.revision), fork
}

// HasEpoch reports whether the epoch of a label is the present one or a former one of this database.
func (l *Lineage) HasEpoch(a Label) bool {
	return a.epoch == l.epoch ||
		slices.ContainsFunc(l.Former, func(f *model.FormerEpoch) bool { return f.Epoch == a.epoch })
}

// EpochsBehind returns how many new epochs this database needs to raise its ids above those of a label's history. It
// is 0 unless that history began with a restore that this database does not know, as when a backup is restored twice.
func (l *Lineage) EpochsBehind(a Label) int {
	if a.cluster != l.cluster || a.restores <= 0 || a.restores < len(l.Former) || l.HasEpoch(a) {
		return 0
	}
	return min(a.restores-len(l.Former), maxEpochsBehind-1) + 1
}

// LastRestore returns the server start that followed the last known restore. Without one it returns the newest start.
func (l *Lineage) LastRestore() *model.ServerStart {
	began := slices.IndexFunc(l.Starts, func(s *model.ServerStart) bool { return s.Epoch == l.epoch })
	if began < 0 || len(l.Former) == 0 {
		return l.Newest()
	}
	return l.Starts[began]
}

// Newest returns the newest server start, or nil when none is recorded.
func (l *Lineage) Newest() *model.ServerStart {
	if len(l.Starts) == 0 {
		return nil
	}
	return l.Starts[len(l.Starts)-1]
}

// ShortID returns the prefix of all machine names of a cluster.
func ShortID(clusterUID string) string { return clusterUID[:min(6, len(clusterUID))] }
