package appclaims

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// newJobOperation describes a job that works on some volumes. verb is what happens to them, such as "restored".
func newJobOperation(
	v View, j *model.VolumeJob, kind model.OperationKind, names []string, verb string,
) *claims.Operation {
	o := &claims.Operation{Record: j.ID, Jobs: []string{j.ID}, LostNode: claims.LostNode(v, j.NodeUID)}
	o.ID, o.Kind = j.ID, kind
	o.Subject = base.JoinFirst(names, ", ")
	o.Step, o.StartedAt = j.StatusReason, j.CreatedAt
	subject := "the volume " + o.Subject + " is"
	if len(names) > 1 {
		subject = "the volumes " + o.Subject + " are"
	}
	o.Summary = fmt.Sprintf("%s being %s on %s (%s)", subject, verb, j.Node, j.ID)
	if apps := mountingApps(v, names); len(apps) > 0 {
		o.Project = strings.ToLower(apps[0].Project)
	}
	if j.Kind == model.RestoreJob && !j.Ended() {
		o.Arrival = j.NodeUID
		o.Arriving = slices.DeleteFunc(state.PersistentUsers(v, names...),
			func(i *model.Instance) bool { return !slices.Contains(names, i.Root.Volume) })
	}
	if j.Status == model.JobWaiting {
		o.Step, o.WaitsFor = "waiting for its turn", j.StatusReason
	}
	if !j.Ended() && j.Task != model.RenameTask {
		o.CancelCommand = "muster volume cancel " + j.ID
	}
	return o
}

// RestoreAfter returns the restore that waits for a backup, or nil.
func RestoreAfter(v View, backup *model.VolumeJob) *model.VolumeJob {
	for _, o := range backup.Volumes {
		if restore := RestoreOf(v, o.Name); restore != nil {
			return restore
		}
	}
	return nil
}

// findReadingJobs finds backups and test restores. The latter hold nothing, because they use volumes of their own.
func findReadingJobs(v View, near claims.Subject) (found []*claims.Operation) {
	for j := range appstate.OpenVolumeJobs(v) {
		if j.Kind != model.BackupJob && j.Kind != model.VerifyJob {
			continue
		}
		held := claims.Subject{Volumes: readNames(j), Nodes: []model.NodeUID{j.NodeUID}}
		if !held.Meets(near) {
			continue
		}
		if j.Kind == model.VerifyJob {
			test := newJobOperation(v, j, model.OperationTestRestore, held.Volumes, "restored for a test")
			found = append(found, test)
			continue
		}
		o := newJobOperation(v, j, model.OperationBackup, held.Volumes, "backed up")
		o.Hold(claims.Reads, held)
		if j.Status == model.JobWaiting {
			o.Next = claims.NeedOf(claims.Read, Data(v, held.Volumes...))
		}
		if j.Status != model.JobWaiting || RestoreAfter(v, j) != nil {
			o.Hold(claims.Captures, held)
		}
		found = append(found, o)
	}
	return found
}

// findReplacingJobs finds restores, imports, recoveries of apps, and the last step of moves.
func findReplacingJobs(v View, near claims.Subject) (found []*claims.Operation) {
	for j := range appstate.ReplacingJobs(v) {
		held := claims.Subject{Volumes: ReplacedNames(j), Nodes: []model.NodeUID{j.NodeUID}}
		switch {
		case StopsApps(j):
			if o := restoreInPlace(v, j, held); o != nil {
				found = append(found, o)
			}
		case isRecovery(j):
			o := replacingJob(v, j, held)
			o.Hold(claims.Revives, recoveredApps(v, j))
			if o.Holds(claims.AnyMode, near, false) {
				found = append(found, o)
			}
		case len(held.Volumes) > 0 && held.Meets(near):
			found = append(found, replacingJob(v, j, held))
		}
	}
	return found
}

func replacingJob(v View, j *model.VolumeJob, held claims.Subject) *claims.Operation {
	kind, verb := model.OperationRestore, "restored"
	switch {
	case j.Kind == model.ImportJob:
		kind, verb = model.OperationImport, "imported"
	case j.Kind == model.ReceiveJob:
		kind, verb = model.OperationMove, "put in place"
	case isRecovery(j):
		kind = model.OperationRecovery
	}
	o := newJobOperation(v, j, kind, held.Volumes, verb)
	holdVolumes(o, v, j, held)
	return o
}

// holdVolumes lets replicas start with the present data while other data is staged. A volume that does not exist would
// start empty, so it counts as being filled.
func holdVolumes(o *claims.Operation, v View, j *model.VolumeJob, held claims.Subject) {
	if !IsStaged(j) || j.Task == model.RenameTask {
		o.Hold(claims.Swaps, held)
		return
	}
	o.Hold(claims.Replaces, held)
	for _, name := range held.Volumes {
		if base.ValueOrZero(v.VolumeRecord(name)).Home == "" {
			o.Hold(claims.Swaps, claims.Volumes(name))
		}
	}
}

// restoreInPlace returns nil once the job has ended and its apps have started.
func restoreInPlace(v View, j *model.VolumeJob, held claims.Subject) *claims.Operation {
	apps := StoppedApps(v, j)
	if j.Ended() && !restartsSince(apps, *j.EndedAt) {
		return nil
	}
	o := newJobOperation(v, j, model.OperationRestore, held.Volumes, "restored")
	if j.Ended() {
		o.Step = "starting the apps"
	} else {
		holdVolumes(o, v, j, held)
	}
	switch {
	case o.LostNode != nil: // its dependents must not wait for that node
	case j.Ended():
		holdStopped(o, apps)
	case IsStaged(j):
		o.Hold(claims.Replaces, onlyApps(apps))
		o.Next = claims.NeedOf(claims.Stop, Data(v, held.Volumes...))
	default:
		o.Hold(claims.Swaps, onlyApps(apps))
		holdStopped(o, apps)
	}
	return o
}

// holdStopped keeps the room of some apps, and lets the jobs of their projects wait.
func holdStopped(o *claims.Operation, apps []*model.App) {
	s := Apps(apps...)
	o.Hold(claims.Downs, s)
	o.Stopped = s
}

// StoppedApps returns the apps of which a restore in place stops all replicas: those that mount its volumes, and the
// apps that depend on them. If each of several replicas has its own volume, only that replica stops.
func StoppedApps(v View, j *model.VolumeJob) []*model.App {
	whole := v.Unrestricted()
	names := ReplacedNames(j)
	isRestored := func(m model.VolumeMount) bool { return slices.Contains(names, m.Name) }
	apps := slices.DeleteFunc(mountingApps(whole, names), func(a *model.App) bool {
		release := appstate.Release(whole, a.ID, cmp.Or(a.CurrentRelease, a.TargetRelease))
		return a.Replicas > 1 && !slices.ContainsFunc(release.Spec.Volumes, isRestored)
	})
	for k := 0; k < len(apps); k++ {
		isNeeded := func(d model.Dependency) bool { return strings.EqualFold(d.App, apps[k].Name) }
		for _, other := range membersOf(whole, apps[k].Project) {
			if slices.ContainsFunc(other.Member.DependsOn, isNeeded) && !slices.Contains(apps, other) {
				apps = append(apps, other)
			}
		}
	}
	return apps
}

// recoveredApps returns the apps that wait for the job of a recovery.
func recoveredApps(v View, j *model.VolumeJob) claims.Subject {
	apps := []*model.App{appstate.App(v, j.AppID)}
	if j.Volumes[0].Joint {
		apps = append(apps, mountingApps(v, ReplacedNames(j))...)
	}
	return onlyApps(apps)
}

// findDirectoryUsers finds the jobs that read, write or rename the directories of a subject.
func findDirectoryUsers(v View, near claims.Subject) (found []*claims.Operation) {
	for _, d := range near.Directories {
		for j := range appstate.OpenVolumeJobs(v) {
			if j.NodeUID == d.Node && usesDirectory(j, d.Name) {
				o := &claims.Operation{Record: j.ID}
				o.ID, o.Summary = j.ID, "the volume "+d.Name+" is used by "+j.ID
				o.Hold(claims.Occupies, claims.Directory(d.Node, d.Name))
				found = append(found, o)
			}
		}
	}
	return found
}

func usesDirectory(j *model.VolumeJob, name string) bool {
	isReading := j.Kind == model.BackupJob || j.Kind == model.SendJob
	if isReading && IsInJob(j, name) {
		return true
	}
	return slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.As == name || o.Temporary == name })
}
