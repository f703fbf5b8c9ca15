package model

import "time"

// HealthStatus is the overall health of the cluster.
type HealthStatus string

// The statuses of a cluster.
const (
	ClusterHealthy  HealthStatus = "HEALTHY"
	ClusterDegraded HealthStatus = "DEGRADED"
)

// ClusterHealth describes the health of the cluster.
type ClusterHealth struct {
	Nodes      []*StatusCount
	Instances  []*StatusCount
	Conditions []*Condition
	// NodeConditions lists the conditions of all nodes, sorted by node.
	NodeConditions []NodeCondition
	Brake          *Condition
	Revision       int64
	LastBackup     *Backup // nil: there is none
}

// StatusCount is the number of objects in a status.
type StatusCount struct {
	Status string
	Count  int
}

// ServerInfo has the version and settings of a server, and the range of its change log.
type ServerInfo struct {
	Version           string
	ClusterUID        string
	ClusterShortID    string
	Epoch             string
	Revision          int64
	Cursor            Cursor
	OldestRevision    int64
	StartedAt         time.Time
	HeartbeatInterval time.Duration
	UnhealthyAfter    time.Duration
	PruneAfter        time.Duration
}

// HealthFilter selects changes that match every given field. NodeID is an id or uid, which the registry resolves into
// NodeUID.
type HealthFilter struct {
	Kinds      []ChangeKind `json:"kinds,omitempty"`
	NodeID     *string      `json:"nodeId,omitempty"`
	InstanceID *InstanceID  `json:"instanceId,omitempty"`
	ServiceID  *ServiceID   `json:"serviceId,omitempty"`
	NodeUID    NodeUID      `json:"-"`
	Project    *string      `json:"project,omitempty"`
	// Labels selects the services that have all of these labels, and no other kind of object.
	Labels Map `json:"labels,omitempty"`
	// All asks for all kinds and for problems. It is the argument all of the subscription.
	All bool `json:"-"`
	// SkipEnded leaves instances that have ended out of the present state. Their changes are still delivered.
	SkipEnded bool `json:"skipEnded,omitempty"`
}

// ConditionName is the name of a cluster condition: a state that needs attention or explains the behaviour of the
// cluster.
type ConditionName string

// Conditions that the server sets and acts on. The change log has the changes of conditions with the kind CLUSTER.
const (
	// Brake: more than half of the nodes became silent at once, so partition protection stops pruning.
	Brake ConditionName = "BRAKE"
	// ExpiryPostponed: silent nodes do not expire, because this server could not have received their heartbeats.
	ExpiryPostponed ConditionName = "EXPIRY_POSTPONED"
	// Restored: the database was restored from a backup; newer instances and services are found on the nodes.
	Restored ConditionName = "RESTORED"
)

// Conditions that the server observes. The change log has all but STARTUP_GRACE.
const (
	// StartupGrace: the server started or took over less than 30 s ago, so no node expires. This is not a problem.
	StartupGrace ConditionName = "STARTUP_GRACE"
	// ReadOnly: mutations are refused while the server reloads its state from the database.
	ReadOnly ConditionName = "READ_ONLY"
	// FeedUnreachable: the server cannot write to or read from the discovery feed.
	FeedUnreachable ConditionName = "FEED_UNREACHABLE"
	// FeedFlawed: the discovery feed rejects some entries or has too few replicas.
	FeedFlawed ConditionName = "FEED_FLAWED"
	// BackupLate: a scheduled backup of the server has failed. The condition is critical once the newest backup is
	// older than two intervals, and also older than a day.
	BackupLate ConditionName = "BACKUP_LATE"
	// VolumeBackupLate: a volume's last scheduled backup has failed, or its newest is older than two intervals plus 10
	// minutes.
	// It becomes critical like `BACKUP_LATE`.
	VolumeBackupLate ConditionName = "VOLUME_BACKUP_LATE"
	// VolumeBackupUnverified: the last test restore of a volume has failed.
	VolumeBackupUnverified ConditionName = "VOLUME_BACKUP_UNVERIFIED"
	// VolumeBackupSlow: the last backup of a volume has paused its writers for more than half of the allowed time.
	VolumeBackupSlow ConditionName = "VOLUME_BACKUP_SLOW"
	// FilesDamaged: an image or an upload in use is missing or damaged, and no server that answers has an intact copy.
	FilesDamaged ConditionName = "FILES_DAMAGED"
	// ServersAtRisk: one of several servers is away or has a problem, or no server could take over from the leader.
	ServersAtRisk ConditionName = "SERVERS_AT_RISK"
	// AuthorityExpiring: the certificate authority of the cluster expires within a year.
	AuthorityExpiring ConditionName = "AUTHORITY_EXPIRING"
	// DiskLow: less than 5 % and less than 1 GiB of the server's disk are free. Everything still works.
	DiskLow ConditionName = "DISK_LOW"
	// DiskFailed: the database cannot be written because its disk hangs, or is full, read-only or broken.
	DiskFailed ConditionName = "DISK_FAILED"
	// Insecure: the server runs with `--insecure`, so other machines connect without TLS.
	Insecure ConditionName = "INSECURE"
)

// ConditionStatus reports whether a condition is active.
type ConditionStatus string

// The statuses of a condition.
const (
	Holds ConditionStatus = "HOLDS"
	Clear ConditionStatus = "CLEAR"
)

// Condition is a condition of the cluster.
type Condition struct {
	Name   ConditionName   `gorm:"column:name;primaryKey" json:"name"`
	Status ConditionStatus `gorm:"column:status" json:"status"`
	Reason string          `gorm:"column:reason" json:"reason"`
	// Since is the time of the last change of the status.
	Since time.Time `gorm:"column:since" json:"since"`
	// Until is the latest time at which the condition ends by itself; nil if unknown.
	Until *time.Time `gorm:"column:until" json:"until"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
}

// TableName returns the name of the database table.
func (Condition) TableName() string { return "conditions" }

// Evidence has the observations that explain why an object is not healthy.
type Evidence struct {
	Reason string
	// LastBeat is the time of the last message from the node; nil if there was none or it is irrelevant.
	LastBeat *time.Time
	// Silence is the time since then.
	Silence *time.Duration
	// MissedBeats is the number of heartbeats missed since then.
	MissedBeats *int
	// ClockSkew is the node's time minus the server's at the last heartbeat. It includes the network delay.
	ClockSkew *time.Duration
	// ExitCode is the exit code of the instance.
	ExitCode *int
}

// NodeCondition is a problem of a node that does not make it UNHEALTHY: its agent sends heartbeats, but something on
// the machine needs attention. Every part of an agent reports problems as conditions:
//
//   - The part calls setConditions of package agent with all its current problems, as often as it likes. Each heartbeat
//     has the conditions of all parts.
//   - The registry stores them with the node, in one commit for each difference. It clears conditions that are missing
//     in the latest heartbeat, and adds those that the server itself observes.
//   - `node list` and `node show`, `cluster health`, `why` and the metric muster_registry_node_conditions show them.
//     A condition makes the cluster DEGRADED unless it is a Notice.
//
// Message and Fix must not change while the problem stays the same: with a measured value in them, each heartbeat would
// add a change to the log.
type NodeCondition struct {
	// Node is the id of the node, for lists with several nodes.
	Node NodeID `json:"node"`
	// Code identifies the problem for programs. Newer agents can report codes that are not listed below.
	Code string `json:"code"`
	// Message describes the problem for people.
	Message string `json:"message"`
	// Fix is the command that repairs the problem, to be run on the node as root; empty if there is none.
	Fix string `json:"fix,omitempty"`
	// Object is the id of the affected instance or service; empty if the whole node is affected.
	Object string `json:"object,omitempty"`
	// Notice marks a condition that may be intended.
	Notice bool `json:"notice,omitempty"`
	// Since is the time at which the server first received the condition.
	Since time.Time `json:"since"`
	// ReasonCode and ReasonSubject are read with Reason.
	ReasonCode    ReasonCode `json:"reasonCode,omitempty"`
	ReasonSubject string     `json:"reasonSubject,omitempty"`
}

// The codes of conditions that agents report.
const (
	// NetworkNotRepaired: the instance network has a fault that the agent cannot repair.
	NetworkNotRepaired = "NETWORK_NOT_REPAIRED"
	// ForwardingDropped: a firewall on the node drops packets to and from instances.
	ForwardingDropped = "FORWARDING_DROPPED"
	// PortUnreachable: other hosts cannot connect to a forwarded port, although its service works.
	PortUnreachable = "PORT_UNREACHABLE"
	// RecordDamaged: a file of the agent about an instance is unreadable and could not be restored.
	RecordDamaged = "RECORD_DAMAGED"
	// DiskFull: less than 5 % and less than 1 GiB of the node's disk are free, or too few inodes. It gets no new
	// instances, except to replace a replica whose volumes it has.
	// It is critical once instances can no longer write.
	DiskFull = "DISK_FULL"
	// MountFull: an instance writes to a full file system other than the node's disk. Object is the instance.
	MountFull = "MOUNT_FULL"
	// MountHidden: a mount covers files that the app wrote, or is left out so that it doesn't. Or two mounts have the
	// same target, or a mount covers the symbolic link that leads to it. Object is the instance.
	MountHidden = "MOUNT_HIDDEN"
	// DataNotKept: a symbolic link leads a VOLUME of an instance's image out of all volumes. Object is the instance.
	DataNotKept = "DATA_NOT_KEPT"
	// LinkRenamed: a rescue has replaced a symbolic link of a persistent root by a directory (notice).
	LinkRenamed = "LINK_RENAMED"
	// DiskReadOnly: the disk of the node is read-only (critical). The node gets no new instances.
	DiskReadOnly = "DISK_READ_ONLY"
	// OutOfMemory: the kernel killed a process in an instance or service, which continues to run.
	OutOfMemory = "OUT_OF_MEMORY"
	// OutOfProcesses: an instance or a service in it has reached its limit of processes and threads.
	OutOfProcesses = "OUT_OF_PROCESSES"
	// ServicesRestricted: services and commands in instances inherit a restriction of the agent's systemd unit that
	// makes some of them crash.
	ServicesRestricted = "SERVICES_RESTRICTED"
	// SlowBoot: systemd inside an instance has been booting for more than two minutes.
	SlowBoot = "SLOW_BOOT"
	// UnitsFailed: systemd inside an instance has failed units.
	UnitsFailed = "UNITS_FAILED"
	// DirectoryNotApplied: the node cannot update its DNS names, addresses of apps or packet filter.
	DirectoryNotApplied = "DIRECTORY_NOT_APPLIED"
	// NameServiceFailed: the name server for instances does not run.
	NameServiceFailed = "NAME_SERVICE_FAILED"
	// ResolverSilent: a name server of the node does not answer forwarded queries.
	ResolverSilent = "RESOLVER_SILENT"
	// DNSFlood: an instance sends more queries than the node answers for it.
	DNSFlood = "DNS_FLOOD"
	// CannotLaunch: the machine lacks something that every instance needs. The node gets no new instances.
	CannotLaunch = "CANNOT_LAUNCH"
	// LaunchesFailing: the node has failed to create the containers of several ephemeral instances in a row. It gets no
	// new instances until the condition expires.
	LaunchesFailing = "LAUNCHES_FAILING"
	// FilesWithheld: the changes of a bind mount were not applied, because services wrote to those files after the
	// plan. Object is the instance.
	FilesWithheld = "FILES_WITHHELD"
	// Simulated: the machine cannot run containers, so the node only simulates its instances (notice).
	Simulated = "SIMULATED"
)

// SimulatedLabel has the value "true" on a node whose instances run no program. It gets no services and no volumes.
const SimulatedLabel = "muster-simulated"

// The codes of conditions that the server observes.
const (
	// InstancesNotEnding: a stop or termination of instances waits for the node's agent, which is silent.
	InstancesNotEnding = "INSTANCES_NOT_ENDING"
	// CapacityExceeded: the instances of the node reserve more resources than it has.
	CapacityExceeded = "CAPACITY_EXCEEDED"
	// ServiceFlapping: a service repeatedly fails and recovers, and is withheld from the discovery feed.
	ServiceFlapping = "SERVICE_FLAPPING"
	// FailedService: a service has failed, and its policy does not start it again.
	FailedService = "SERVICE_FAILED"
	// AddressUnreachable: an instance has an address outside of its node's network, to which other nodes have no route.
	AddressUnreachable = "ADDRESS_UNREACHABLE"
	// MissingVolume: the directory of a volume is gone, or another one is in its place. Object is its name.
	MissingVolume = "VOLUME_MISSING"
)

// DataNotBackedUp is the code of the notice that a volume has neither a backup nor a backup schedule, or a project
// has absolute bind mounts, which backups leave out.
const DataNotBackedUp = "DATA_NOT_BACKED_UP"

// MaxNodeConditions is the maximum number of conditions in a heartbeat.
const MaxNodeConditions = 300

// NodeConditionInput is a condition as an agent reports it; see NodeCondition.
type NodeConditionInput struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Fix     string `json:"fix,omitempty"`
	Object  string `json:"object,omitempty"`
	Notice  bool   `json:"notice,omitempty"`
	// ReasonCode and ReasonSubject are set if Message says more than Code.
	ReasonCode    ReasonCode `json:"reasonCode,omitempty"`
	ReasonSubject string     `json:"reasonSubject,omitempty"`
}

// HasCondition reports whether a condition is active for an object; the empty object is the node itself.
func (n *Node) HasCondition(code, object string) bool {
	for k := range n.Conditions {
		if n.Conditions[k].Code == code && n.Conditions[k].Object == object {
			return true
		}
	}
	return false
}

// CertificateAuthority signs the certificates of the server and of nodes.
type CertificateAuthority struct {
	Pin       string // SHA-256 hash of its public key, as in join tokens
	NotBefore time.Time
	NotAfter  time.Time
	// Issues is true for the authority that signs new certificates.
	Issues      bool
	Certificate string // in PEM format
}

// Backup describes a completed backup of a server.
type Backup struct {
	At       time.Time `gorm:"column:at" json:"at"` // time of the state in the backup
	Revision int64     `gorm:"column:revision" json:"revision"`
	Size     int64     `gorm:"column:size" json:"size"`     // in bytes
	Target   string    `gorm:"column:target" json:"target"` // location of the backup
}

// TableName returns the name of the database table.
func (Backup) TableName() string { return "backup" }

// Disk describes the file system that holds the server's data directory.
type Disk struct {
	// Path is the data directory.
	Path string
	// Free is the free space for the server, and Size the size of the file system, in bytes.
	Free, Size int64
	// Failure is the reason why the database cannot be written, with the next step; empty if it can.
	Failure string
}

// Free space below which a disk is low: 1/20 of the disk, at most 1 GiB.
const (
	lowDiskPart  = 20
	lowDiskBytes = 1 << 30
)

// Low reports whether the disk is almost full.
func (d *Disk) Low() bool { return d.Size > 0 && d.Free < min(d.Size/lowDiskPart, lowDiskBytes) }
