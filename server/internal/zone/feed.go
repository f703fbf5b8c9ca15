package zone

import (
	"cmp"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/model"
)

const (
	domain     = directory.Domain + "."
	feedDomain = directory.FeedDomain + "."
	// indexLifetime limits how often queries cause a pass over all entries.
	indexLifetime = time.Second
)

// feedNames finds the entries of the discovery feed by their domain names.
type feedNames struct {
	entries func() []*model.Entry

	mu      sync.Mutex
	index   map[string][]*model.Entry // by directory.FeedName; the domains above these have no entries
	builtAt time.Time
}

func buildIndex(entries []*model.Entry) map[string][]*model.Entry {
	index := map[string][]*model.Entry{feedDomain: nil}
	for _, e := range entries {
		if _, err := netip.ParseAddr(e.Address); err != nil {
			continue
		}
		index[strings.ToLower(e.Cluster)+"."+feedDomain] = nil
		name := directory.FeedName(e.Cluster, e.Service)
		index[name] = append(index[name], e)
	}
	return index
}

func (f *feedNames) lookUp(name string) (entries []*model.Entry, exists bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.builtAt) >= indexLifetime {
		f.index = buildIndex(f.entries())
		f.builtAt = time.Now()
	}
	entries, exists = f.index[name]
	return entries, exists
}

func (f *feedNames) answer(query *dns.Msg, name string) *dns.Msg {
	entries, exists := f.lookUp(cmp.Or(directory.FeedNameIn(name), name))
	if len(entries) == 0 {
		return nameserver.Reply(query, exists, nil)
	}
	return nameserver.ReplyWithEntries(query, entries)
}
