package disaster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/inventory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const (
	// inspectEvery is the interval at which the places of backups are examined.
	inspectEvery = 10 * time.Minute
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

// Symptoms returns the notices about backups that would not bring the cluster back. It reads no disk.
func (r *Area) Symptoms() (found []state.Symptom) {
	v := r.core.View()
	s, _ := r.readSchedule(v)
	if s.inspectedAt.IsZero() || core.IsDrill(v) {
		return nil
	}
	setup := r.readSetup()
	if !setup.Scheduled && r.backsUpOnlyVolumes(v) {
		found = append(found, newNotice(model.ServerNotBackedUp,
			"volumes are backed up, but not the server, which has the apps, secrets, hosts and built images",
			"back up everything to the same place: %s", "muster backup setup '"+r.place()+"'"))
	}
	var risks []string
	for _, dir := range slices.Sorted(maps.Keys(setup.Risks)) {
		risks = append(risks, "the place of backups "+dir+" "+setup.Risks[dir])
	}
	if len(risks) > 0 {
		found = append(found, newNotice(model.BackupPlaceUnsafe, strings.Join(risks, "; "),
			"use a bucket, or a directory on another machine or disk: %s", "muster backup setup PLACE"))
	}
	if size := setup.OthersSize; size > 0 {
		notice := newNotice(model.BackupsOfOtherServers,
			"the place of backups also has those of another or a former server, which nothing deletes",
			"once nobody needs them, delete them from the folder _server. Keep each file and folder with "+
				v.Meta().Epoch+" in its name, which belongs to this server; see %s",
			"muster backup list '"+r.place()+"'")
		if setup.OtherCluster {
			notice = newNotice(model.BackupsOfOtherServers,
				"the place of backups also has those of another cluster: keep its key, which muster backup recover needs",
				"to bring that cluster back, give its key to this command on a blank machine: %s",
				"muster backup recover '"+r.place()+"'")
		}
		notice.Because = []string{fmt.Sprintf("they take %d MiB", size>>20+1)}
		found = append(found, notice)
	}
	return found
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
