package model

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// InstanceID is the id of an instance, such as i-1. It is never reused.
type InstanceID string

// InstanceSequence is the name of the sequence of instance ids.
const InstanceSequence = "instance"

// InstanceIDOf returns the id of the n-th instance.
func InstanceIDOf(n int64) InstanceID { return InstanceID("i-" + strconv.FormatInt(n, 10)) }

// Number returns the number in the id, and false if the id has another form.
func (id InstanceID) Number() (int64, bool) {
	digits, ok := strings.CutPrefix(string(id), "i-")
	if !ok || digits == "" || digits[0] == '0' || digits[0] == '+' || digits[0] == '-' {
		return 0, false
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	return n, err == nil
}

// Instance is a systemd-nspawn container on a node.
type Instance struct {
	ID           InstanceID     `gorm:"column:id;primaryKey" json:"id"`
	Name         string         `gorm:"column:name" json:"name"`
	NodeUID      NodeUID        `gorm:"column:node_uid" json:"nodeUid"`
	Type         InstanceType   `gorm:"column:type" json:"type"`
	CPULimit     int            `gorm:"column:cpu_limit" json:"cpuLimit"` // percent of one core
	MemLimitMB   int            `gorm:"column:mem_limit_mb" json:"memLimitMb"`
	BaseImage    string         `gorm:"column:base_image" json:"baseImage"`
	Command      []string       `gorm:"column:command;serializer:json" json:"command"`
	EnvNames     []string       `gorm:"column:env_names;serializer:json" json:"envNames"`
	Labels       Map            `gorm:"column:labels;serializer:json" json:"labels"`
	NodeSelector Map            `gorm:"column:node_selector;serializer:json" json:"nodeSelector"`
	Volumes      []VolumeMount  `gorm:"column:volumes;serializer:json" json:"volumes"`
	DiskLimitMB  int            `gorm:"column:disk_limit_mb" json:"diskLimitMb,omitempty"` // without volumes; 0: none
	Status       InstanceStatus `gorm:"column:status" json:"status"`
	StatusReason string         `gorm:"column:status_reason" json:"statusReason"`
	Desired      DesiredStatus  `gorm:"column:desired" json:"desired"`
	Generation   int64          `gorm:"column:generation" json:"generation"`
	Machine      string         `gorm:"column:machine" json:"machine"`
	Addr         string         `gorm:"column:addr" json:"addr"`
	PID          *int           `gorm:"column:pid" json:"pid"`
	ExitCode     *int           `gorm:"column:exit_code" json:"exitCode"`
	CreatedAt    time.Time      `gorm:"column:created_at;autoCreateTime:false" json:"createdAt"`
	StartedAt    *time.Time     `gorm:"column:started_at" json:"startedAt"`
	EndedAt      *time.Time     `gorm:"column:ended_at" json:"endedAt"`
	TerminatedAt *time.Time     `gorm:"column:terminated_at" json:"terminatedAt"`
	// QueueDeadline is the time at which a PENDING instance becomes FAILED.
	QueueDeadline *time.Time `gorm:"column:queue_deadline" json:"queueDeadline"`
	// DrainUntil is the time until which services continue to run before the requested stop, restart or removal: the
	// latest that any of them needs. Nil for no delay.
	DrainUntil *time.Time `gorm:"column:drain_until" json:"drainUntil"`
	// Reserved reports whether the instance reserves CPU and memory on its node.
	Reserved bool `gorm:"column:reserved" json:"reserved"`
	// CPUReservation and MemReservationMB are 0 where the limit is reserved. See Reservation.
	CPUReservation   int `gorm:"column:cpu_reservation" json:"cpuReservation,omitempty"`
	MemReservationMB int `gorm:"column:mem_reservation_mb" json:"memReservationMb,omitempty"`
	// DesiredRevision is the last revision at which its assignment changed.
	DesiredRevision int64 `gorm:"column:desired_revision" json:"desiredRevision"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
	// ImageDigest is the digest of the image at the time of placement; empty for a local image of the node.
	ImageDigest string `gorm:"column:image_digest" json:"imageDigest"`
	// ImageArchitectures lists the architectures that its OCI image has on the server; nil for other images.
	ImageArchitectures []string `gorm:"column:image_architectures;serializer:json" json:"imageArchitectures,omitempty"`
	// Entrypoint replaces that of its OCI image; see ImageConfig.Run.
	Entrypoint []string `gorm:"column:entrypoint;serializer:json" json:"entrypoint,omitempty"`
	// AddedCapabilities lists the capabilities that its launch requested.
	AddedCapabilities []string `gorm:"column:added_capabilities;serializer:json" json:"addedCapabilities,omitempty"`
	// CapabilityMask is the CapabilitySet.Mask that its node reported.
	CapabilityMask string `gorm:"column:capability_mask" json:"capabilityMask,omitempty"`
	// UserNamespace reports that its users, including root, are unprivileged users on the node. Once the instance
	// has a node, it changes only while the instance is stopped.
	UserNamespace bool `gorm:"column:user_namespace" json:"userNamespace,omitempty"`
	// Confined reports that the instance must not get the SYS_ADMIN of its system image. If its placement gives it a
	// user namespace, UserNamespace replaces this mark.
	Confined bool `gorm:"column:confined" json:"confined,omitempty"`
	// KeepsSysAdmin reports that a person has chosen to do without a user namespace, whatever the image then allows.
	KeepsSysAdmin bool `gorm:"column:keeps_sys_admin" json:"keepsSysAdmin,omitempty"`
	// Lease is how long an exclusive app's replica may run after its node last fetched its assignments; 0: no limit.
	// It returns to 0 when the instance is known to have ended for good.
	Lease time.Duration `gorm:"column:lease" json:"lease,omitempty"`
	// Isolated reports that the instance has no network but its loopback.
	Isolated bool `gorm:"column:isolated" json:"isolated,omitempty"`
	// AppPath is the AppPath of the app that the instance was launched for. Earlier versions left it empty.
	AppPath string `gorm:"column:app_path" json:"appPath,omitempty"`
	// PinnedNode is the node that the launch requested, if any.
	PinnedNode NodeUID `gorm:"column:pinned_node" json:"pinnedNode"`
	// Env can contain secrets. It is sent only to the node and is not in the change log.
	Env Map `gorm:"column:env;serializer:json" json:"-"`
	// Output is the end of the console output, after the instance has ended; not in the change log.
	Output string `gorm:"column:output" json:"-"`
	// Root is nil unless the instance is persistent. It is shared between copies.
	Root *InstanceRoot `gorm:"column:root;serializer:json" json:"root,omitempty"`
	// LeftOutMounts has the previous mounts of its root that its launch has not mounted again.
	LeftOutMounts []VolumeMount `gorm:"column:left_out_mounts;serializer:json" json:"leftOutMounts,omitempty"`
	// MismatchedMounts has the volumes of another moment that its launch has mounted, until an update names them.
	MismatchedMounts []MismatchedMount `gorm:"column:mismatched_mounts;serializer:json" json:"mismatchedMounts,omitempty"`
	// DetachedVolumes has the volumes that its stopped container still holds on the node, until its next start.
	DetachedVolumes []string `gorm:"column:detached_volumes;serializer:json" json:"detachedVolumes,omitempty"`
	// StoredCode is read with ReasonCode.
	StoredCode *StoredCode `gorm:"column:stored_code;serializer:json" json:"storedCode,omitempty"`
	// RestartWhen is read with Restart.
	RestartWhen RestartWhen `gorm:"column:restart_when" json:"restartWhen,omitempty"`
	// RestartAt is the time at which an instance that ended by itself starts again; nil: it does not. Until then, it
	// keeps its reservation.
	RestartAt *time.Time `gorm:"column:restart_at" json:"restartAt,omitempty"`
	// Restarts counts the automatic starts since the instance last ran steadily or was started on request.
	Restarts int `gorm:"column:restarts" json:"restarts,omitempty"`
	// SettlesAfter is the time for which an instance in a crash loop has to run to end that loop; 0: it is in none.
	SettlesAfter time.Duration `gorm:"column:settles_after" json:"settlesAfter,omitempty"`
	// StopGrace is the time between the request to stop and the kill; nil: the default of its node.
	StopGrace *time.Duration `gorm:"column:stop_grace;serializer:json" json:"stopGrace,omitempty"`
	// Protected reports that the instance cannot be terminated.
	Protected bool `gorm:"column:protected" json:"protected,omitempty"`
	// Rescue reports that this generation runs neither the instance's command or init, nor its services.
	Rescue bool `gorm:"column:rescue" json:"rescue,omitempty"`
	// NextSize replaces the limits at the next start; nil: they stay. It is shared between copies.
	NextSize *InstanceTypeInfo `gorm:"column:next_size;serializer:json" json:"nextSize,omitempty"`
	// FirstBoot is nil for an instance without ssh keys and user data. It is shared between copies.
	FirstBoot *FirstBoot `gorm:"column:first_boot;serializer:json" json:"firstBoot,omitempty"`
	// Nesting reports that the instance can run containers. A change applies at its next start.
	Nesting bool `gorm:"column:nesting" json:"nesting,omitempty"`
	// UserDataStatus is nil without user data, and if its result is unknown. It is replaced, and never changed in place.
	UserDataStatus *UserDataStatus `gorm:"column:user_data_status" json:"userDataStatus,omitempty"`
	// UserDataFailedUnit is the systemd unit in which the user data has failed.
	UserDataFailedUnit string `gorm:"column:user_data_failed_unit" json:"userDataFailedUnit,omitempty"`
	// Ephemeral reports that the instance runs its command at most once, and is terminated when that run ends.
	Ephemeral bool `gorm:"column:ephemeral" json:"ephemeral,omitempty"`
	// MaxLifetime is the time from the placement of an ephemeral instance to its termination; nil: no limit.
	MaxLifetime *time.Duration `gorm:"column:max_lifetime;serializer:json" json:"maxLifetime,omitempty"`
	// ExpiresAt is the end of MaxLifetime. It is nil without a limit, and until the instance has a node.
	ExpiresAt *time.Time `gorm:"column:expires_at" json:"expiresAt,omitempty"`
	// TakesTurnsAt has the volumes and host paths for which an ephemeral instance waits in the queue while another one
	// writes there. It is shared between copies.
	TakesTurnsAt []string `gorm:"column:takes_turns_at;serializer:json" json:"takesTurnsAt,omitempty"`
	// Project is the project of an instance without an owner, in lower case; "" for DefaultProject. It never changes.
	Project string `gorm:"column:project" json:"project,omitempty"`
	// Attach reports that the command of an ephemeral instance waits for a caller, and has the caller's streams.
	Attach bool `gorm:"column:attach" json:"attach,omitempty"`
}

// LeaseExpired is the reason of an instance that was stopped because its lease was not renewed.
const LeaseExpired = "the server has not renewed the lease that it holds as a replica of an exclusive app"

// TableName returns the name of the database table.
func (Instance) TableName() string { return "instances" }

// Clone returns a copy that may be modified.
func (i *Instance) Clone() *Instance {
	c := *i
	c.Command = slices.Clone(i.Command)
	c.EnvNames = slices.Clone(i.EnvNames)
	c.Labels = i.Labels.Clone()
	c.NodeSelector = i.NodeSelector.Clone()
	c.Env = i.Env.Clone()
	c.Volumes = slices.Clone(i.Volumes)
	return &c
}

// EnvNamesOf returns the sorted names of the environment variables.
func EnvNamesOf(env Map) []string { return slices.Sorted(maps.Keys(env)) }

// InstanceType is the size of an instance.
type InstanceType string

// The types, smallest first.
const (
	Nano   InstanceType = "NANO"
	Micro  InstanceType = "MICRO"
	Small  InstanceType = "SMALL"
	Medium InstanceType = "MEDIUM"
	Large  InstanceType = "LARGE"
)

// InstanceTypeInfo has the resources of an instance type.
type InstanceTypeInfo struct {
	Type       InstanceType
	CPULimit   int // percent of one core
	MemLimitMB int
}

// InstanceTypes lists the types, smallest first.
func InstanceTypes() []*InstanceTypeInfo {
	return []*InstanceTypeInfo{
		{Nano, 25, 128},
		{Micro, 50, 256},
		{Small, 100, 512},
		{Medium, 200, 1024},
		{Large, 400, 2048},
	}
}

// Info returns the resources of t, and false if t is unknown.
func (t InstanceType) Info() (InstanceTypeInfo, bool) {
	all := InstanceTypes()
	i := slices.IndexFunc(all, func(info *InstanceTypeInfo) bool { return info.Type == t })
	if i < 0 {
		return InstanceTypeInfo{}, false
	}
	return *all[i], true
}

// InstanceStatus is the observed status of an instance.
type InstanceStatus string

// The statuses of an instance.
const (
	Pending      InstanceStatus = "PENDING"
	Provisioning InstanceStatus = "PROVISIONING"
	Running      InstanceStatus = "RUNNING"
	Stopping     InstanceStatus = "STOPPING"
	Stopped      InstanceStatus = "STOPPED"
	Failed       InstanceStatus = "FAILED"
	Lost         InstanceStatus = "LOST"
	Unknown      InstanceStatus = "UNKNOWN"
	Terminating  InstanceStatus = "TERMINATING"
	Terminated   InstanceStatus = "TERMINATED"
)

// InstanceStatuses lists every status of an instance.
func InstanceStatuses() []InstanceStatus {
	return []InstanceStatus{
		Pending, Provisioning, Running, Stopping, Stopped, Failed, Lost, Unknown, Terminating, Terminated,
	}
}

// next lists the possible next statuses. Instances become TERMINATED directly if no node has to remove them: they were
// never on a node, or their node is gone and an operator forgot it.
func (s InstanceStatus) next() []InstanceStatus {
	switch s {
	case "":
		return []InstanceStatus{Pending, Provisioning, Unknown}
	case Pending:
		return []InstanceStatus{Provisioning, Failed, Terminated}
	case Provisioning:
		return []InstanceStatus{Running, Stopping, Stopped, Failed, Lost, Terminating, Terminated}
	case Running:
		return []InstanceStatus{Provisioning, Stopping, Stopped, Failed, Lost, Terminating, Terminated}
	case Stopping:
		return []InstanceStatus{Provisioning, Stopped, Failed, Lost, Terminating, Terminated}
	case Stopped:
		return []InstanceStatus{Provisioning, Lost, Terminating, Terminated}
	case Failed:
		return []InstanceStatus{Provisioning, Lost, Terminating, Terminated}
	case Lost:
		return []InstanceStatus{Provisioning, Running, Stopping, Stopped, Failed, Terminating, Terminated}
	case Unknown:
		return []InstanceStatus{Provisioning, Running, Stopping, Stopped, Failed, Lost, Terminating, Terminated}
	case Terminating:
		return []InstanceStatus{Terminated}
	}
	return nil
}

// MayBecome reports whether the transition from s to t is allowed. An instance may always keep its status. The empty
// status is that of an instance that does not exist yet.
func (s InstanceStatus) MayBecome(t InstanceStatus) bool {
	return (s == t && s != "") || slices.Contains(s.next(), t)
}

// DesiredStatus is the requested status of an instance or a service.
type DesiredStatus string

// The desired statuses.
const (
	WantRunning    DesiredStatus = "RUNNING"
	WantStopped    DesiredStatus = "STOPPED"
	WantTerminated DesiredStatus = "TERMINATED"
)

// InstanceFilter selects instances that match every given field. NodeID is an id or uid, which the registry resolves
// into NodeUID.
type InstanceFilter struct {
	Status  []InstanceStatus `json:"status,omitempty"`
	NodeID  *string          `json:"nodeId,omitempty"`
	Type    *InstanceType    `json:"type,omitempty"`
	Name    *string          `json:"name,omitempty"`
	Labels  Map              `json:"labels,omitempty"`
	NodeUID NodeUID          `json:"-"`
	Project *string          `json:"project,omitempty"`
	// InProject is set by the registry from Project, as NodeUID is from NodeID.
	InProject func(*Instance) bool `json:"-"`
	// SkipEnded leaves out instances that have ended.
	SkipEnded bool `json:"skipEnded,omitempty"`
	// Severity is for lists only. The registry sets HasSeverity from it.
	Severity    []Severity           `json:"severity,omitempty"`
	HasSeverity func(*Instance) bool `json:"-"`
}

// HasEnded reports whether the instance is STOPPED, FAILED or TERMINATED.
func (i *Instance) HasEnded() bool {
	return i.Status == Stopped || i.Status == Failed || i.Status == Terminated
}

// Matches reports whether the filter selects i. A nil filter selects all instances.
func (f *InstanceFilter) Matches(i *Instance) bool {
	if f == nil {
		return true
	}
	if f.SkipEnded && i.HasEnded() {
		return false
	}
	return (len(f.Status) == 0 || slices.Contains(f.Status, i.Status)) &&
		(f.NodeUID == "" || f.NodeUID == i.NodeUID) &&
		(f.Type == nil || *f.Type == i.Type) &&
		(f.Name == nil || *f.Name == i.Name) &&
		(f.InProject == nil || f.InProject(i)) &&
		i.Labels.Matches(f.Labels) &&
		(f.HasSeverity == nil || f.HasSeverity(i))
}

// LaunchInstanceInput has the settings of an instance to launch.
type LaunchInstanceInput struct {
	Project      string         `json:"project,omitempty"` // empty: that of the key, or else DefaultProject
	Type         InstanceType   `json:"type,omitempty"`    // optional with CPULimit and MemLimitMB
	Name         string         `json:"name"`
	Image        string         `json:"image"`
	Command      []string       `json:"command"`
	Env          Map            `json:"env"`
	Labels       Map            `json:"labels"`
	NodeSelector Map            `json:"nodeSelector"`
	Volumes      []VolumeMount  `json:"volumes,omitempty"`
	DiskLimitMB  int            `json:"diskLimitMb,omitempty"` // 0: none
	NodeID       *string        `json:"nodeId,omitempty"`
	Queue        bool           `json:"queue"`
	QueueTimeout *time.Duration `json:"queueTimeout,omitempty"`
	RequestID    string         `json:"requestId"`
	CPULimit     int            `json:"cpuLimit,omitempty"`     // percent of one core; 0: that of Type
	MemLimitMB   int            `json:"memLimitMb,omitempty"`   // 0: that of Type
	Entrypoint   []string       `json:"entrypoint,omitempty"`   // see ImageConfig.Run
	Capabilities []string       `json:"capabilities,omitempty"` // to add

	// Persistent copies the image to the new volume NAME.root, which becomes the root file system.
	Persistent bool `json:"persistent,omitempty"`
	// RootVolume is an existing volume to use as the root file system, in place of an image. It implies Persistent.
	RootVolume string `json:"rootVolume,omitempty"`
	// RemoveVolumes selects the previous mounts of RootVolume to leave out, by volume name, path or path on the node.
	RemoveVolumes []string `json:"removeVolumes,omitempty"`

	UserNamespace *bool `json:"userNamespace,omitempty"` // read with HasUserNamespace

	Restart   RestartWhen    `json:"restart,omitempty"`   // empty: RestartNever
	StopGrace *time.Duration `json:"stopGrace,omitempty"` // nil: the default of the node
	Protected bool           `json:"protected,omitempty"`
	SSHKeys   []string       `json:"sshKeys,omitempty"`  // lines of authorized_keys, for the first boot
	UserData  string         `json:"userData,omitempty"` // a script or a file for cloud-init, for the first boot

	// IfMissing returns the instance that already has Name, in place of launching a second one.
	IfMissing bool `json:"ifMissing,omitempty"`

	Nesting bool        `json:"nesting,omitempty"` // see Instance.Nesting
	Hosts   []HostInput `json:"hosts,omitempty"`   // its domains, each with a port

	Ephemeral   bool           `json:"ephemeral,omitempty"`   // see Instance.Ephemeral
	MaxLifetime *time.Duration `json:"maxLifetime,omitempty"` // needs Ephemeral; nil: no limit
	Attach      bool           `json:"attach,omitempty"`      // needs Ephemeral; see Instance.Attach

	Acknowledge []string `json:"acknowledge,omitempty"`
}

// Validate refuses invalid settings.
func (in *LaunchInstanceInput) Validate() error {
	if err := in.validateSize(); err != nil {
		return err
	}
	if in.Name != "" {
		if err := CheckName("name", in.Name); err != nil {
			return err
		}
	}
	if in.IfMissing && in.Name == "" {
		return InvalidField("ifMissing", "it looks for an instance by name; give a name")
	}
	if len(in.RemoveVolumes) > 0 && in.RootVolume == "" {
		return InvalidField("removeVolumes", "only an existing root has previous volumes to leave out")
	}
	if in.QueueTimeout != nil && *in.QueueTimeout <= 0 {
		return InvalidField("queueTimeout", "%s is not positive; use a duration such as 10m", *in.QueueTimeout)
	}
	if in.QueueTimeout != nil && !in.Queue {
		return InvalidField("queueTimeout", "it has no effect without queue: true")
	}
	return first(
		CheckImageName("image", in.Image),
		checkEntrypoint(in.Entrypoint),
		checkCapabilities("capabilities", in.Capabilities),
		checkCommand(in.Command),
		checkEnv(in.Env),
		CheckMap("labels", in.Labels),
		CheckMap("nodeSelector", in.NodeSelector),
		CheckVolumeMounts("volumes", in.Volumes),
		checkRemovedMounts(in.RemoveVolumes),
		Runtime{UserNamespace: new(in.HasUserNamespace())}.CheckUserNamespace(in.Volumes),
		CheckDiskLimit("diskLimitMb", in.DiskLimitMB),
		CheckText("requestId", in.RequestID, MaxRequestIDBytes),
		checkLifeCycle(in.Restart, in.StopGrace),
		checkFirstBoot(in.SSHKeys, in.UserData),
		in.validateEphemeral(),
	)
}

// InstanceEdge is an instance with its cursor.
type InstanceEdge struct {
	Cursor string
	Node   *Instance
}

// InstanceConnection is a page of instances. Count returns the number of all matching instances.
type InstanceConnection struct {
	Edges    []*InstanceEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of all matching instances.
func (c *InstanceConnection) TotalCount() int { return c.Count() }

// LogPlace is a position in the console output of an instance: a generation, and an offset in its output in bytes.
type LogPlace struct{ Generation, Offset int64 }

// String returns the position as text for clients.
func (p LogPlace) String() string { return fmt.Sprintf("%d-%d", p.Generation, p.Offset) }

// ParseLogPlace parses the result of String. It returns INVALID for other text.
func ParseLogPlace(s string) (LogPlace, error) {
	generation, offset, ok := strings.Cut(s, "-")
	var p LogPlace
	var err, err2 error
	p.Generation, err = strconv.ParseInt(generation, 10, 64)
	p.Offset, err2 = strconv.ParseInt(offset, 10, 64)
	if !ok || err != nil || err2 != nil || p.Generation < 0 || p.Offset < 0 || p.String() != s {
		return LogPlace{}, InvalidField("after",
			"%.80q is not a position in a log: use the `place` of an earlier piece, or omit it", s)
	}
	return p, nil
}

// InstanceLogsInput selects a part of an instance's log.
type InstanceLogsInput struct {
	ID     InstanceID `json:"id"`
	After  *string    `json:"after,omitempty"` // a LogPlace
	Tail   *int       `json:"tail,omitempty"`  // lines; nil: all retained output
	Follow bool       `json:"follow"`
}

// Validate refuses invalid input, and returns the position to resume from, or nil if none was given.
func (in *InstanceLogsInput) Validate() (*LogPlace, error) {
	if err := CheckID("id", string(in.ID)); err != nil {
		return nil, err
	}
	if in.Tail != nil && *in.Tail < 0 {
		return nil, InvalidField("tail", "%d is negative; omit it for all retained output", *in.Tail)
	}
	if in.After == nil {
		return nil, nil
	}
	place, err := ParseLogPlace(*in.After)
	return &place, err
}

// LogPiece is a piece of the console output of an instance.
type LogPiece struct {
	Text       string `json:"text"`
	Place      string `json:"place"` // position after the piece; a LogPlace
	Generation int64  `json:"generation"`
	Offset     int64  `json:"offset"`
	Skipped    int64  `json:"skipped"`
	// Incomplete reports that output of earlier starts may be missing before the piece.
	Incomplete bool `json:"incomplete"`
	End        bool `json:"end"`
}
