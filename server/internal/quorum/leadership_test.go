package quorum

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// A leader hands over, sends a last heartbeat and stops. Its heir finds no majority and remains a candidate.
func TestGroup_CandidateKnowsNoLeader(t *testing.T) {
	at, own := raft.NewInmemTransport("heir")
	_, former := raft.NewInmemTransport("former")
	former.Connect(at, own)
	c := raft.DefaultConfig()
	c.LocalID, c.Logger = "heir", hclog.NewNullLogger()
	c.HeartbeatTimeout, c.ElectionTimeout = time.Hour, time.Hour
	log, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	members := raft.Configuration{Servers: []raft.Server{{ID: "heir", Address: at}, {ID: "former", Address: "former"}}}
	must(raft.BootstrapCluster(c, log, log, snapshots, own, members))
	r, err := raft.NewRaft(c, &raft.MockFSM{}, log, log, snapshots, own)
	must(err)
	defer r.Shutdown()
	g := &Group{Options: Options{Logger: slog.New(slog.DiscardHandler)}, raft: r, life: context.Background()}
	g.contact.Store(newContact(g.life, Peer{}))

	header := raft.RPCHeader{ProtocolVersion: c.ProtocolVersion, ID: []byte("former"), Addr: []byte("former")}
	leaderAfterHeartbeat := func(term uint64) ID {
		beat := &raft.AppendEntriesRequest{RPCHeader: header, Term: term}
		must(former.AppendEntries("heir", at, beat, new(raft.AppendEntriesResponse)))
		g.noteLeader()
		leader, _ := g.Leader()
		return leader.ID
	}
	if id := leaderAfterHeartbeat(1); id != "former" {
		t.Fatalf("the follower knows the leader %q", id)
	}
	must(former.TimeoutNow("heir", at, &raft.TimeoutNowRequest{RPCHeader: header}, new(raft.TimeoutNowResponse)))
	// A real heartbeat has term 1 and races with the start of the election. Term 2 has the same result without a race.
	if id := leaderAfterHeartbeat(2); id != "" || r.State() != raft.Candidate {
		t.Errorf("the %s knows the leader %q", r.State(), id)
	}
	if id := leaderAfterHeartbeat(3); id != "former" {
		t.Errorf("after another election, the follower knows the leader %q", id)
	}
}
