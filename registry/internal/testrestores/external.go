package testrestores

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/externaluse"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// externalHistory is what earlier tests have shown about an app that uses external services, which no test can reach.
type externalHistory struct {
	// PassedUsing has the targets of the uses with which it has last passed.
	PassedUsing []string `json:"passedUsing,omitempty"`
	// Protected has the backups with which it has last passed, by volume, while it fails without these services.
	Protected model.Map `json:"protected,omitempty"`
}

// usesOfReplica returns the external services of the release that a job tests without its project.
func usesOfReplica(v View, j *model.VolumeJob) []externaluse.Use {
	app := v.App(j.AppID)
	return externaluse.NewIndex(v).OfRelease(app.Project, volumes.ReplicaSetOf(v, app, j.Replica).Release)
}

// findExcuse returns the beginning of a remark if an app uses an external service with which it has never passed.
// Otherwise it returns "".
func findExcuse(v View, app *model.App, uses []externaluse.Use) string {
	passedUsing := testHistoryOf(v).External[app.ID].PassedUsing
	for _, use := range uses {
		if !slices.Contains(passedUsing, use.Target) {
			return app.Name + " uses " + use.Label + ", which a test restore cannot reach: "
		}
	}
	return ""
}

// notePass records with which external services an app has passed, and ends the protection of its earlier backups.
func (h *testHistory) notePass(app model.AppID, uses []externaluse.Use) {
	delete(h.External, app)
	var targets []string
	for _, use := range uses {
		targets = append(targets, use.Target)
	}
	if len(targets) > 0 {
		h.External[app] = externalHistory{PassedUsing: targets}
	}
}

// protectLastPass keeps the backups of a job's volumes that were last verified, because a test of only the files is
// about to take their place. v is from before the end of that test.
func (r *Area) protectLastPass(v View, w *Writes, j *model.VolumeJob, app model.AppID) {
	protected := model.Map{}
	for _, volume := range j.Volumes {
		if record := v.VolumeRecord(volume.Name); hasEverPassed(record) {
			protected[volume.Name] = record.Verified
		}
	}
	if len(protected) == 0 {
		return
	}
	r.changeTestHistory(w, "the backups with which an app has last passed are protected", func(h *testHistory) {
		external := h.External[app]
		maps.Copy(protected, external.Protected)
		external.Protected = protected
		h.External[app] = external
	})
}

// ProtectedBackups returns the ids of the backups of a volume with which an app has last passed, if its later tests have
// lacked an external service.
func (r *Area) ProtectedBackups(v View, volume string) (ids []string) {
	for _, external := range testHistoryOf(v).External {
		if id := external.Protected[volume]; id != "" {
			ids = append(ids, id)
		}
	}
	return core.Sorted(ids)
}
