package render

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// checkedCounts has each name that a lookup has found, with its number of checked entries.
type checkedCounts map[string]int

// isChecked reports whether this cluster publishes an entry for a service, and so withdraws it only for a reason. The
// stream does not say which entries belong to services, so there every entry of a muster cluster counts.
func (a *Answer) isChecked(entry *model.Entry) bool {
	if strings.HasPrefix(a.epoch, streamEpochPrefix) {
		return entry.Origin != ""
	}
	return entry.Own && !slices.Contains(entry.Owners, model.ManualOwner)
}

func (a *Answer) countChecked(found []*model.Entry) checkedCounts {
	counts := checkedCounts{}
	for _, entry := range found {
		count := counts[serviceOf(entry)]
		if a.isChecked(entry) {
			count++
		}
		counts[serviceOf(entry)] = count
	}
	return counts
}

// trustsWithdrawals reports whether any number of checked entries may leave a name that is not empty. A restored server
// or a recreated stream has another epoch, and may just not know them.
func (t *Target) trustsWithdrawals(previous state, epoch string) bool {
	return t.MaxShrink == 0 && epoch != "" && epoch == previous.Epoch
}

// expectedCount returns the number of entries with which the guard compares a lookup: the previous number, less the
// checked entries that have left a name without emptying it.
func (t *Target) expectedCount(call string, previous, next state) int {
	expected := previous.Entries[call]
	if !t.trustsWithdrawals(previous, next.Epoch) {
		return expected
	}
	for name, count := range next.Checked[call] {
		expected -= max(previous.Checked[call][name]-count, 0)
	}
	return expected
}

// expectedCounts returns the expected count of each previous lookup, or nil if those are unknown.
func (t *Target) expectedCounts(previous, next state) Calls {
	expected := maps.Clone(previous.Entries)
	for call := range expected {
		expected[call] = t.expectedCount(call, previous, next)
	}
	return expected
}

// epochSource is a Source that tells the epoch of its server.
type epochSource interface {
	ServerInfo(context.Context) (*client.ServerInfo, error)
}

var _ epochSource = (*client.Client)(nil)

// StreamSource is a Source that reads the feed's stream without a server. Its answers are always complete.
//
// Its watch reports the refresh of an entry as a PROGRESS event with that entry, and an expiry with the reason MaxAge.
type StreamSource interface {
	Source
	// StreamID identifies the stream from which the latest lookup or synced watch has read.
	StreamID() string
	// RetiredEntries returns those of some entries that their cluster has withdrawn on purpose.
	RetiredEntries(ctx context.Context, entries []*model.Entry) ([]*model.Entry, error)
}

// streamEpochPrefix begins the epoch of a stream, which therefore never equals that of a server.
const streamEpochPrefix = "stream "

func epochOf(stream StreamSource) string {
	return streamEpochPrefix + stream.StreamID()
}

// answerWithEpoch converts the result of a lookup. If the epoch stays unknown, the guard trusts no withdrawal.
func (r *Renderer) answerWithEpoch(ctx context.Context, found *client.Entries) *Answer {
	answer := AnswerOf(found)
	if stream, ok := r.source.(StreamSource); ok {
		answer.epoch = epochOf(stream)
	}
	if server, ok := r.source.(epochSource); ok {
		if info, err := server.ServerInfo(ctx); err == nil {
			answer.epoch, answer.revision = info.Epoch, info.Revision
		}
	}
	return answer
}
