package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	directoryName = "directory.jsonl"
	// directoryRetry is the longest pause after a failure. Rollouts continue meanwhile, so it is shorter than a drain.
	directoryRetry = time.Second
	// directoryWait limits the time that a launch waits for the record of its instance.
	directoryWait = 3 * time.Second
)

// directorySource is a Registry that streams the directory.
type directorySource interface {
	FollowDirectory(
		ctx context.Context, uid model.NodeUID, incarnation int64, known string, each func([]byte) error,
	) error
}

// DirectoryConsumer is a Router or a Driver that needs the directory. Its first update is complete, and so is the first
// one after an error. Calls do not overlap.
type DirectoryConsumer interface {
	ApplyDirectory(ctx context.Context, node string, u *directory.Update) error
}

// directoryCopy is the node's copy of the directory.
type directoryCopy struct {
	consumers                []DirectoryConsumer
	due, retryDue, reportDue loop.Signal

	mu       sync.Mutex
	records  *directory.Directory // nil: the node has never had any
	journal  directory.Journal    // its owner is the uid of the node
	upToDate map[int]bool         // by the index of the consumer
	changed  chan struct{}        // closed when the consumers have got the next update

	receivedMark string // becomes appliedMark once the journal and all consumers have its update
	appliedMark  string

	drainedAt map[string]time.Time // by machine: when its request grace began
}

func newDirectoryCopy(o Options) *directoryCopy {
	c := &directoryCopy{
		due:       loop.NewSignal(),
		retryDue:  loop.NewSignal(),
		reportDue: loop.NewSignal(),
		upToDate:  map[int]bool{},
		changed:   make(chan struct{}),
		drainedAt: map[string]time.Time{},
	}
	c.journal.Path = filepath.Join(o.StateDir, directoryName)
	for _, part := range []any{o.Router, o.Driver} {
		if consumer, ok := part.(DirectoryConsumer); ok {
			c.consumers = append(c.consumers, consumer)
		}
	}
	return c
}

// loadDirectory applies the stored copy, so that instances have their names and their filter without a server.
func (p *Part) loadDirectory(ctx context.Context) {
	c := p.directory
	is := p.identity()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.journal.Owner = string(is.UID)
	var err error
	if c.records, err = c.journal.Load(); err != nil {
		p.o.Logger.Warn("the stored directory is damaged; waiting for the server's", "file", c.journal.Path, "err", err)
	}
	if c.records != nil {
		p.passOnDirectory(ctx, &directory.Update{}, nil)
	}
}

// followDirectory receives updates until ctx ends.
func (p *Part) followDirectory(ctx context.Context) {
	source, ok := p.o.Registry.(directorySource)
	if !ok || len(p.directory.consumers) == 0 {
		return
	}
	p.followStream(ctx, "directory", p.directory.due, func(connected context.Context, is identity) error {
		known := p.directory.digest(is.UID)
		return source.FollowDirectory(connected, is.UID, is.Incarnation, known, func(text []byte) error {
			u, err := directory.Decode(text)
			if err == nil {
				p.updateDirectory(ctx, is.UID, u)
			}
			return err
		})
	})
}

func (c *directoryCopy) digest(node model.NodeUID) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.records == nil || c.journal.Owner != string(node) {
		return ""
	}
	return directory.Digest(c.records.Snapshot().Encode())
}

// updateDirectory stores an update before it passes it on, so that the next agent does not go back behind it.
func (p *Part) updateDirectory(ctx context.Context, node model.NodeUID, u *directory.Update) {
	c := p.directory
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.records == nil || c.journal.Owner != string(node) {
		c.records = &directory.Directory{}
		c.journal = directory.Journal{Path: c.journal.Path, Owner: string(node)}
		clear(c.upToDate)
	}
	c.receivedMark = cmp.Or(u.Mark, c.receivedMark)
	u = c.records.Difference(u)
	changesFilter := slices.ContainsFunc(u.Members, func(m *directory.Member) bool {
		before := c.records.Member(m.ID)
		if m.Node != string(node) || before == nil {
			return m.Node == string(node) && (m.Closed || m.IsInternal())
		}
		return !slices.Equal(before.Accepts, m.Accepts) || !slices.Equal(before.Outsiders, m.Outsiders)
	})
	changesNames := len(u.Hosts)+len(u.Feed)+len(u.GoneFeed) > 0
	c.records.Apply(u)
	p.passOnDirectory(ctx, u, c.storeUpdate(u, changesFilter || u.Cluster != nil || changesNames))
}

// storeUpdate leaves the names of temporary files out of its error: each new text of a condition costs a commit.
func (c *directoryCopy) storeUpdate(u *directory.Update, durable bool) error {
	err := c.journal.Store(c.records, u, durable)
	if cause, ok := errors.AsType[syscall.Errno](err); ok {
		return fmt.Errorf("write %s: %w", c.journal.Path, cause)
	}
	return err
}

// passOnDirectory brings the consumers up to date, and reports their errors and that of the journal. The caller holds
// the lock of the copy.
func (p *Part) passOnDirectory(ctx context.Context, u *directory.Update, failure error) {
	c := p.directory
	for k, consumer := range c.consumers {
		var err error
		if !c.upToDate[k] {
			err = consumer.ApplyDirectory(ctx, c.journal.Owner, c.records.Snapshot())
		} else if u.Len() > 0 {
			err = consumer.ApplyDirectory(ctx, c.journal.Owner, u)
		}
		c.upToDate[k] = err == nil
		if err != nil {
			failure = err
		}
	}
	close(c.changed)
	c.changed = make(chan struct{})
	if failure == nil {
		if c.receivedMark != "" {
			c.appliedMark, c.receivedMark = c.receivedMark, ""
			c.reportDue.Raise()
		}
		p.node.SetConditions("directory", nil)
		return
	}
	c.retryDue.Raise()
	p.node.SetConditions("directory", []model.NodeConditionInput{{
		Code:    model.DirectoryNotApplied,
		Message: "names, addresses of apps or the filter may be out of date: " + model.Printable(failure.Error(), 300),
		Fix:     "muster doctor",
	}})
}

// retryDirectory repeats what has failed, also while no updates arrive.
func (p *Part) retryDirectory(ctx context.Context) {
	c := p.directory
	for c.retryDue.Wait(ctx) && delay.Sleep(ctx, directoryRetry) {
		c.mu.Lock()
		nothing := &directory.Update{}
		p.passOnDirectory(ctx, nothing, c.storeUpdate(nothing, false))
		c.mu.Unlock()
	}
}

// AwaitDirectory waits for a short time until the consumers know an instance, so that its first connections work. It
// reports false if the record is still missing.
func (p *Part) AwaitDirectory(ctx context.Context, w *model.Assignment) bool {
	c := p.directory
	if len(c.consumers) == 0 || w.Project == "" || w.Addr == "" {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, directoryWait)
	defer cancel()
	for ctx.Err() == nil {
		c.mu.Lock()
		known := c.records != nil && c.records.Machine(w.Machine) != nil
		changed := c.changed
		c.mu.Unlock()
		if known {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

// AwaitConfinement reports whether a step may continue. An internal or isolated instance never starts before its record
// has arrived, because the rules that confine it follow from that. w is nil if the step starts nothing.
func (p *Part) AwaitConfinement(ctx context.Context, w *model.Assignment) bool {
	if w == nil || w.Runtime.Internal == nil || !*w.Runtime.Internal || p.AwaitDirectory(ctx, w) {
		return true
	}
	p.o.Logger.Warn("an instance waits for the directory, which confines its network", "machine", w.Machine)
	return false
}

// directoryReporter is a Registry that reuses an address only after the nodes have forgotten it.
type directoryReporter interface {
	ReportDirectory(ctx context.Context, uid model.NodeUID, incarnation int64, mark string) error
}

// reportDirectory confirms the newest applied mark, at most once in a heartbeat interval, until ctx ends.
func (p *Part) reportDirectory(ctx context.Context) {
	reporter, ok := p.o.Registry.(directoryReporter)
	for c := p.directory; ok && c.reportDue.Wait(ctx); {
		c.mu.Lock()
		mark, path := c.appliedMark, c.journal.Path
		c.mu.Unlock()
		is := p.identity()
		err := directory.SyncJournal(path) // after a power cut, the node must not know the addresses again
		if err == nil {
			err = reporter.ReportDirectory(ctx, is.UID, is.Incarnation, mark)
		}
		if err != nil {
			p.o.Logger.Debug("the directory was not confirmed", "node", p.o.ID, "err", err)
			c.reportDue.Raise()
		}
		ok = delay.Sleep(ctx, p.node.JitteredInterval())
	}
}
