package registration

import (
	"context"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/model"
)

// markersAtOnce is the number of requests that FindRetired has under way.
const markersAtOnce = 32

// FindRetired returns those of some entries that are retired: their muster cluster has withdrawn them because someone
// has stopped or removed their services, put these into maintenance, or deregistered the entries.
//
// A reader may keep the last entries of a name, in case their services have failed only in the eyes of the server. It
// should not keep a retired entry, because the owner wants that address to get no requests.
//
// The entries come from an earlier [Lookup] or [Watch]. FindRetired reads the marker of each, which the stream keeps
// for its maximum age. It only reads, as Lookup does, and returns ErrUnavailable or ErrRefused instead of a partial
// result.
func FindRetired(ctx context.Context, stream *Stream, entries []*model.Entry) ([]*model.Entry, error) {
	isRetired := make([]bool, len(entries))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(markersAtOnce)
	for i, entry := range entries {
		group.Go(func() (err error) {
			isRetired[i], err = stream.isRetired(ctx, entry)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	var retired []*model.Entry
	for i, entry := range entries {
		if isRetired[i] {
			retired = append(retired, entry)
		}
	}
	return retired, nil
}

func (s *Stream) isRetired(ctx context.Context, entry *model.Entry) (bool, error) {
	if entry.Origin == "" { // only muster retires entries
		return false, nil
	}
	subject := Subject(&entry.Registration)
	encoded, _, err := s.getHeader(ctx, map[string]any{"last_by_subj": subject})
	if err != nil || len(encoded) == 0 {
		return false, err
	}
	header, _ := nats.DecodeHeadersMsg(encoded) // an invalid header retires nothing
	last := read(subject, header, nil, nil)
	return last.Retired && last.Origin == entry.Origin, nil
}

// Retire removes the entries of some subjects with markers that [FindRetired] recognises. It also writes such a marker
// for an entry that has already left the feed, as when a failed service is put into maintenance.
func (k *Keeper) Retire(subjects ...string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, subject := range subjects {
		k.desireLocked(subject, nil).retires = true
	}
	k.poke()
}

// lacksRetirement reports whether the last message on a subject is a marker that a retirement has to replace. The
// marker of another cluster stays, because it is about that cluster's entry.
func (k *Keeper) lacksRetirement(last *Message) bool {
	isOfOtherCluster := last.Origin != "" && last.Origin != k.opts.Origin
	return last.Gone != "" && !last.Retired && !isOfOtherCluster
}
