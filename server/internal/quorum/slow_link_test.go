package quorum

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// An entry that needs three times as long as a silent call may take is committed, and the leader stays.
func TestAppend_TakesAnyTimeOnASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "a", "b", "c")
		leader := c.leader()
		term := leader.Term()
		leader.bandwidth.Store(20_000)

		result := make(chan error, 1)
		go func() { result <- leader.Append(t.Context(), bytes.Repeat([]byte("x"), 600_000)) }()

		c.await("the append ends", func() bool { return len(result) > 0 })
		c.check(<-result)
		if leader.Term() != term {
			t.Errorf("term = %d, want %d", leader.Term(), term)
		}
	})
}

// A member that falls silent during a call is noticed after ten election timeouts at most, however long the call has
// made progress before.
func TestAppend_FailsWhenNoBytesMove(t *testing.T) {
	const patience = 10 * DefaultTimeout
	for name, movesFor := range map[string]time.Duration{"at once": 0, "after a long time": 25 * time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := net.Pipe()
				defer far.Close()
				transport := newRaftTransport(oneStream{newStreams(Peer{}, nil, nil, nil), near}, DefaultTimeout,
					hclog.NewNullLogger())
				defer transport.Close()
				silentFrom := time.Now().Add(movesFor)
				go func() {
					for ; !time.Now().After(silentFrom); time.Sleep(time.Second) {
						_, _ = io.CopyN(io.Discard, far, 256<<10) // one of raft's buffers
					}
				}()
				request := &raft.AppendEntriesRequest{}
				for range 64 {
					request.Entries = append(request.Entries, &raft.Log{Data: make([]byte, 128<<10)})
				}

				err := transport.AppendEntries("b", "b:1", request, &raft.AppendEntriesResponse{})

				silence := time.Since(silentFrom)
				if err == nil || silence > patience || silence < patience*8/10 {
					t.Errorf("error after a silence of %s = %v, want a timeout after about %s", silence, err, patience)
				}
			})
		})
	}
}

// oneStream gives raft a connection as streams.Dial does, but without TLS.
type oneStream struct {
	*streams
	conn net.Conn
}

func (s oneStream) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return &patientConn{Conn: s.conn}, nil
}

// The kernel accepts a request long before a slow link has carried it. The wait for the answer counts as progress while
// the other machine acknowledges bytes.
func TestPatientConn_SeesTheBufferOfTheKernelDrain(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	near, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	conn := &patientConn{Conn: near}
	defer conn.Close()
	far, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	var buffered int
	for conn.countUnacknowledged() == 0 || !errors.Is(err, os.ErrDeadlineExceeded) { // fills the buffers of both ends
		_ = near.SetWriteDeadline(time.Now().Add(20 * time.Millisecond))
		var n int
		n, err = conn.Write(make([]byte, 1<<20))
		buffered += n
	}
	first := time.Now().Add(time.Hour)
	_ = conn.SetDeadline(first)
	conn.checkProgress()
	before := conn.seen

	if _, err := io.CopyN(io.Discard, far, int64(buffered)); err != nil {
		t.Fatal(err)
	}
	conn.checkProgress()

	if conn.seen.transferred != before.transferred || !conn.deadline.After(first) {
		t.Errorf("traffic went from %+v to %+v, and the deadline moved by %s; want a later one without a write",
			before, conn.seen, conn.deadline.Sub(first))
	}
}

// A new member copies the database and the list of files, although each takes much longer than a transfer may stall.
func TestCopies_TakeAnyTimeOnASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "a")
		c.write(strings.Repeat("x", 280_000))
		source := c.leader()
		c.check(os.MkdirAll(source.Folders[0].Dir, 0o700))
		for i := range 300 {
			c.check(os.WriteFile(source.Folders[0].Path(fmt.Sprintf("%0200d", i)), nil, 0o600))
		}
		joining := c.replace("b")
		joining.bandwidth.Store(7_000)

		c.start(c.add("b"))

		c.await("the new member has the data", func() bool { return joining.data.Applied() >= source.data.Applied() })
		if got := source.served(databasePath).Load(); got != 1 {
			t.Errorf("copies of the database = %d, want 1", got)
		}
		files, err := joining.listFilesOf(t.Context(), source.self.Peer)
		c.check(err)
		if got := len(files[source.Folders[0].Name()]); got != 300 {
			t.Errorf("listed files = %d, want 300", got)
		}
	})
}
