package hosts

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// feed has the newest table, and what the nodes have made of it.
type feed struct {
	building   sync.Mutex        // held from taking a view until its table is published
	challenges map[string]string // of TLS-ALPN-01, by name; guarded by building
	unjudged   nameQueue         // for RecordStatuses; the feed adds the sites that it publishes

	mu      sync.Mutex
	latest  *edition
	changed chan struct{} // closed when the table, or the set of nodes that get it, may have changed
	reports map[model.NodeUID]*model.ReportIngressInput
	denials map[model.NodeUID]denials
	streams map[model.NodeUID]int // the number of open ones
}

// edition is a table with its origin. It is never modified.
type edition struct {
	table    *routing.Table
	built    bool
	state    int64 // it has the changes of the state up to this revision
	versions map[string]siteVersion
	complete func() []byte  // the whole table, encoded once for all nodes
	firstAt  time.Time      // since when the tables have had sites
	former   *routing.Table // the table before this one
	step     func() []byte  // the update from former, encoded once for all nodes
}

// siteVersion is the first table that had a site in its present form.
type siteVersion struct {
	revision int64
	at       time.Time
}

func (f *feed) current() (*edition, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.latest, &edition{table: &routing.Table{}}), f.changed
}

// publish applies an update to the newest table, which then has all changes up to a revision. The caller holds
// f.building.
func (f *feed) publish(u *routing.Update, revision int64, now time.Time) {
	before, _ := f.current()
	e := new(*before)
	e.built = true
	e.state = revision
	settings := u.Settings
	settings.Revision = before.table.Revision
	if len(u.Sites)+len(u.Gone) > 0 || settings != before.table.Settings {
		u.Revision = max(u.Revision, before.table.Revision+1)
		e.applyUpdate(u, now)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.latest = e
	for _, site := range u.Sites {
		f.unjudged.Add(site.Name)
	}
	if e.table != before.table || !before.built {
		f.wakeStreams()
	}
}

// applyUpdate changes a copy of an edition.
func (e *edition) applyUpdate(u *routing.Update, now time.Time) {
	e.former = e.table
	e.table = e.former.After(u)
	e.step = sync.OnceValue(u.Encode)
	e.complete = sync.OnceValue(func() []byte { return e.table.Since(nil).Encode() })
	e.versions = maps.Clone(e.versions)
	for _, name := range u.Gone {
		delete(e.versions, name)
	}
	if len(e.versions) == 0 {
		e.versions = map[string]siteVersion{}
		e.firstAt = now
	}
	for _, site := range u.Sites {
		e.versions[site.Name] = siteVersion{u.Revision, now}
	}
}

// reviewNodes has each stream check whether its node still takes part.
func (f *feed) reviewNodes(v View) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.reports, func(uid model.NodeUID, _ *model.ReportIngressInput) bool {
		return v.NodeByUID(uid) == nil
	})
	maps.DeleteFunc(f.denials, func(uid model.NodeUID, _ denials) bool { return f.reports[uid] == nil })
	f.wakeStreams()
}

// wakeStreams needs f.mu.
func (f *feed) wakeStreams() {
	close(f.changed)
	f.changed = make(chan struct{})
}

// storeReport returns false if the report repeats an earlier one.
func (f *feed) storeReport(in *model.ReportIngressInput, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	last := f.reports[in.UID]
	f.reports[in.UID] = in
	f.denials[in.UID] = f.denials[in.UID].after(in.Outages, now)
	return last == nil || last.Incarnation != in.Incarnation || last.Sequence != in.Sequence
}

func (f *feed) reportOf(uid model.NodeUID) *model.ReportIngressInput {
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.reports[uid], &model.ReportIngressInput{})
}

// ServeNode passes encoded updates of a node's table to yield, first a complete one. The table of a node that takes no
// part is empty. UNKNOWN_NODE: the agent must register again; SUPERSEDED: it must stop.
func (r *Area) ServeNode(
	ctx context.Context, uid model.NodeUID, incarnation int64, yield func(*model.DirectoryPart) error,
) error {
	r.feed.countStream(uid, 1)
	defer r.feed.countStream(uid, -1)
	var sent *routing.Table
	empty := &routing.Table{}
	for {
		e, changed := r.feed.current()
		v := r.core.View()
		n, err := r.core.CallingNode(ctx, v, uid, incarnation)
		if err != nil {
			return err
		}
		table := e.table
		if len(table.Sites) == 0 || whyExcluded(v, n) != "" {
			table = empty
		} else if err := base.RequireNodeKey(ctx, "the private keys of domains"); err != nil {
			return err
		}
		if e.built && table != sent {
			encode := e.complete
			if table != empty && sent == e.former {
				encode = e.step
			} else if sent != nil || table == empty {
				encode = table.Since(sent).Encode
			}
			if err := base.SendParts(encode(), yield); err != nil {
				return err
			}
			sent = table
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
