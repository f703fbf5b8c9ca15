package volumes

import (
	"time"

	"github.com/muster-cloud/muster/registry/internal/state"
)

// GiveUpCopies lets all copies of projects expire, and forgets their volumes, which have no scheduled backups. Call it
// only if all nodes are lost.
func GiveUpCopies(v View, w *Writes, now time.Time) error {
	for key, o := range state.Copies.From(v, "") {
		expired := *o
		expired.ExpiresAt = state.Stamp(now)
		if err := state.Copies.Put(w, key, &expired, nil, "its machines are lost"); err != nil {
			return err
		}
		for n := range NodesWithVolumes(v) {
			for _, name := range knownVolumes(n) {
				if IsCreatedBy(o, n, name) {
					w.Then(func(v View, w *Writes) error {
						deleteCopiedOn(v, w, v.NodeByUID(n.UID), name)
						return nil
					})
				}
			}
		}
	}
	return nil
}
