package disaster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	// inspectEvery is the interval at which the places of backups are examined.
	inspectEvery = 10 * time.Minute
	// rivalLasts is how long another server counts as running after its last backup.
	rivalLasts = 24 * time.Hour
	// manualBackupLasts is how long a backup from muster backup create counts as the server's.
	manualBackupLasts = 8 * 24 * time.Hour
)

func (r *Area) inspectPlaces(ctx context.Context) {
	s, to := r.readSchedule(r.core.View())
	now := r.core.Opts.Now()
	if s.inspected == to && now.Sub(s.inspectedAt) < inspectEvery {
		return
	}
	setup := r.server().Inspect(ctx, r.isScheduled(r.core.View()))
	r.changeSchedule(func(s *schedule) { r.setup, s.inspected, s.inspectedAt = setup, to, now })
}

func (r *Area) readSetup() inventory.Setup {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.setup
}

// Symptoms returns what keeps the backups from bringing the cluster back. It reads no disk.
func (r *Area) Symptoms() (found []state.Symptom) {
	v := r.core.View()
	s, _ := r.readSchedule(v)
	if base.IsDrill(v) {
		return nil
	}
	found = append(r.failureSymptoms(v, s), r.plainSeriesSymptoms()...)
	if s.inspectedAt.IsZero() {
		return found
	}
	setup := r.readSetup()
	found = append(found, r.rivalSymptoms(v, setup.Writers)...)
	if !setup.Scheduled && r.backsUpOnlyVolumes(v) {
		found = append(found, newNotice(model.ServerNotBackedUp,
			"volumes are backed up, but not the server, which has the apps, secrets, domains and built images",
			"back up everything to the same destination: %s", "muster backup setup '"+r.place()+"'"))
	}
	var risks []string
	for _, dir := range slices.Sorted(maps.Keys(setup.Risks)) {
		risks = append(risks, "the backup destination "+dir+" "+setup.Risks[dir])
	}
	if len(risks) > 0 {
		found = append(found, newNotice(model.BackupPlaceUnsafe, strings.Join(risks, "; "),
			"use a bucket, or a directory on another machine or disk: %s", "muster backup setup DESTINATION"))
	}
	if size := setup.OthersSize; size > 0 {
		notice := newNotice(model.BackupsOfOtherServers,
			"the backup destination also has backups of another or a previous server, which nothing deletes",
			"once nobody needs them, delete them from the folder _server. Keep each file and folder with "+
				v.Meta().Epoch+" in its name, which belongs to this server; see %s",
			"muster backup list '"+r.place()+"'")
		if r.hasOnlyAncestors(v, setup.Writers) {
			notice = newNotice(model.BackupsOfOtherServers,
				"the backup destination also has backups of a previous server, which never expire",
				"once nobody needs them, delete them; the command lists them and asks first: %s", "muster backup prune")
		}
		if setup.OtherCluster {
			notice = newNotice(model.BackupsOfOtherServers,
				"the backup destination also has backups of another cluster: "+
					"keep its key, which muster backup recover needs",
				"to bring that cluster back, give its key to this command on a blank machine: %s",
				"muster backup recover '"+r.place()+"'")
		}
		notice.Because = []string{fmt.Sprintf("they take %d MiB", size>>20+1)}
		found = append(found, notice)
	}
	return found
}

func isAncestor(v View, epoch string) bool {
	return slices.ContainsFunc(v.Meta().Lineage.Former, func(f *model.FormerEpoch) bool { return f.Epoch == epoch })
}

func (r *Area) hasOnlyAncestors(v View, writers map[string]time.Time) bool {
	for epoch := range writers {
		if !isAncestor(v, epoch) {
			return false
		}
	}
	return len(writers) > 0
}

// rivalSymptoms returns a problem while another server of this cluster writes to the place: one that this server has
// replaced, or one that has replaced it. Either may be the real one, so neither stops anything.
func (r *Area) rivalSymptoms(v View, writers map[string]time.Time) []state.Symptom {
	var began time.Time
	for _, former := range v.Meta().Lineage.Former {
		began = former.EndedAt
	}
	var because []string
	for _, epoch := range slices.Sorted(maps.Keys(writers)) {
		at := writers[epoch]
		if !at.After(began) || r.core.Opts.Now().Sub(at) >= rivalLasts {
			continue
		}
		who := "a server that was recovered from a backup of this cluster"
		if isAncestor(v, epoch) {
			who = "the server that this one has replaced"
		}
		because = append(because, fmt.Sprintf("%s has made a backup at %s", who, at.UTC().Format(time.RFC3339)))
	}
	if len(because) == 0 {
		return nil
	}
	return []state.Symptom{{
		Code:     model.BackupPlaceContested,
		Kind:     model.KindCluster,
		Severity: model.SeverityWarning,
		Summary:  "this cluster runs twice: another server of it writes to the backup destination",
		Because:  append(because, "both servers run the cluster's apps and jobs, so their data diverges"),
		Remedies: []model.Remedy{{
			Title: "Turn one off",
			Text: "copy what you need from the cluster that visitors do not reach, and turn its machines off. " +
				"This problem clears a day after its last backup; see %s",
			Command: "muster backup list '" + r.place() + "'",
		}},
	}}
}

func (r *Area) backsUpOnlyVolumes(v View) bool {
	last := r.core.Backups.Last()
	if r.place() == "" || r.isSetUp(v) || last != nil && r.core.Opts.Now().Sub(last.At) < manualBackupLasts {
		return false
	}
	for o := range v.VolumeRecords() {
		if len(o.Backups) > 0 {
			return true
		}
	}
	return false
}

func newNotice(code, summary, remedy, command string) state.Symptom {
	return state.Symptom{
		Code:     code,
		Kind:     model.KindCluster,
		Severity: model.SeverityWarning,
		Notice:   true,
		Summary:  summary,
		Remedies: []model.Remedy{{Title: "Review the backups", Text: remedy, Command: command}},
	}
}
