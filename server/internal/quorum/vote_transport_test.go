package quorum

import (
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// pipes connects a transport to itself.
type pipes struct {
	*streams
	mu   sync.Mutex
	open []net.Conn
}

func (p *pipes) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	near, far := net.Pipe()
	p.accepted <- far
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open = append(p.open, far)
	return near, nil
}

// restart closes the far end of each connection, and returns their number.
func (p *pipes) restart() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.open {
		_ = conn.Close()
	}
	return len(p.open)
}

func TestVoteTransport_ReachesARestartedMember(t *testing.T) {
	for name, ask := range map[string]func(voteTransport) error{
		"pre-vote": func(v voteTransport) error {
			return v.RequestPreVote("", "s2", &raft.RequestPreVoteRequest{}, &raft.RequestPreVoteResponse{})
		},
		"vote": func(v voteTransport) error {
			return v.RequestVote("", "s2", &raft.RequestVoteRequest{}, &raft.RequestVoteResponse{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := &pipes{streams: newStreams(Peer{}, nil, new(net.Dialer).DialContext, nil)}
			v := voteTransport{raft.NewNetworkTransport(p, pooledStreams, time.Minute, io.Discard), time.Minute}
			defer v.Close()
			results := make(chan error, pooledStreams)
			var waiting []raft.RPC
			for range pooledStreams { // calls that overlap fill the pool
				go func() { results <- ask(v) }()
				waiting = append(waiting, <-v.Consumer())
			}
			for _, call := range waiting {
				call.Respond(struct{}{}, nil)
				if err := <-results; err != nil {
					t.Fatal(err)
				}
			}
			if n := p.restart(); n != pooledStreams {
				t.Fatalf("%d connections", n)
			}
			go func() { results <- ask(v) }()
			var err error
			select {
			case call := <-v.Consumer():
				call.Respond(struct{}{}, nil)
				err = <-results
			case err = <-results:
				err = errors.Join(errors.New("the request has not arrived"), err)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// A pipeline that raft has stopped reading would keep a server from stopping.
func TestRaftTransport_HasNoPipeline(t *testing.T) {
	streams := newStreams(Peer{}, nil, new(net.Dialer).DialContext, func(string) ID { return "" })
	streams.mute()
	transport := newRaftTransport(streams, time.Second, hclog.NewNullLogger())
	defer transport.Close()
	if _, err := transport.AppendEntriesPipeline("b", "127.0.0.1:1"); !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Errorf("opening a pipeline: %v", err)
	}
}
