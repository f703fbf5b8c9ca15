package appclaims

import (
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// IsInJob reports whether a job includes a volume.
func IsInJob(j *model.VolumeJob, name string) bool {
	return slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.Name == name })
}

// OpenJobs walks the jobs of a kind that have not ended, oldest first.
func OpenJobs(v View, kind model.VolumeJobKind) iter.Seq[*model.VolumeJob] {
	return state.Where(appstate.OpenVolumeJobs(v), func(j *model.VolumeJob) bool { return j.Kind == kind })
}

// IsSetAside reports whether a node has yet to rename its volume, which counts as gone.
func IsSetAside(v View, uid model.NodeUID, name string) bool {
	if !state.IsReserved(v, state.BusyVolume, name) {
		return false
	}
	for j := range OpenJobs(v, model.SetAsideJob) {
		if j.NodeUID == uid && IsInJob(j, name) {
			return true
		}
	}
	return false
}

// IsKeptName reports whether an open job will keep the former data of a volume under a name.
func IsKeptName(v View, name string) bool {
	if !state.IsReserved(v, state.BusyVolume, name) {
		return false
	}
	for j := range appstate.OpenVolumeJobs(v) {
		if slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.KeptAs == name }) {
			return true
		}
	}
	return false
}

// CreatedNames returns the names that open jobs will give to volumes.
func CreatedNames(v View) (names []string) {
	for j := range appstate.OpenVolumeJobs(v) {
		names = append(names, ReplacedNames(j)...)
	}
	return names
}

// RestoreOf returns the job that restores or imports a volume, or puts its moved copy in place, or nil.
func RestoreOf(v View, name string) *model.VolumeJob {
	if !state.IsReserved(v, state.BusyVolume, name) {
		return nil
	}
	for j := range appstate.ReplacingJobs(v) {
		if !j.Ended() && slices.Contains(ReplacedNames(j), name) {
			return j
		}
	}
	return nil
}

// ReplacedNames returns the volumes that a job puts in place, and those that it gives up at that moment.
func ReplacedNames(j *model.VolumeJob) (names []string) {
	for _, o := range j.Volumes {
		if o.As != "" {
			names = append(names, o.As)
		}
	}
	return append(names, RecoveryOf(j).Emptied...)
}

// RecoveryOf returns the state of a job's recovery, which is zero for any other job.
func RecoveryOf(j *model.VolumeJob) model.JobRecovery {
	if len(j.Volumes) == 0 {
		return model.JobRecovery{}
	}
	return base.ValueOrZero(j.Volumes[0].Recovery)
}

func readNames(j *model.VolumeJob) (names []string) {
	for _, o := range j.Volumes {
		names = append(names, o.Name)
	}
	return names
}

// StopsApps reports whether a job is a restore in place.
func StopsApps(j *model.VolumeJob) bool { return len(j.Volumes) > 0 && j.Volumes[0].StopsApps }

// IsStaged reports whether the volumes of a job stay in use while it downloads.
func IsStaged(j *model.VolumeJob) bool { return len(j.Volumes) > 0 && j.Volumes[0].Staged }

func isRecovery(j *model.VolumeJob) bool {
	if j.Kind != model.RestoreJob || StopsApps(j) {
		return false
	}
	return j.AppID != "" || j.Volumes[0].Joint
}
