package explain

import (
	"fmt"
	"time"

	"github.com/muster-cloud/muster/internal/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// LongPause is a volume whose last backup has used more than half of the pause that it is allowed.
type LongPause struct {
	*model.VolumeRecord
	Limit time.Duration
}

// String describes the pause.
func (p LongPause) String() string {
	return fmt.Sprintf("%s: its last backup has paused the writers for %s, and backups fail at %s",
		p.Name, p.Paused.Round(100*time.Millisecond), phrase.Span(p.Limit))
}

// LongPauses returns the volumes with an app or a schedule that are outgrowing their pause.
// A view with a scope has none.
func LongPauses(v state.View) (found []LongPause) {
	for o := range v.VolumeRecords() {
		limit := model.DefaultBackupPause
		if a := v.AppAt(o.App); a != nil {
			limit = a.Backup.Policy().Pause
		}
		if v.Scope.All() && (o.Every > 0 || o.App != "") && limit > 0 && o.Paused > limit/2 {
			found = append(found, LongPause{o, limit})
		}
	}
	return found
}

// adviseOnPauses adds the remedies for VOLUME_BACKUP_SLOW, with the commands for the first app.
func (w answer) adviseOnPauses() {
	for _, p := range LongPauses(w.View) {
		if p.App == "" {
			continue
		}
		deploy := "muster deploy " + p.App
		w.advise(model.Remedy{
			Title:   "Back up a dump",
			Text:    "let the app write a dump into its volume, which needs no pause: %s",
			Command: deploy + " --backup-pause 0s --before-backup 'COMMAND'",
		})
		longer := min((3 * p.Paused).Round(time.Second), model.MaxBackupPause)
		w.advise(model.Remedy{
			Title:   "Allow a longer pause",
			Text:    "or, if the app's clients can wait that long: %s",
			Command: deploy + " --backup-pause " + longer.String(),
		})
		break
	}
	w.advise(model.Remedy{
		Title: "Use reflinks",
		Text:  "keep the node's directory of volumes on XFS or Btrfs, where large files do not lengthen the pause",
	})
}
