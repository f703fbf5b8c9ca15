package registration

import (
	"hash/maphash"
	"maps"
	"time"

	"github.com/muster-cloud/muster/model"
)

// readingPatience limits the time that a starting Keeper waits for its Mirror to find the next message of our origin.
const readingPatience = 500 * time.Millisecond

// earlierMessage is an entry of our origin that the stream had when the Keeper started.
type earlierMessage struct {
	seq    uint64
	digest uint64
	at     time.Time
}

// digest identifies the content and the TTL of a message within this process.
func (k *Keeper) digest(data []byte, ttl string) uint64 {
	return maphash.Bytes(k.seed, data) + maphash.String(k.seed, ttl)<<1
}

// ttlHeader returns the header Nats-TTL of an entry, or "" if it has none.
func ttlHeader(r *model.Registration) string {
	if r.TTL == nil {
		return ""
	}
	return model.FormatRegistrationTTL(*r.TTL)
}

// awaitReading holds back all messages while a Mirror reads the stream for the first time. Without what it finds, each
// entry that the stream already has costs a rejected message and two requests.
func (k *Keeper) awaitReading() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.readingUntil = time.Now().Add(readingPatience)
	k.earlier = map[string]earlierMessage{}
}

// endReading lets the Keeper send. If the Mirror has lost the stream, what it found may be outdated.
func (k *Keeper) endReading(lost bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.readingUntil = time.Time{}
	if lost {
		k.earlier = nil
	}
	k.poke()
}

// noteEarlierLocked records a message of the first reading. A later message outdates the record of its subject.
func (k *Keeper) noteEarlierLocked(m Message) {
	now := time.Now()
	if m.Origin != k.opts.Origin || !k.readingUntil.After(now) {
		delete(k.earlier, m.Subject)
		return
	}
	if _, repeated := k.earlier[m.Subject]; !repeated {
		k.readingUntil = now.Add(readingPatience)
	}
	k.earlier[m.Subject] = earlierMessage{m.Sequence, k.digest(m.Data, m.TTL), m.At}
}

// adoptLocked completes the first job of a slot without a message, if the stream already has the desired entry.
func (k *Keeper) adoptLocked(s *slot, now time.Time) bool {
	m, found := k.earlier[s.subject]
	delete(k.earlier, s.subject)
	if len(k.earlier) == 0 {
		k.earlier = nil // a map does not shrink
	}
	if !found || s.want == nil || m.digest != s.digest {
		return false
	}
	s.observe(m.seq, true)
	s.there = true
	s.wrote = now
	k.scheduleLocked(s, k.nextLocked(s, now, m.at))
	k.announceLocked()
	return true
}

// recognise sets the entry of a message that the Keeper has encoded itself, and reports whether it is one.
func (k *Keeper) recognise(m *Message) bool {
	if m.Origin != k.opts.Origin {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.slots[m.Subject]
	if s == nil || s.want == nil {
		return false
	}
	m.Subject = s.subject // Mirror and Keeper share one copy
	if s.digest != k.digest(m.Data, m.TTL) {
		return false
	}
	m.Entry = cloneAsDecoded(s.want)
	return true
}

// cloneAsDecoded returns what Decode returns for the message of a valid entry.
func cloneAsDecoded(r *model.Registration) *model.Registration {
	c := *r
	c.Annotations = nil
	if len(r.Annotations) > 0 {
		c.Annotations = maps.Clone(r.Annotations)
	}
	if r.Port != nil {
		c.Port = new(*r.Port)
	}
	if r.TTL != nil {
		c.TTL = new(*r.TTL)
	}
	return &c
}
