package quorum

import (
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// pooledStreams is the number of idle connections that raft keeps to each member.
const pooledStreams = 3

// voteTransport retries requests for votes. After a member has restarted, the idle connections to it are dead. Raft
// finds that out one request at a time, and each failed request would cost an election timeout.
type voteTransport struct {
	*raft.NetworkTransport
	timeout time.Duration // after which raft asks again by itself
}

// newRaftTransport returns a transport without pipelining. Raft stops reading a pipeline after a refusal, as at a
// hand-over. A request that it sends at that moment blocks for ever, and with it replication and Shutdown. The registry
// appends one entry at a time in any case.
func newRaftTransport(streams raft.StreamLayer, timeout time.Duration, logger hclog.Logger) voteTransport {
	return voteTransport{raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:          streams,
		MaxPool:         pooledStreams,
		MaxRPCsInFlight: 1,
		Timeout:         10 * timeout, // without progress; see patientConn
		Logger:          logger,
	}), timeout}
}

func (t voteTransport) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress, request *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse,
) error {
	return t.retry(func() error { return t.NetworkTransport.RequestPreVote(id, to, request, answer) })
}

func (t voteTransport) RequestVote(
	id raft.ServerID, to raft.ServerAddress, request *raft.RequestVoteRequest, answer *raft.RequestVoteResponse,
) error {
	return t.retry(func() error { return t.NetworkTransport.RequestVote(id, to, request, answer) })
}

// retry repeats a failed call until it has had a new connection.
func (t voteTransport) retry(call func() error) error {
	began, err := time.Now(), call()
	for n := 0; err != nil && n < pooledStreams && time.Since(began) < t.timeout; n++ {
		err = call()
	}
	return err
}
