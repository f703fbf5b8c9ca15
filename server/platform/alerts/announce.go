package alerts

import (
	"fmt"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// Announce queues a message that has no all-clear for each target, in the commit of the event that it reports.
// Selectors and silences apply. It fills in the ids, the cluster and the time, and leaves out the outputs of programs.
func Announce(v View, w *Writes, m notify.Message, outputs []string, now time.Time) error {
	about := subjectNamed(v, m.Subject)
	if isSilenced(v, about, now) {
		return nil
	}
	m = withoutOlderOutput(withoutOutput(m, outputs))
	m.Alert = newID()
	m.Cluster = state.ShortID(v.Meta().ClusterUID)
	m.At = now
	for _, t := range withoutHeartbeats(allTargets(v)) {
		// Half of a queue stays free for problems.
		if !t.selects(about) || hasSilence(v, "target/"+t.Name, now) || base.Count(storedKeys(v, t)) >= maxWaiting/2 {
			continue
		}
		m.ID = newID()
		key := fmt.Sprintf("%s/event-%012d-%s", t.UID, v.Head().Revision, m.ID) // after the numbers of the ledger
		if err := messages.Put(w, key, &queued{Message: m}, nil, "for "+t.Name+": "+m.Summary); err != nil {
			return err
		}
	}
	return nil
}
