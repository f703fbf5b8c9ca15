package quorum

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

const (
	// checksumPeriod is the time between two checksums of a member.
	checksumPeriod = 10 * time.Minute
	keptChecksums  = 6
)

// checksum describes the state of a member after an entry of the log.
type checksum struct{ Index, Sum uint64 }

// sumState takes a checksum at the first pause of the log in each period. All members see the same pauses, and their
// clocks agree, so they mostly choose the same index without a word.
func (g *Group) sumState() {
	var period time.Time
	var before uint64
	for delay.Sleep(g.life, g.Timeout) {
		applied, now := g.progress.applied.Load(), g.Now().Truncate(checksumPeriod)
		hasPaused := applied == before && applied > 0
		before = applied
		if !hasPaused || now.Equal(period) {
			continue
		}
		period = now
		kept := g.ownChecksums()
		if len(kept) > 0 && kept[len(kept)-1].Index == applied {
			continue
		}
		index, sum, err := g.Database.Checksum(g.life)
		if err != nil {
			if g.life.Err() == nil {
				g.Logger.Warn("the checksum of the state cannot be computed", "err", err)
			}
			continue
		}
		kept = append(slices.Clone(kept[max(len(kept)-keptChecksums+1, 0):]), checksum{index, sum})
		g.checksums.Store(&kept)
	}
}

// ownChecksums returns the last checksums of this member, oldest first.
func (g *Group) ownChecksums() []checksum {
	if kept := g.checksums.Load(); kept != nil {
		return *kept
	}
	return nil
}

// findDifference returns the newest index at which two members of one version both have a checksum, if these differ.
// Otherwise it returns 0.
func findDifference(a, b status) uint64 {
	if a.Version != b.Version || a.Format != b.Format {
		return 0
	}
	for _, own := range slices.Backward(a.Checksums) {
		k := slices.IndexFunc(b.Checksums, func(other checksum) bool { return other.Index == own.Index })
		if k < 0 {
			continue
		}
		if b.Checksums[k] == own {
			return 0
		}
		return own.Index
	}
	return 0
}

// describeDivergence returns a problem if a member's state differs from that of most others, or "". Of
// two, nobody can tell which is right, so it names both.
func describeDivergence(member memberState, all []memberState) string {
	var others, differing int
	var index uint64
	for _, other := range all {
		if other.ID == member.ID || !other.answers || other.status.Version != member.status.Version || other.ID.VoteOnly() {
			continue
		}
		others++
		if at := findDifference(member.status, other.status); at > 0 {
			differing++
			index = at
		}
	}
	if 2*differing <= others {
		return ""
	}
	return fmt.Sprintf("its data differs from that of the others after entry %d of the log: make a backup, remove it "+
		"with muster server remove %s, and let it join again with an empty data directory; "+
		"if there are only two servers, keep the leader",
		index, member.ID.Name())
}
