package network

import (
	"slices"

	"github.com/google/nftables"

	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// addElements queues any number of new elements.
func (t *transaction) addElements(set *nftables.Set, all []nftables.SetElement) error {
	return t.queueInParts(t.SetAddElements, set, all)
}

// deleteElements queues the removal of any number of elements.
func (t *transaction) deleteElements(set *nftables.Set, all []nftables.SetElement) error {
	return t.queueInParts(t.SetDeleteElements, set, keys(all))
}

func (t *transaction) queueInParts(
	queue func(*nftables.Set, []nftables.SetElement) error, set *nftables.Set, all []nftables.SetElement,
) error {
	for part := range slices.Chunk(all, ruleset.ElementsPerMessage) {
		t.changed = true
		if err := queue(set, part); err != nil {
			return err
		}
	}
	return nil
}
