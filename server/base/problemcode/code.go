package problemcode

// The codes of problems that only the server uses.
const (
	// NodeSilent: a node is UNHEALTHY, or PRUNED and not forgotten (critical unless it was drained).
	NodeSilent = "NODE_SILENT"
	// InstanceUnhealthy: an instance is FAILED or LOST or keeps crashing (critical), or is PENDING, UNKNOWN or STUCK.
	InstanceUnhealthy = "INSTANCE_UNHEALTHY"
	// QueueBlocked: no healthy node could take some ephemeral instances in the queue, even after the others have ended.
	QueueBlocked = "QUEUE_BLOCKED"
	// ServiceUnhealthy: a service outside of an app is unhealthy, or a service is STUCK.
	ServiceUnhealthy = "SERVICE_UNHEALTHY"
	// ServiceInMaintenance: a service was taken out of the discovery feed on request. It is a notice, unless
	// it hides an outage.
	ServiceInMaintenance = "SERVICE_IN_MAINTENANCE"
	// ServerCutOff: most addresses of external services have just stopped answering the server.
	ServerCutOff = "SERVER_CUT_OFF"
	// ServerCannotPing: the leading server may not send ICMP echoes, so its ping checks do not run.
	ServerCannotPing = "SERVER_CANNOT_PING"
	// ServerOutOfFiles: the leading server has no free file descriptors, so some of its checks do not run.
	ServerOutOfFiles = "SERVER_OUT_OF_FILES"
	// CheckWarning: a check of an external service warns, for example of a certificate that expires soon.
	CheckWarning = "CHECK_WARNING"
	// CheckSecretMissing: checks cannot run, because the secret of a header is missing or unusable.
	CheckSecretMissing = "CHECK_SECRET_MISSING"
	// PullFailed: the pull of an image has failed in the last 10 minutes.
	PullFailed = "IMAGE_PULL_FAILED"
	// SecretOutdated: an app runs with a secret's previous value, because the rollout of the new one failed or was
	// rolled back; or a deployed service does, until it is restarted.
	SecretOutdated = "SECRET_OUTDATED"
	// AuthMissing is the code of the problem that a domain answers 503, because the app of its forward
	// authentication is missing or stopped.
	AuthMissing = "AUTH_APP_MISSING"
	// HostBypassed is the code of the notice that a forwarded port or another domain bypasses the restrictions of a
	// domain.
	HostBypassed = "HOST_BYPASSED"
	// NewerDataKept: a volume was recovered from a backup, but newer files still exist, on a node that has returned or
	// in the copy that a move has kept.
	NewerDataKept = "NEWER_DATA_KEPT"
	// MovedCopiesKept is the code of the notice that moves have left copies of volumes on their previous nodes.
	MovedCopiesKept = "MOVED_COPIES_KEPT"
	// ReplacedCopiesKept is the code of the notice that restores, imports or renewals have kept the previous volumes.
	ReplacedCopiesKept = "REPLACED_COPIES_KEPT"
	// ForwardingNotChosen: an upgraded cluster still has the forwarding mode `all`, and no ADMIN has chosen a mode. For
	// the mode `open`, it is a notice.
	ForwardingNotChosen = "FORWARDING_NOT_CHOSEN"
	// Unconfined is the code of the notice that an app, an instance or a job has `SYS_ADMIN` over its node, although
	// nobody has chosen that.
	Unconfined = "UNCONFINED"
	// Drill is the code of the notice that the cluster was recovered with `--drill`, so all projects are isolated.
	Drill = "DRILL"
)
