// Package appproblem has the codes of the problems that only the platform finds. None has a trait of package
// problemcode.
package appproblem

// The codes of problems of the platform.
const (
	// AppUnhealthy: an app lacks healthy replicas. It is critical if none serves, or if they keep crashing.
	AppUnhealthy = "APP_UNHEALTHY"
	// ReleaseFailed: the latest release of an app or project has failed. The next deployment ends this problem.
	// For an app outside of a Compose project, so does a restart.
	ReleaseFailed = "RELEASE_FAILED"
	// VersionBroken: since an update, a front page or a domain of the project fails. The problem ends when that page or
	// domain works again.
	VersionBroken = "VERSION_BROKEN"
	// RolloutPaused: the rollout of an app is paused.
	RolloutPaused = "ROLLOUT_PAUSED"
	// JobFailing: a job's run has failed or was missed, or the job is paused because the clock was set back.
	JobFailing = "JOB_FAILING"
	// MigrationOverdue: a migration still runs after its deadline, and is left to finish.
	MigrationOverdue = "MIGRATION_OVERDUE"
	// SlowStart: a new image listens on no port after the default deadline, and may be migrating data.
	SlowStart = "SLOW_START"
	// FollowingFailed: three scheduled checks for automatic updates have failed in a row.
	FollowingFailed = "FOLLOWING_FAILED"
	// BackupsInherited is the code of the notice that backups from before a restore of the server take space, and never
	// expire.
	BackupsInherited = "BACKUPS_INHERITED"
	// BackupsNotEncrypted is the code of the notice that the backups of `--backup-to` are plain, although nobody has
	// chosen that with `--backup-plain`.
	BackupsNotEncrypted = "BACKUPS_NOT_ENCRYPTED"
)

// Codes returns all codes of this package.
func Codes() []string {
	return []string{
		AppUnhealthy, ReleaseFailed, VersionBroken, RolloutPaused, JobFailing, MigrationOverdue, SlowStart,
		FollowingFailed, BackupsInherited, BackupsNotEncrypted,
	}
}
