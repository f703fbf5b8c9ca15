package tunnel

import (
	"net/netip"
	"slices"
	"time"
)

const (
	// headStart lets one side begin. Two handshakes that cross cancel each other.
	headStart = 400 * time.Millisecond
	// Each endpoint is tried for quickTurn at first, and after quickAttempts for longer than WireGuard's 5 s between
	// two handshakes.
	quickTurn, slowTurn = 1500 * time.Millisecond, 6 * time.Second
	quickAttempts       = 4
	// silence is the time without packets after which an endpoint is given up. WireGuard acknowledges a probe within
	// 10 s, also if nothing answers it.
	silence = 21 * time.Second
)

// dial tries the endpoints of a peer in turn.
type dial struct {
	second   bool // the peer has the head start
	received int64
	first    netip.AddrPort // of the endpoints; another one starts the attempts again
	attempts int
	due      time.Time
}

// recordReceived takes the peer's counter of bytes, and reports whether it has grown.
func (d *dial) recordReceived(bytes int64, now time.Time) bool {
	if bytes < d.received { // the device is new
		*d = dial{second: d.second}
	}
	heard := bytes > d.received
	if heard {
		d.due = now.Add(silence)
		d.attempts = quickAttempts
	}
	d.received = bytes
	return heard
}

// nextEndpoint returns the endpoint to set now; zero: the present one stays.
func (d *dial) nextEndpoint(p *Peer, present netip.AddrPort, now time.Time) (next netip.AddrPort) {
	all := p.Candidates
	if p.Last.IsValid() && !slices.Contains(all, p.Last) {
		all = append([]netip.AddrPort{p.Last}, all...)
	}
	if len(all) == 0 || p.Works && present.IsValid() {
		return next
	}
	if d.received == 0 && d.first != all[0] {
		*d = dial{second: d.second, first: all[0], due: now}
		if d.second {
			d.due = now.Add(headStart)
		}
	}
	if now.Before(d.due) {
		return next
	}
	next = all[d.attempts%len(all)]
	d.attempts++
	d.due = now.Add(quickTurn)
	if d.attempts > quickAttempts {
		d.due = now.Add(slowTurn)
		if next == present {
			return netip.AddrPort{}
		}
	}
	return next
}

// pause returns the time until the peer needs attention. Slow attempts of many peers are handled together.
func (d *dial) pause(now time.Time) time.Duration {
	if d.attempts < quickAttempts && d.due.After(now) {
		return d.due.Sub(now)
	}
	return slowTurn / 2
}
