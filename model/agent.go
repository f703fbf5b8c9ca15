package model

import (
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/image/imageref"
)

// HeartbeatInput is a heartbeat of a node.
type HeartbeatInput struct {
	UID         NodeUID    `json:"uid"`
	Incarnation int64      `json:"incarnation"`
	SentAt      *time.Time `json:"sentAt,omitempty"` // by the node's clock
	// Usage is the last measured resource usage; nil if there is none.
	Usage *UsageInput `json:"usage,omitempty"`
	// Conditions lists all current problems of the node; nil for none. It is a pointer to keep the struct comparable.
	Conditions *[]NodeConditionInput `json:"conditions,omitempty"`
	// Stopping marks the last heartbeat before the agent stops.
	Stopping bool `json:"stopping,omitempty"`
}

// Beat is the response to a heartbeat.
type Beat struct {
	NextBeatIn      time.Duration
	Epoch           string
	DesiredRevision int64
	// ReportSequence is the sequence of the last applied report from this incarnation. It is 0 if there was none since
	// the server started or the node registered.
	ReportSequence int64
	// Peers is the current tag of the node's peers.
	Peers string
}

// Peers has the networks of the cluster that a node needs for routing.
type Peers struct {
	Tag     string // changes with the content
	Network string // network of all instances of the cluster
	Subnet  string // subnet of the node's own instances
	Nodes   []*Peer
}

// PeerChanges is the difference between the peers of a node at an earlier tag and at Tag.
type PeerChanges struct {
	Tag      string
	Network  string
	Subnet   string
	Complete bool     // Nodes has all peers, because the server does not know the earlier tag
	Nodes    []*Peer  // new and changed ones, or all, sorted by ID
	Gone     []NodeID // nodes that are no longer peers, sorted
}

// After returns the peers after the changes. It does not modify p.
func (p *Peers) After(c *PeerChanges) *Peers {
	nodes := map[NodeID]*Peer{}
	if !c.Complete {
		for _, n := range p.Nodes {
			nodes[n.ID] = n
		}
	}
	for _, id := range c.Gone {
		delete(nodes, id)
	}
	for _, n := range c.Nodes {
		nodes[n.ID] = n
	}
	after := &Peers{Tag: c.Tag, Network: c.Network, Subnet: c.Subnet, Nodes: make([]*Peer, 0, len(nodes))}
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		after.Nodes = append(after.Nodes, nodes[id])
	}
	return after
}

// Peer is another node with the subnet of its instances.
type Peer struct {
	ID     NodeID
	Addr   string
	Subnet string
}

// Assignments is the complete requested state of a node at DesiredRevision.
type Assignments struct {
	Epoch           string
	DesiredRevision int64
	Subnet          string
	Instances       []*Assignment
	// RemoveVolumes lists the names of the volumes to delete.
	RemoveVolumes []string
	// VolumeTasks lists the work on volumes. A task that is no longer listed is cancelled.
	VolumeTasks []*VolumeTask
	// Volumes has the volumes that the node has or needs.
	Volumes []*VolumeAssignment
}

// AssignmentChanges is the difference between the assignments of a node and an earlier answer.
type AssignmentChanges struct {
	Tag         string // identifies this answer
	Complete    bool   // otherwise Assignments may omit the instances that have not changed
	Assignments *Assignments
	Gone        []InstanceID // no longer assigned
	// PartialTag identifies this answer too, and allows Partial in the next one.
	PartialTag string
	// Partial lists the instances whose Services has only the changed and the new ones.
	Partial []InstanceID
}

// Assignment is the requested state of an instance.
type Assignment struct {
	ID         InstanceID
	Generation int64
	Machine    string
	Desired    DesiredStatus
	Ended      bool // the generation ended by itself and must not be started again
	Name       string
	BaseImage  string
	// ImageDigest is the digest of the server's image; empty for a local image of the node.
	ImageDigest string
	Command     []string
	Env         Map
	CPULimit    int // percent of one core
	MemLimitMB  int
	Addr        string
	Volumes     []VolumeMount
	DiskLimitMB int // limit of its disk, without volumes; 0: none
	// Drain is the time for which services continue to run before the requested stop, restart or removal.
	Drain    time.Duration
	Services []*ServiceAssignment
	// Entrypoint replaces that of an OCI image; see ImageConfig.Run.
	Entrypoint []string
	// Idle reports that the entrypoint of an OCI image must not run, because the instance was launched for a service.
	Idle bool
	// Capabilities lists the capabilities to add.
	Capabilities []string
	// Lease is how long an exclusive app's replica may run after the request for these assignments; 0: no limit.
	Lease time.Duration
	// StartsOffline allows a node that boots and reaches no server to start the instance again.
	StartsOffline bool
	// Project is the project of the instance, and App the name of its app if it is a replica,
	// both in lower case.
	Project string
	App     string
	// Runtime is that of the service for which the instance was launched.
	Runtime Runtime
	// Root is nil unless the instance is persistent.
	Root *InstanceRoot
	// FirstBoot applies if the instance gets a new disk. It may be nil.
	FirstBoot *FirstBoot
	// Rescue reports that neither the command or init of the instance, nor its services must run.
	Rescue bool
	// Nesting reports that the instance can run containers. It applies at a start.
	Nesting bool
	// Ephemeral reports that the node must not start the instance a second time, and keeps its log for EphemeralLogTTL.
	Ephemeral bool
	// Attach reports that the command starts only when a session has brought its streams; see ExecRequest.Attach.
	Attach bool
	// Lifetime is the time from now until the node must stop the instance; 0: no limit, or it has been launched.
	Lifetime time.Duration
	// Record is a text that the node stores at the launch and repeats in its reports; empty: none. It tells a server
	// that was restored from a backup what kind of instance it has found.
	Record string
}

// MaxMachineUsages is the maximum number of machines in a UsageInput.
const MaxMachineUsages = 300

// UsageInput is the measured resource usage of a node and its machines.
type UsageInput struct {
	CPUPercent float64             `json:"cpuPercent"`
	MemoryMB   int                 `json:"memoryMb"`
	Machines   []MachineUsageInput `json:"machines"`
	Hardware   *Hardware           `json:"hardware,omitempty"`
}

// MachineUsageInput is the measured resource usage of a machine.
type MachineUsageInput struct {
	Machine      string  `json:"machine"`
	CPUPercent   float64 `json:"cpuPercent"`
	MemoryMB     int     `json:"memoryMb"`
	MemoryPeakMB *int    `json:"memoryPeakMb,omitempty"`
	DiskMB       *int    `json:"diskMb,omitempty"`
	// DiskAt is the time of the measurement of DiskMB, by the clock of the node.
	DiskAt *time.Time `json:"diskAt,omitempty"`
	// CacheMB is the part of MemoryMB that the kernel can reclaim.
	CacheMB *int `json:"cacheMb,omitempty"`
}

// ReportInstancesInput reports everything on a node.
type ReportInstancesInput struct {
	UID             NodeUID               `json:"uid"`
	Incarnation     int64                 `json:"incarnation"`
	Sequence        int64                 `json:"sequence"`
	Epoch           string                `json:"epoch"`
	AppliedRevision int64                 `json:"appliedRevision"`
	Images          []string              `json:"images,omitzero"`  // nil: unchanged
	Volumes         []string              `json:"volumes,omitzero"` // nil: unchanged
	Instances       []InstanceReportInput `json:"instances"`
	Features        []string              `json:"features,omitempty"` // nil: unchanged
	// VolumeTasks has the results of the assigned tasks that have ended.
	VolumeTasks []VolumeTaskResult `json:"volumeTasks,omitempty"`
	// VolumeDirectories describes those of Volumes that the agent could examine.
	VolumeDirectories []VolumeDirectory `json:"volumeDirectories,omitempty"`
	// Since is the Sequence of the last accepted report, if Instances has only the machines that differ from it in more
	// than their Epoch. Gone then names those that no longer exist. The client sets both.
	Since int64    `json:"since,omitempty"`
	Gone  []string `json:"gone,omitempty"`
	// Partial names the machines whose Services has only those that are new or changed since then. The client sets it.
	Partial []string `json:"partial,omitempty"`
}

// Validate refuses invalid reports.
func (in *ReportInstancesInput) Validate() error {
	return first(
		CheckID("uid", string(in.UID)),
		checkList("images", in.Images, MaxImages, checkImageRef),
		checkList("volumes", in.Volumes, MaxVolumes, CheckName),
		checkVolumeDirectories(in.VolumeDirectories),
		checkList("features", in.Features, MaxFeatures, CheckName), // any name: an agent can be newer than its server
		checkReports(in.Instances),
		checkRange("gone", int64(len(in.Gone)), MaxReported),
		checkTaskResults(in.VolumeTasks),
	)
}

// InstanceReportInput is an instance as its agent observes it.
type InstanceReportInput struct {
	Machine    string         `json:"machine"`
	Epoch      string         `json:"epoch"`
	ID         InstanceID     `json:"id"`
	Name       string         `json:"name,omitempty"` // the name at launch; empty: the id, or unknown
	Generation int64          `json:"generation"`
	Status     InstanceStatus `json:"status"`
	Reason     string         `json:"reason"`
	PID        *int           `json:"pid,omitempty"`
	ExitCode   *int           `json:"exitCode,omitempty"`
	Output     string         `json:"output"`
	Addr       string         `json:"addr"`
	CPULimit   int            `json:"cpuLimit"`
	MemLimitMB int            `json:"memLimitMb"`
	BaseImage  string         `json:"baseImage"`
	// ImageDigest is the digest of the server's image; empty for a local image of the node.
	ImageDigest string               `json:"imageDigest,omitempty"`
	Volumes     []VolumeMount        `json:"volumes,omitempty"`
	DiskLimitMB int                  `json:"diskLimitMb,omitempty"` // 0: none
	Services    []ServiceReportInput `json:"services,omitempty"`
	// CapabilityMask is the CapabilitySet.Mask of a running instance.
	CapabilityMask string `json:"capabilityMask,omitempty"`
	// AddedCapabilities lists the capabilities that its launch requested.
	AddedCapabilities []string `json:"addedCapabilities,omitempty"`
	// UserNamespace reports that the instance has a user namespace.
	UserNamespace bool `json:"userNamespace,omitempty"`
	// ReasonCode is the code of Reason.
	ReasonCode ReasonCode `json:"reasonCode,omitempty"`
	// UserDataStatus is nil unless the boot of this container runs user data, and the agent can learn the result.
	UserDataStatus *UserDataStatus `json:"userDataStatus,omitempty"`
	// UserDataFailedUnit is the systemd unit in which the user data has failed.
	UserDataFailedUnit string `json:"userDataFailedUnit,omitempty"`
	// Record is that of the assignment from which the machine was launched.
	Record string `json:"record,omitempty"`
}

func checkReports(reports []InstanceReportInput) error {
	if len(reports) > MaxReported {
		return InvalidField("instances", "there are %d, at most %d are allowed", len(reports), MaxReported)
	}
	for i := range reports {
		m := &reports[i]
		err := first(
			CheckName("instances.machine", m.Machine),
			CheckID("instances.id", string(m.ID)),
			CheckText("instances.epoch", m.Epoch, MaxNameBytes),
			CheckText("instances.addr", m.Addr, MaxNameBytes),
			CheckText("instances.baseImage", m.BaseImage, imageref.MaxBytes),
			CheckText("instances.capabilityMask", m.CapabilityMask, MaxNameBytes),
			CheckText("instances.record", m.Record, MaxRecordBytes),
			checkCapabilities("instances.addedCapabilities", m.AddedCapabilities),
			checkDigestIfAny("instances.imageDigest", m.ImageDigest),
			checkMountsWithRoot("instances.volumes", m.Volumes),
			CheckDiskLimit("instances.diskLimitMb", m.DiskLimitMB),
			checkRange("instances.generation", m.Generation, MaxGeneration),
			checkRange("instances.cpuLimit", int64(m.CPULimit), 100*MaxCPUCount),
			checkRange("instances.memLimitMb", int64(m.MemLimitMB), MaxMemoryMB),
			checkServiceReports(m.Services),
		)
		if err != nil {
			return ForItem("instances", i, err)
		}
		if CheckName("instances.name", m.Name) != nil {
			m.Name = "" // an invalid name must not invalidate the whole report
		}
		m.Reason = Printable(m.Reason, MaxReasonBytes)
		m.ReasonCode = reportedCode(m.ReasonCode, m.Reason)
		m.UserDataFailedUnit = Printable(m.UserDataFailedUnit, MaxNameBytes)
		m.Output = Storable(m.Output, MaxOutputBytes)
	}
	return nil
}

// AgentRequest is a request of the server to an agent. One of its pointers is set.
type AgentRequest struct {
	ID    int64         `json:"id"`
	Log   *LogRequest   `json:"log"`
	Check *CheckRequest `json:"check"`
	Exec  *ExecRequest  `json:"exec"`

	AppLog *AppLogRequest `json:"appLog,omitempty"`
	Probe  *ProbeRequest  `json:"probe,omitempty"`
	Fill   *FillCheck     `json:"fill,omitempty"`

	FillState *FillStateRequest `json:"fillState,omitempty"`
}

// CheckRequest passes on the result of a TTL check that a service reported.
type CheckRequest struct {
	Service ServiceID   `json:"service"`
	Check   string      `json:"check"`
	Status  CheckStatus `json:"status"`
	Output  string      `json:"output"`
}

// LogRequest requests a part of the log of a machine or of a service in it.
type LogRequest struct {
	Machine string `json:"machine"`
	Process string `json:"process"` // id of a service; empty: the machine's console
	Offset  int64  `json:"offset"`  // negative: start with the last Tail lines
	Tail    int    `json:"tail"`    // negative: all retained output
	Limit   int    `json:"limit"`   // bytes
	Wait    bool   `json:"wait"`    // wait a few seconds for new output
	// AcrossStarts asks for the generations in the answer, which may then come from another machine on the same disk.
	AcrossStarts bool `json:"acrossStarts"`
}

// MaxLogData limits the log data in one response of an agent, in bytes before base64 encoding.
const MaxLogData = 32 << 10

// AgentAnswerInput is the response to an AgentRequest.
type AgentAnswerInput struct {
	UID         NodeUID `json:"uid"`
	Incarnation int64   `json:"incarnation"`
	ID          int64   `json:"id"`
	Offset      int64   `json:"offset"`
	Data        []byte  `json:"data"`
	End         int64   `json:"end"` // size of the log in bytes
	Ended       bool    `json:"ended"`
	Code        *Code   `json:"code,omitempty"` // error code if the request failed
	Message     string  `json:"message"`

	Generation      int64 `json:"generation,omitempty"`      // of the machine that has the log; 0: the requested one
	FirstGeneration int64 `json:"firstGeneration,omitempty"` // of the machine in which the log began; 0: Generation

	AppLog *AppLogAnswerInput `json:"appLog,omitempty"`
}

// Validate refuses invalid responses.
func (in *AgentAnswerInput) Validate() error {
	switch {
	case len(in.Data) > MaxLogData:
		return InvalidField("data", "it has %d bytes, at most %d are allowed", len(in.Data), MaxLogData)
	case in.Offset < 0 || in.End < in.Offset+int64(len(in.Data)):
		return InvalidField("offset", "%d with %d bytes of data is not before the end, %d",
			in.Offset, len(in.Data), in.End)
	}
	return CheckText("message", in.Message, 1024)
}
