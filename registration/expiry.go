package registration

import (
	"context"
	"strings"
	"time"
)

// After a crash, NATS can bring back a purged message without its timer. So a Mirror also expires entries itself. It
// uses only times that the stream has reported, which keeps the last entries of an unreachable feed.

// expiryGrace is the time that the NATS server gets to expire an entry first, with a marker.
const expiryGrace = 2 * time.Second

// expiry returns when a message expires unless it is replaced, in microseconds since 1970; 0: never. hasTTL reports
// that its own header says so, and not the age limit of the stream.
func (m *Mirror) expiry(msg Message) (expires int64, hasTTL bool) {
	if strings.EqualFold(msg.TTL, "never") {
		return 0, false
	}
	ttl, err := time.ParseDuration(msg.TTL)
	if err != nil {
		ttl, err = time.ParseDuration(msg.TTL + "s") // NATS takes a plain number for seconds
	}
	if err != nil || ttl <= 0 {
		return msg.At.Add(m.stream.MaxAge()).UnixMicro(), false
	}
	return msg.At.Add(ttl).UnixMicro(), true
}

// isOverdue reports whether the NATS server should have expired an entry by a time of its own clock.
func (s sight) isOverdue(now time.Time) bool {
	return s.entry && s.hasTTL && now.Add(-expiryGrace).UnixMicro() >= s.expires
}

// expireOverdue reports the end of the entries that are overdue at a time of the stream's clock. It stops at one with
// an unread message, which may be a refresh. The subjects stay known for as long as the stream has their messages.
func (m *Mirror) expireOverdue(ctx context.Context, now time.Time) error {
	for subject, s := range m.known {
		if !s.isOverdue(now) {
			continue
		}
		isBehind, err := m.stream.has(ctx, subject, s.seq+1)
		if err != nil {
			return err
		}
		if isBehind {
			return nil // reading on comes first; the next check continues
		}
		m.gone(s, Departure{Subject: subject, Reason: Expired, At: time.Now()})
		s.entry = false
		m.known[subject] = s
	}
	return nil
}
