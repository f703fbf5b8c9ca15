package external

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

const (
	slotsPerInterval = 20
	// checksPerSlot suits the resolver of a small router. dnsmasq forwards 150 queries at a time, a check sends two, and
	// two slots can overlap after an outage.
	checksPerSlot = 32
)

// slot is a moment in the interval of checks. The passing checks of a service return to its slot after each delay.
type slot int

func (s slot) offsetIn(interval time.Duration) time.Duration {
	return interval / slotsPerInterval * time.Duration(s)
}

// slots counts the checks that connect in each slot.
//
// Checks should run together, because they then notice a cut-off together, and no name is empty while the majority
// forms. But a resolver refuses a large burst of queries, and working sites would fail their checks. So a slot is filled
// before the next one is used. The loop of the area pauses after a silence has woken it, so it commits a slot's
// results together.
type slots [slotsPerInterval]int

// take adds the checks of a service to the first slot that has room, or else to the emptiest one.
func (s *slots) take(service *model.Service) slot {
	checks := countDials(service)
	if checks == 0 {
		return 0
	}
	chosen := slices.IndexFunc(s[:], func(taken int) bool { return taken+checks <= checksPerSlot })
	if chosen < 0 {
		chosen = slices.Index(s[:], slices.Min(s[:]))
	}
	s[chosen] += checks
	return slot(chosen)
}

func (s *slots) release(taken slot, service *model.Service) { s[taken] -= countDials(service) }

func countDials(service *model.Service) (count int) {
	for _, check := range service.Checks {
		if check.Connects() {
			count++
		}
	}
	return count
}
