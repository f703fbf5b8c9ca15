// Package dnsrelay lets every server answer DNS queries, although only the leader knows the names. A follower asks the
// leader, because proxies don't try another server after a refusal. It refuses only if no leader answers.
package dnsrelay

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/miekg/dns"
	"golang.org/x/sync/semaphore"

	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/server/internal/ha"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// Path is the call by which a follower has the leader answer a DNS query.
const Path = quorum.Prefix + "dns"

const (
	// maxDNSDatagram is the most that HAProxy accepts, in bytes. It does not repeat a truncated query over TCP.
	maxDNSDatagram = 8192
	// maxDNSCalls keeps a flood of queries from using up the leader's connections. Further queries wait for their turn.
	maxDNSCalls = 16
)

// relayedQuery is the body of a call to Path. The result is the packet of the reply.
type relayedQuery struct {
	Network string `json:"network"`
	Packet  []byte `json:"packet"`
}

// Relay connects the name servers of several servers. All fields are required.
type Relay struct {
	Membership *ha.Membership
	// Answer returns nil if this server does not lead, or does not know the name.
	Answer func(query *dns.Msg) *dns.Msg
	// AwaitZone waits until Answer knows the names, if this server leads.
	AwaitZone func(context.Context)
}

// NameServer returns the name server for --dns-listen. It asks the leader for what Answer does not know.
func (d Relay) NameServer() *nameserver.Server {
	calls := semaphore.NewWeighted(maxDNSCalls)
	options := d.nameServerOptions()
	options.Relay = func(ctx context.Context, network string, packet []byte) []byte {
		if calls.Acquire(ctx, 1) != nil {
			return nil
		}
		defer calls.Release(1)
		return d.relayToLeader(ctx, relayedQuery{network, packet})
	}
	return nameserver.New(options)
}

func (d Relay) nameServerOptions() nameserver.Options {
	return nameserver.Options{Answer: d.Answer, MaxUDPSize: maxDNSDatagram}
}

// relayToLeader returns the leader's reply, or nil if no other server leads or the call fails.
func (d Relay) relayToLeader(ctx context.Context, query relayedQuery) (reply []byte) {
	g := d.Membership.Group()
	if g == nil {
		return nil
	}
	leader, contact, known := ha.OtherLeader(g)
	if !known {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(contact, cancel)()
	if g.Call(ctx, leader, Path, query, &reply) != nil {
		return nil
	}
	return reply
}

// Handler answers the queries that followers have received, also if this server has no --dns-listen.
func (d Relay) Handler() http.Handler {
	names := nameserver.New(d.nameServerOptions())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var query relayedQuery
		if err := json.NewDecoder(r.Body).Decode(&query); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		d.AwaitZone(r.Context())
		respond.Result(w, names.AnswerPacket(query.Network, query.Packet), nil)
	})
}
