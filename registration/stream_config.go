package registration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	// streamMaxBytes is the size limit of the stream if the account requires one. 100,000 entries, the maximum that a
	// Mirror follows, need less than half of it.
	streamMaxBytes = 128 << 20
	// fullPercent is the fill level of a stream with a size limit at which the feed reports a problem.
	fullPercent = 90
)

// wanted returns a configuration with the settings that the feed requires. It leaves the others as they are.
func (s *Stream) wanted(c jetstream.StreamConfig) jetstream.StreamConfig {
	c.Subjects = slices.Clone(c.Subjects)
	if all := Prefix + ".>"; !slices.Contains(c.Subjects, all) {
		c.Subjects = append(slices.DeleteFunc(c.Subjects, func(s string) bool { return strings.HasPrefix(s, Prefix+".") }), all)
	}
	c.MaxMsgsPerSubject = 1
	c.Discard, c.DiscardNewPerSubject = jetstream.DiscardOld, false
	c.NoAck = false
	c.AllowMsgTTL, c.AllowRollup, c.AllowDirect, c.DenyDelete = true, true, true, true
	c.MaxAge = cmp.Or(s.opts.MaxAge, c.MaxAge, DefaultMaxAge)
	c.SubjectDeleteMarkerTTL = c.MaxAge
	c.Replicas = cmp.Or(s.opts.Replicas, c.Replicas, 1)
	if host := s.conn.opts.Host; host != nil {
		c.Replicas = host.Replicas()
	}
	c.Duplicates = min(c.Duplicates, c.MaxAge)
	return c
}

// differences returns the names of the settings that differ.
func differences(have, want jetstream.StreamConfig) []string {
	var names []string
	for _, d := range []struct {
		name string
		is   bool
	}{
		{"subjects", !slices.Equal(have.Subjects, want.Subjects)},
		{"max_msgs_per_subject", have.MaxMsgsPerSubject != want.MaxMsgsPerSubject},
		{"discard", have.Discard != want.Discard},
		{"no_ack", have.NoAck != want.NoAck},
		{"allow_msg_ttl", have.AllowMsgTTL != want.AllowMsgTTL},
		{"allow_rollup_hdrs", have.AllowRollup != want.AllowRollup},
		{"allow_direct", have.AllowDirect != want.AllowDirect},
		{"deny_delete", have.DenyDelete != want.DenyDelete},
		{"max_age", have.MaxAge != want.MaxAge},
		{"subject_delete_marker_ttl", have.SubjectDeleteMarkerTTL != want.SubjectDeleteMarkerTTL},
		{"num_replicas", have.Replicas != want.Replicas},
	} {
		if d.is {
			names = append(names, d.name)
		}
	}
	return names
}

// unsuitable returns an error for an existing stream that no update can make usable, or in which the update to want
// would delete messages of another application.
func unsuitable(c, want jetstream.StreamConfig) error {
	var why string
	other := slices.IndexFunc(c.Subjects, func(s string) bool { return !strings.HasPrefix(s, Prefix+".") })
	keepsLess := c.MaxMsgsPerSubject != want.MaxMsgsPerSubject || c.MaxAge == 0 || c.MaxAge > want.MaxAge
	switch {
	case c.Retention != jetstream.LimitsPolicy:
		why = fmt.Sprintf("its retention is %s, not limits", c.Retention)
	case c.Sealed:
		why = "it is sealed, so nothing can be published to it"
	case c.Mirror != nil:
		why = "it mirrors the stream " + c.Mirror.Name + ", so nothing can be published to it"
	case c.AllowMsgCounter:
		why = "it holds counters (allow_msg_counter)"
	case c.DenyPurge:
		why = "it forbids purges (deny_purge), so entries cannot be replaced"
	case other >= 0 && keepsLess:
		why = "it has messages of " + c.Subjects[other] + ", which the feed's limits would delete"
	case len(c.Sources) > 0 && keepsLess:
		why = "it has messages of the stream " + c.Sources[0].Name + ", which the feed's limits would delete"
	default:
		return nil
	}
	return fmt.Errorf("the stream %s cannot hold the discovery feed: %s; set registration-stream to another name, "+
		"or remove the stream with all its messages", c.Name, why)
}

// apply creates or updates the stream by call, and compares what the server returns with the request. An error
// that is errFlawed names what the server left out; the stream is there.
func (s *Stream) apply(
	ctx context.Context, want jetstream.StreamConfig, call func(context.Context, jetstream.StreamConfig) (jetstream.Stream, error),
) error {
	found, err := call(ctx, want)
	if api, ok := errors.AsType[*jetstream.APIError](err); ok && api.ErrorCode == errCodeMaxBytesRequired {
		if want.MaxBytes, err = s.sizeLimit(ctx); err == nil {
			found, err = call(ctx, want)
		}
	}
	if err != nil {
		return err
	}
	s.dropped = dropped{settings: differences(found.CachedInfo().Config, want), server: s.conn.serverVersion()}
	return s.dropped.err()
}

// sizeLimit returns a size limit for the stream that the account allows.
func (s *Stream) sizeLimit(ctx context.Context) (int64, error) {
	account, err := s.conn.JetStream().AccountInfo(ctx)
	if err != nil {
		return 0, err
	}
	limit := int64(streamMaxBytes)
	if most := account.Limits.StoreMaxStreamBytes; most > 0 {
		limit = min(limit, most)
	}
	if most := account.Limits.MaxStore; most > 0 {
		// Without free space the server returns an error that says so.
		if left := most - int64(max(account.Store, account.ReservedStore)); left > 0 {
			limit = min(limit, left)
		}
	}
	return limit, nil
}

// nearlyFull returns an error that is errFlawed when the stream is about to drop entries for one of its limits.
func nearlyFull(info *jetstream.StreamInfo) error {
	if most := info.Config.MaxMsgs; most > 0 && info.State.Msgs*100/fullPercent >= uint64(most) {
		return fmt.Errorf("%w: it holds %d of at most %d messages, and beyond them the oldest entries are dropped: "+
			"raise max_msgs of the stream %s", errFlawed, info.State.Msgs, most, info.Config.Name)
	}
	limit := info.Config.MaxBytes
	if limit <= 0 || info.State.Bytes < uint64(limit)/100*fullPercent {
		return nil
	}
	return fmt.Errorf("%w: it holds %d of at most %d bytes, and beyond them the oldest entries are dropped: raise max_bytes of the stream %s",
		errFlawed, info.State.Bytes, limit, info.Config.Name)
}

// dropped contains settings that a server accepted without an error but ignored.
type dropped struct {
	settings []string
	server   string // version of the server
}

func (d dropped) err() error {
	if len(d.settings) == 0 {
		return nil
	}
	advice := "see its configuration"
	if slices.Contains(d.settings, "allow_msg_ttl") {
		advice = "entries with a TTL outlive it, and stay for as long as max_age says after their server has died: use NATS 2.11 or later"
	}
	return fmt.Errorf("%w: the NATS server, version %s, ignores %s; %s",
		errFlawed, cmp.Or(d.server, "unknown"), strings.Join(d.settings, ", "), advice)
}

// again returns the same error as before when the same server would drop the same settings again.
func (d dropped) again(settings []string, server string) error {
	if d.server != server || !slices.Equal(d.settings, settings) {
		return nil
	}
	return d.err()
}
