package disaster

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/platform/data/backups"
)

// SetUp sets the place, creates the key unless there is one, and starts a backup of everything. It returns the key.
// Each step can be repeated. CONFLICT: the cluster is a drill, or the place cannot be changed now.
func (r *Area) SetUp(ctx context.Context, in model.SetUpBackupsInput) (string, int64, error) {
	if err := backups.CheckDailyTime(in.At, in.TimeZone); err != nil {
		return "", 0, err
	}
	if err := r.setPlace(ctx, in.SetVolumeBackupTargetInput, in.NewKey); err != nil {
		return "", 0, err
	}
	key, _, err := r.backups.SetVolumeBackupKey(ctx, r.backups.Key(), false)
	if err == nil {
		err = r.backups.SetDailyTime(ctx, in.At, in.TimeZone)
	}
	if err == nil {
		err = r.backups.EnableDaily(ctx)
	}
	if err != nil {
		return "", 0, err
	}
	r.changeSchedule(func(s *schedule) {
		s.requests++
		s.setUps++
	})
	err = r.backups.BackUpAll(ctx)
	controller.Wake(r.wake)
	return key, r.core.View().Meta().Head.Revision, err
}

func (r *Area) setPlace(ctx context.Context, in model.SetVolumeBackupTargetInput, hasNewKey bool) error {
	present, err := r.backups.Target(ctx)
	switch {
	case err != nil:
		return err
	case in.Place == "" && present.Place == "":
		return model.Errorf(model.Conflict,
			"there is no backup destination yet: give a directory, or s3://BUCKET/PREFIX")
	case r.server() == nil:
		return model.Errorf(model.Conflict, "this server cannot back itself up")
	case base.IsDrill(r.core.View()):
		return model.Errorf(model.Conflict, "this cluster is a drill, which writes no backups")
	}
	in.Place = cmp.Or(in.Place, present.Place)
	keepsCredentials := present.HasCredentials && in == model.SetVolumeBackupTargetInput{Place: present.Place}
	switch err := r.server().CheckPlace(in.Place); {
	case err != nil:
		return err
	case hasNewKey:
		return r.backups.SetTargetWithNewKey(ctx, in)
	case present.ByFlag, keepsCredentials:
		return nil
	}
	_, _, err = r.backups.SetTarget(ctx, in)
	return err
}

// Status returns what the backups have, and the progress of a recovery.
func (r *Area) Status(ctx context.Context) (*model.BackupStatus, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return nil, err
	}
	v := r.core.View()
	out := &model.BackupStatus{Activity: r.describeActivity(v), Volumes: coverageOf(v), Warnings: []string{}}
	out.Recovery = r.describeRecovery(v)
	for _, symptom := range r.Symptoms() {
		out.Warnings = append(out.Warnings, symptom.Summary)
	}
	if !r.isSetUp(v) {
		return out, nil
	}
	s, to := r.readSchedule(v)
	out.Place, out.Room = to.place, r.readSetup().Room
	out.DailyAt, out.TestsDownload = backups.DailyTime(v), backups.TestsDownload(v)
	out.Server, out.Failure = s.receipt.Backup, s.failure
	out.FilesSize, out.FilesSent = s.receipt.FilesSize, s.receipt.FilesSent
	if r.core.Opts.Now().Sub(s.verifiedAt) < findingsShown {
		out.Warnings = append(out.Warnings, s.findings...)
	}
	out.LacksFiles = len(s.receipt.LeftOut) > 0
	if out.LacksFiles {
		out.Warnings = append(out.Warnings,
			"the backup lacks "+base.JoinFirst(s.receipt.LeftOut, ", ")+", because the server has no intact copy")
	}
	out.Warnings = append(out.Warnings, describeLeftOut(v)...)
	for n := range v.LiveNodes() {
		if !slices.Contains(n.Features, model.FeatureRestic) && !base.IsSimulated(n) {
			out.Warnings = append(out.Warnings,
				"volumes on "+string(n.ID)+" cannot be backed up without restic: run apt-get install restic there")
		}
	}
	return out, nil
}

func (r *Area) describeActivity(v View) string {
	if s, _ := r.readSchedule(v); s.activity != "" || r.isDue(v) {
		return cmp.Or(s.activity, "the server")
	}
	var names []string
	for _, j := range openBackups(v) {
		for _, o := range j.Volumes {
			names = append(names, o.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "volumes: " + base.JoinFirst(names, ", ")
}
