package volumes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// IsInJob reports whether a job includes a volume.
func IsInJob(j *model.VolumeJob, name string) bool {
	return slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.Name == name })
}

// TemporaryPrefix begins the names of the volumes into which jobs download. tendVolumes removes them afterwards.
func TemporaryPrefix(v View) string { return state.TemporaryPrefix(v) }

// IsTemporary reports whether a job has created a volume for its download.
func IsTemporary(v View, name string) bool { return strings.HasPrefix(name, TemporaryPrefix(v)) }

// TemporaryName returns the name under which a job downloads its volume number k.
func TemporaryName(v View, j *model.VolumeJob, k int) string {
	return fmt.Sprintf("%s%d-%d", TemporaryPrefix(v), state.SequenceNumber(j.ID), k+1)
}

// IsSetAside reports whether a node has yet to rename its volume, which counts as gone.
func IsSetAside(v View, uid model.NodeUID, name string) bool {
	for j := range v.OpenVolumeJobs() {
		if j.Kind == model.SetAsideJob && j.NodeUID == uid && IsInJob(j, name) {
			return true
		}
	}
	return false
}

// PendingRename returns the reason against a node that has yet to rename one of these volumes, or "".
func PendingRename(v View, n *model.Node, volumes []string) string {
	for _, name := range volumes {
		if isSuperseded(v, n, name) {
			return fmt.Sprintf("it has yet to rename its old volume %q", name)
		}
	}
	return ""
}

// JobUsing returns a job that reads, writes or renames a volume on a node, or nil.
func JobUsing(v View, uid model.NodeUID, name string) *model.VolumeJob {
	for j := range v.OpenVolumeJobs() {
		uses := func(o model.JobVolume) bool {
			reads := j.Kind == model.BackupJob || j.Kind == model.SendJob
			return o.As == name || o.Temporary == name || o.Name == name && reads
		}
		if j.NodeUID == uid && slices.ContainsFunc(j.Volumes, uses) {
			return j
		}
	}
	return nil
}

// RestoreOf returns the job that restores or imports a volume, or puts its moved copy in place, or nil.
func RestoreOf(v View, name string) *model.VolumeJob {
	for j := range v.OpenVolumeJobs() {
		as := func(o model.JobVolume) bool { return o.As == name }
		installs := j.Kind == model.RestoreJob || j.Kind == model.ImportJob ||
			j.Kind == model.ReceiveJob && j.Task == model.RenameTask
		if installs && slices.ContainsFunc(j.Volumes, as) {
			return j
		}
	}
	return nil
}

// IsRecovering reports whether volumes of an app are being restored for it, or it is stopped for a move.
func IsRecovering(v View, a *model.App) bool {
	for j := range v.OpenVolumeJobs() {
		if j.Kind == model.RestoreJob && j.AppID == a.ID {
			return true
		}
	}
	return awaitsProjectData(v, a)
}
