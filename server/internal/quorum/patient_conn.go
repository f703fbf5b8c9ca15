package quorum

import (
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// checksPerDeadline is how often a patientConn looks for progress within the time that a deadline allows.
const checksPerDeadline = 10

// patientConn is a connection whose deadline moves on for as long as bytes move.
//
// Raft gives each call one deadline, whatever its size. A large entry on a slow link would miss that deadline in every
// attempt, and nothing after it could be committed. So SetDeadline here limits only the time without progress. A call
// to a dead member makes no progress, and fails at the original deadline.
//
// It lies below TLS, and the other member needs to know nothing of it.
type patientConn struct {
	net.Conn
	transferred atomic.Int64 // bytes that were read, or accepted for sending

	mu       sync.Mutex
	timer    *time.Timer   // of the next check; nil: there has been no deadline
	patience time.Duration // allowed without progress; 0: there is no deadline
	deadline time.Time
	checked  time.Time // when seen was taken
	seen     traffic
}

// traffic changes whenever bytes move.
type traffic struct {
	transferred int64
	// unacknowledged is needed because the kernel accepts megabytes at once. While a slow link carries them, the caller
	// already waits for the answer, or its Write stays blocked.
	unacknowledged int
}

func (c *patientConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.transferred.Add(int64(n))
	return n, err
}

func (c *patientConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.transferred.Add(int64(n))
	return n, err
}

// SetDeadline allows the time until the deadline for each pause of the traffic.
func (c *patientConn) SetDeadline(deadline time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checked = time.Now()
	c.seen = traffic{transferred: c.transferred.Load()}
	c.deadline, c.patience = deadline, max(deadline.Sub(c.checked), 0)
	c.scheduleCheck()
	return c.Conn.SetDeadline(deadline)
}

// scheduleCheck needs c.mu.
func (c *patientConn) scheduleCheck() {
	pause := c.patience / checksPerDeadline
	switch {
	case pause == 0:
	case c.timer == nil:
		c.timer = time.AfterFunc(pause, c.checkProgress)
	default:
		c.timer.Reset(pause)
	}
}

// checkProgress moves the deadline if bytes have moved since the last check. It counts from that check, so that no
// silence lasts longer than the patience.
func (c *patientConn) checkProgress() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.patience == 0 {
		return
	}
	present := traffic{c.transferred.Load(), c.countUnacknowledged()}
	if present != c.seen {
		c.deadline = c.checked.Add(c.patience)
		_ = c.Conn.SetDeadline(c.deadline) // fails only for a closed connection
	}
	c.checked, c.seen = time.Now(), present
	if c.checked.Before(c.deadline) {
		c.scheduleCheck()
	}
}

// countUnacknowledged returns the bytes that the other machine has yet to acknowledge, or 0 if there is no socket.
func (c *patientConn) countUnacknowledged() (count int) {
	socket, ok := c.Conn.(syscall.Conn)
	if !ok {
		return 0
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { count, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	}
	return count
}

func (c *patientConn) Close() error {
	_ = c.SetDeadline(time.Time{}) // ends the checks
	return c.Conn.Close()
}
