package quorum

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// streams carries raft's connections over the port of the API. Each begins as an HTTP upgrade.
type streams struct {
	self     Peer
	memberAt func(address string) ID
	config   *tls.Config
	dial     DialFunc
	accepted chan net.Conn
	life     context.Context
	end      context.CancelFunc

	mu        sync.Mutex
	calls     context.Context // of the connections that this member opens; it has ended while they are muted
	endCalls  context.CancelFunc
	served    context.Context // of the connections that other members open
	endServed context.CancelFunc
}

func newStreams(self Peer, config *tls.Config, dial DialFunc, memberAt func(string) ID) *streams {
	s := &streams{self: self, memberAt: memberAt, config: config, dial: dial, accepted: make(chan net.Conn)}
	s.life, s.end = context.WithCancel(context.Background())
	s.served, s.endServed = context.WithCancel(s.life)
	s.unmute()
	return s
}

// closeAccepted closes the connections that other members have opened, so that they prove their key again.
func (s *streams) closeAccepted() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endServed()
	s.served, s.endServed = context.WithCancel(s.life)
}

// mute closes the connections that this member has opened, and refuses new ones until unmute.
func (s *streams) mute() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endCalls()
}

// unmute permits connections again.
func (s *streams) unmute() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls == nil || s.calls.Err() != nil {
		s.calls, s.endCalls = context.WithCancel(s.life)
	}
}

// stream is a connection that ends when the streams are closed.
type stream struct {
	net.Conn
	from    io.Reader // has what was read together with the upgrade
	release func() bool
}

func keep(life context.Context, conn net.Conn, from io.Reader) net.Conn {
	_ = conn.SetDeadline(time.Time{})
	return &stream{conn, from, context.AfterFunc(life, func() { _ = conn.Close() })}
}

func (c *stream) Read(p []byte) (int, error) { return c.from.Read(p) }

func (c *stream) Close() error {
	c.release()
	return c.Conn.Close()
}

func (s *streams) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Raft does not check whom it has reached. A member that was just removed is called without an id.
	if to := ID(r.URL.Query().Get("to")); to != "" && to != s.self.ID {
		answer(w, nil, errOtherServer)
		return
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	s.mu.Lock()
	served := s.served
	s.mu.Unlock()
	kept := keep(served, conn, io.MultiReader(io.LimitReader(buffered, int64(buffered.Reader.Buffered())), conn))
	_, _ = io.WriteString(kept, "HTTP/1.1 101 Switching Protocols\r\n\r\n") // raft's first read finds an error
	select {
	case s.accepted <- kept:
	case <-s.life.Done():
	}
}

func (s *streams) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.life.Done():
		return nil, net.ErrClosed
	}
}

func (s *streams) Close() error {
	s.end()
	return nil
}

type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

func (s *streams) Addr() net.Addr { return address(s.self.Address) }

func (s *streams) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	s.mu.Lock()
	calls := s.calls
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(calls, min(timeout, dialTimeout))
	defer cancel()
	plain, err := s.dial(ctx, "tcp", string(to))
	if err != nil {
		return nil, err
	}
	conn := tls.Client(&patientConn{Conn: plain}, s.config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close()
		return nil, err
	}
	from := bufio.NewReader(conn)
	kept := keep(calls, conn, from)
	_ = kept.SetDeadline(time.Now().Add(dialTimeout))
	member := url.QueryEscape(string(s.memberAt(string(to))))
	_, err = fmt.Fprintf(kept, "GET %s?to=%s HTTP/1.1\r\nHost: %s\r\n\r\n", raftPath, member, ServerName)
	var response *http.Response
	if err == nil {
		response, err = http.ReadResponse(from, nil)
	}
	if err == nil && response.StatusCode != http.StatusSwitchingProtocols {
		err = fmt.Errorf("%s answers %s", to, response.Status)
	}
	if err != nil {
		_ = kept.Close()
		return nil, err
	}
	return kept, kept.SetDeadline(time.Time{})
}
