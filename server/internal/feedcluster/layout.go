package feedcluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/server/internal/quorum"
)

// mostReplicas is JetStream's limit.
const mostReplicas = 5

// firstID is the layout that has the files of the single server which the others have joined.
const firstID = "first"

// layout is a set of servers that store the streams. The zero value is none.
type layout struct {
	ID    string        `json:"id"`
	Hosts []quorum.Peer `json:"hosts"`
}

func newLayout(hosts []quorum.Peer) layout {
	return layout{ID: strings.ToLower(rand.Text()[:12]), Hosts: hosts}
}

func (l layout) replicas() int { return min(len(l.Hosts), mostReplicas) }

// isOn reports whether a layout has exactly these hosts.
func (l layout) isOn(hosts []quorum.Peer) bool {
	return len(l.Hosts) == len(hosts) && len(among(l.Hosts, hosts)) == len(hosts)
}

// survives reports whether a majority of the hosts is among some servers.
func (l layout) survives(on []quorum.Peer) bool { return len(among(l.Hosts, on)) > len(l.Hosts)/2 }

func contains(all []quorum.Peer, id quorum.ID) bool {
	return slices.ContainsFunc(all, func(p quorum.Peer) bool { return p.ID == id })
}

// among returns those of some servers that are also among others.
func among(some, others []quorum.Peer) []quorum.Peer {
	return slices.DeleteFunc(slices.Clone(some), func(p quorum.Peer) bool { return !contains(others, p.ID) })
}

func names(hosts []quorum.Peer) string {
	var all []string
	for _, p := range hosts {
		all = append(all, p.ID.Name())
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// Store has the current layout: a store.Store.
type Store interface {
	FeedLayout(ctx context.Context) (string, error)
	SaveFeedLayout(ctx context.Context, text string) error
}

func load(ctx context.Context, s Store) (l layout, err error) {
	text, err := s.FeedLayout(ctx)
	if err != nil || text == "" {
		return l, err
	}
	if err := json.Unmarshal([]byte(text), &l); err != nil {
		return l, fmt.Errorf("read where the discovery feed is: %w", err)
	}
	return l, nil
}

func save(ctx context.Context, s Store, l layout) error {
	text, _ := json.Marshal(l) // only plain values
	return s.SaveFeedLayout(ctx, string(text))
}

// Found records that a single server, which is about to become the first member, has the streams.
func Found(ctx context.Context, s Store, self quorum.Peer) error {
	return save(ctx, s, layout{ID: firstID, Hosts: []quorum.Peer{self}})
}

// plan tells each Host which layouts to run. Fields are only ever added, because versions differ.
type plan struct {
	Term, Number  uint64 // they order plans
	Current, Next layout
	Paused        bool // no client may be connected
}

func (p plan) compare(q plan) int {
	return cmp.Or(cmp.Compare(p.Term, q.Term), cmp.Compare(p.Number, q.Number))
}

// report is the answer of a Host to a plan.
type report struct {
	Problem string
	Copied  map[string]uint64 // last sequence of each stream that it has in the next layout
}
