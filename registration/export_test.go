package registration

// Crash takes the server away as a crash would, until Heal.
func (e *Embedded) Crash() { e.server.Stop() }

// DisableJetStream makes the server's JetStream give up, as it does on a full disk.
func (e *Embedded) DisableJetStream() error {
	return e.server.Running().DisableJetStream()
}

// SyncsEachMessage reports whether the server has each message on its disk before it acknowledges it.
func (e *Embedded) SyncsEachMessage() bool { return e.server.Running().JetStreamConfig().SyncAlways }

// Secret returns the token of connections within this process.
func (e *Embedded) Secret() string { return e.secret }

// Conn returns the feed's connection to NATS.
func (f *Feed) Conn() *Conn { return f.conn }

// Stream returns the feed's stream.
func (f *Feed) Stream() *Stream { return f.stream }

// NewMirrorWithKeeper returns a Mirror that also reports to a Keeper and is compared with it, as in a Feed.
func NewMirrorWithKeeper(s *Stream, k *Keeper, f Follower, opts MirrorOptions) *Mirror {
	m := NewMirror(s, both{k, f}, opts)
	m.keeper = k
	return m
}
