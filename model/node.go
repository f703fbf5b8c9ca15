package model

import (
	"database/sql/driver"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// NodeID is the name of a node, chosen by its agent.
type NodeID string

// NodeUID is the unique identity that the server issued to a node. Empty means no node, and is NULL in the database.
type NodeUID string

// Value writes an empty uid as NULL, as foreign keys require.
func (u NodeUID) Value() (driver.Value, error) {
	if u == "" {
		return nil, nil
	}
	return string(u), nil
}

// Scan reads NULL as the empty uid.
func (u *NodeUID) Scan(src any) error {
	switch v := src.(type) {
	case nil:
		*u = ""
	case string:
		*u = NodeUID(v)
	case []byte:
		*u = NodeUID(v)
	default:
		return fmt.Errorf("node uid: cannot read a %T", src)
	}
	return nil
}

// NodeRole is the purpose of a node.
type NodeRole string

// The roles of a node.
const (
	Compute     NodeRole = "COMPUTE"
	ServiceRole NodeRole = "SERVICE"
	Storage     NodeRole = "STORAGE"
)

// NodeRoles lists every role of a node. Only Compute nodes run instances.
func NodeRoles() []NodeRole { return []NodeRole{Compute, ServiceRole, Storage} }

// Node is a machine with an agent.
type Node struct {
	UID      NodeUID  `gorm:"column:uid;primaryKey" json:"uid"`
	ID       NodeID   `gorm:"column:id" json:"id"`
	Hostname string   `gorm:"column:hostname" json:"hostname"`
	Addr     string   `gorm:"column:addr" json:"addr"`
	Port     int      `gorm:"column:port" json:"port"`
	Secure   bool     `gorm:"column:secure" json:"secure"` // the agent accepts only TLS connections from the server
	Role     NodeRole `gorm:"column:role" json:"role"`
	CPUCount int      `gorm:"column:cpu_count" json:"cpuCount"`
	MemoryMB int      `gorm:"column:memory_mb" json:"memoryMb"`
	Labels   Map      `gorm:"column:labels;serializer:json" json:"labels"`
	// Labels is the result of applying LabelEdits, the edits of operators, to AgentLabels.
	AgentLabels  Map        `gorm:"column:agent_labels;serializer:json" json:"agentLabels"`
	LabelEdits   Edits      `gorm:"column:label_edits;serializer:json" json:"labelEdits"`
	Images       []string   `gorm:"column:images;serializer:json" json:"images"`
	Version      string     `gorm:"column:version" json:"version"`
	BootID       string     `gorm:"column:boot_id" json:"bootId"`
	Incarnation  int64      `gorm:"column:incarnation" json:"incarnation"`
	Status       NodeStatus `gorm:"column:status" json:"status"`
	StatusReason string     `gorm:"column:status_reason" json:"statusReason"`
	// StatusSince is the time of the last change of the status.
	StatusSince time.Time `gorm:"column:status_since" json:"statusSince"`
	Schedulable bool      `gorm:"column:schedulable" json:"schedulable"`
	// Drain is the progress of a drain; nil if there is none.
	Drain *Drain `gorm:"column:drain;serializer:json" json:"drain"`
	// Volumes and RemovingVolumes are names of volumes; the node has to delete the latter. HostPaths are the host
	// directories that instances may mount.
	Volumes         []string `gorm:"column:volumes;serializer:json" json:"volumes"`
	RemovingVolumes []string `gorm:"column:removing_volumes;serializer:json" json:"removingVolumes,omitempty"`
	HostPaths       []string `gorm:"column:host_paths;serializer:json" json:"hostPaths"`
	// VolumeIdentities is sorted by name. It also has the volumes that are missing.
	VolumeIdentities []VolumeIdentity `gorm:"column:volume_identities;serializer:json" json:"volumeIds,omitempty"`
	// DiskLimits reports whether the node can enforce disk limits of instances.
	DiskLimits bool `gorm:"column:disk_limits" json:"diskLimits,omitempty"`
	// Features lists the features of its agent, such as FeatureUploads, sorted.
	Features []string `gorm:"column:features;serializer:json" json:"features,omitempty"`
	// Conditions are problems that do not make the node UNHEALTHY, sorted by code and object.
	Conditions []NodeCondition `gorm:"column:conditions;serializer:json" json:"conditions,omitempty"`
	// DesiredRevision is the last revision at which its assignments other than instances changed.
	DesiredRevision int64 `gorm:"column:desired_revision" json:"desiredRevision,omitempty"`
	// Forgotten reports that an operator forgot the node: its name and uid are free again.
	Forgotten bool `gorm:"column:forgotten" json:"forgotten,omitempty"`
	// Subnet is the /24 network of its instances. The first address is that of the node.
	Subnet       string    `gorm:"column:subnet" json:"subnet"`
	RegisteredAt time.Time `gorm:"column:registered_at" json:"registeredAt"`
	// BirthHash is the hash of the token that identifies an agent before it knows its uid; empty if the agent sent
	// none. It is not in the change log.
	BirthHash string `gorm:"column:birth_hash" json:"-"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
	// LastSeen is the time of the last message. It is stored once a minute and not in the change log.
	LastSeen time.Time `gorm:"column:last_seen" json:"-"`
}

// TableName returns the name of the database table.
func (Node) TableName() string { return "nodes" }

// Live reports whether the node is neither pruned nor removed.
func (n *Node) Live() bool { return n.Status == Healthy || n.Status == Unhealthy }

// Clone returns a copy that may be modified.
func (n *Node) Clone() *Node {
	c := *n
	c.Labels = n.Labels.Clone()
	c.Images = slices.Clone(n.Images)
	c.Volumes, c.RemovingVolumes, c.HostPaths = slices.Clone(n.Volumes), slices.Clone(n.RemovingVolumes), slices.Clone(n.HostPaths)
	c.Conditions = slices.Clone(n.Conditions)
	c.Features = slices.Clone(n.Features)
	c.VolumeIdentities = slices.Clone(n.VolumeIdentities)
	c.AgentLabels, c.LabelEdits = n.AgentLabels.Clone(), n.LabelEdits.Clone()
	return &c
}

// NodeStatus is the status of a node, as the server observed it.
type NodeStatus string

// The statuses of a node.
const (
	Healthy   NodeStatus = "HEALTHY"
	Unhealthy NodeStatus = "UNHEALTHY"
	Pruned    NodeStatus = "PRUNED"
	Removed   NodeStatus = "REMOVED"
)

// NodeStatuses lists every status of a node.
func NodeStatuses() []NodeStatus { return []NodeStatus{Healthy, Unhealthy, Pruned, Removed} }

// next lists the possible next statuses. The empty status is that of a node that does not exist yet.
func (s NodeStatus) next() []NodeStatus {
	switch s {
	case "":
		return []NodeStatus{Healthy}
	case Healthy:
		return []NodeStatus{Unhealthy, Removed}
	case Unhealthy:
		return []NodeStatus{Healthy, Pruned, Removed}
	case Pruned:
		return []NodeStatus{Healthy, Removed}
	case Removed: // forgotten: the uid is accepted again
		return []NodeStatus{Pruned}
	}
	return nil
}

// MayBecome reports whether the transition from s to t is allowed. A node may always keep its status. The empty status
// is that of a node that does not exist yet.
func (s NodeStatus) MayBecome(t NodeStatus) bool {
	return (s == t && s != "") || slices.Contains(s.next(), t)
}

// Drain is the progress of a drain. Instances that still run at the deadline are stopped.
type Drain struct {
	Since    time.Time  `json:"since"`
	Deadline *time.Time `json:"deadline"` // nil: none
	Stopping bool       `json:"stopping"` // the deadline has passed
	Done     *time.Time `json:"done"`     // time at which the last instance ended
	// Removes reports that the node is removed as soon as its replicas have moved.
	Removes bool `json:"removes,omitempty"`
	// Actor has requested it. Operation shows that; it is no field of Drain in the API.
	Actor string `json:"actor,omitempty"`
	// MovesData reports that projects and persistent instances have yet to move away with their volumes.
	MovesData bool `json:"movesData,omitempty"`
	// DataFailure says why some of them stay.
	DataFailure string `json:"dataFailure,omitempty"`
	// Moving is the key of the last move that the drain has begun. It is not part of the API.
	Moving string `json:"moving,omitempty"`
}

// DrainNodeInput requests a drain.
type DrainNodeInput struct {
	ID       string         `json:"id"`
	Deadline *time.Duration `json:"deadline,omitempty"` // from now; nil: none
	Reason   string         `json:"reason"`
	MoveData bool           `json:"moveData,omitempty"` // see Drain.MovesData
}

// LabelInput sets and removes labels of a node or an instance.
type LabelInput struct {
	ID     string   `json:"id"`
	Set    Map      `json:"set,omitempty"`
	Remove []string `json:"remove,omitempty"`
}

// Validate refuses invalid edits.
func (in *LabelInput) Validate() error {
	if err := first(CheckID("id", in.ID), CheckMap("set", in.Set)); err != nil {
		return err
	}
	for _, k := range in.Remove {
		if err := CheckText("remove", k, MaxMapKeyBytes); err != nil {
			return err
		}
		if _, both := in.Set[k]; both {
			return InvalidField("remove", "%q is both set and removed", k)
		}
	}
	if len(in.Set)+len(in.Remove) == 0 {
		return InvalidField("set", "nothing is set or removed; give at least one label")
	}
	return nil
}

// AcceptsInstances reports whether a node is in the cluster and not cordoned. A pruned node keeps its Schedulable, so
// that it returns as it was.
func (n *Node) AcceptsInstances() bool { return n.Live() && n.Schedulable }

// NodeFilter selects nodes that match every given field.
type NodeFilter struct {
	Status      []NodeStatus `json:"status,omitempty"`
	Role        *NodeRole    `json:"role,omitempty"`
	Schedulable *bool        `json:"schedulable,omitempty"`
	Labels      Map          `json:"labels,omitempty"`
	// Severity is for lists only. The registry sets HasSeverity from it.
	Severity    []Severity       `json:"severity,omitempty"`
	HasSeverity func(*Node) bool `json:"-"`
}

// Matches reports whether the filter selects n. A nil filter selects all nodes.
func (f *NodeFilter) Matches(n *Node) bool {
	if f == nil {
		return true
	}
	return (len(f.Status) == 0 || slices.Contains(f.Status, n.Status)) &&
		(f.Role == nil || *f.Role == n.Role) &&
		(f.Schedulable == nil || *f.Schedulable == n.AcceptsInstances()) &&
		n.Labels.Matches(f.Labels) &&
		(f.HasSeverity == nil || f.HasSeverity(n))
}

// Capacity is an amount of CPU and memory.
type Capacity struct {
	CPUPercent int `json:"cpuPercent"` // percent of one core
	MemoryMB   int `json:"memoryMb"`
	Instances  int `json:"instances"`
}

// RegisterNodeInput registers a node with everything on it.
type RegisterNodeInput struct {
	ID              NodeID                `json:"id"`
	UID             *NodeUID              `json:"uid,omitempty"`
	BirthToken      string                `json:"birthToken,omitempty"`
	Hostname        string                `json:"hostname"`
	Addr            string                `json:"addr"`
	Port            int                   `json:"port"`
	Secure          bool                  `json:"secure,omitempty"`
	Role            NodeRole              `json:"role"`
	CPUCount        int                   `json:"cpuCount"`
	MemoryMB        int                   `json:"memoryMb"`
	Labels          Map                   `json:"labels"`
	Incarnation     int64                 `json:"incarnation"`
	Version         string                `json:"version"`
	BootID          string                `json:"bootId"`
	Images          []string              `json:"images"`
	Volumes         []string              `json:"volumes,omitempty"`
	HostPaths       []string              `json:"hostPaths,omitempty"`
	DiskLimits      bool                  `json:"diskLimits,omitempty"`
	Epoch           string                `json:"epoch"`
	AppliedRevision int64                 `json:"appliedRevision"`
	Instances       []InstanceReportInput `json:"instances"`
	Features        []string              `json:"features,omitempty"`
	// VolumeDirectories describes those of Volumes that the agent could examine.
	VolumeDirectories []VolumeDirectory `json:"volumeDirectories,omitempty"`
}

// Validate refuses invalid input, and converts the address to its canonical form.
func (in *RegisterNodeInput) Validate() error {
	addr, err := netip.ParseAddr(in.Addr)
	if err != nil || addr.Zone() != "" || addr.IsUnspecified() || addr.IsMulticast() {
		return InvalidField("addr", "%.80q is not a usable IP address; use one such as 192.0.2.7", in.Addr)
	}
	in.Addr = addr.Unmap().String()
	if in.UID != nil {
		if err := CheckID("uid", string(*in.UID)); err != nil {
			return err
		}
	}
	switch {
	case in.Port < 1 || in.Port > 65535:
		return InvalidField("port", "%d is not between 1 and 65535", in.Port)
	case in.CPUCount < 1 || in.CPUCount > MaxCPUCount:
		return InvalidField("cpuCount", "%d is not between 1 and %d", in.CPUCount, MaxCPUCount)
	case in.MemoryMB < 1 || in.MemoryMB > MaxMemoryMB:
		return InvalidField("memoryMb", "%d is not between 1 and %d", in.MemoryMB, MaxMemoryMB)
	case in.Incarnation < 1:
		return InvalidField("incarnation", "%d is less than 1, the value at the agent's first start", in.Incarnation)
	case !slices.Contains(NodeRoles(), in.Role):
		return InvalidField("role", "%q is not a role of nodes; use COMPUTE, SERVICE or STORAGE", in.Role)
	}
	return first(
		CheckName("id", string(in.ID)),
		CheckText("birthToken", in.BirthToken, MaxNameBytes),
		CheckText("hostname", in.Hostname, 253),
		CheckText("version", in.Version, MaxNameBytes),
		CheckText("bootId", in.BootID, MaxNameBytes),
		CheckMap("labels", in.Labels),
		checkList("images", in.Images, MaxImages, checkImageRef),
		checkList("volumes", in.Volumes, MaxVolumes, CheckName),
		checkVolumeDirectories(in.VolumeDirectories),
		checkList("hostPaths", in.HostPaths, MaxHostPaths, CheckPath),
		checkList("features", in.Features, MaxFeatures, CheckName), // any name: an agent can be newer than its server
		checkReports(in.Instances),
	)
}

// Usage is the measured resource usage of a node or an instance. It is not stored.
type Usage struct {
	CPUPercent   float64   `json:"cpuPercent"`             // percent of one core, over the last few seconds
	MemoryMB     int       `json:"memoryMb"`               // MiB
	MemoryPeakMB *int      `json:"memoryPeakMb,omitempty"` // MiB; nil: unknown
	At           time.Time `json:"at"`                     // time at which the server received the values
	// DiskMB is the size of the instance's own disk without volumes, in MiB; nil before the first measurement.
	DiskMB *int `json:"diskMb,omitempty"`
	// DiskAt is the time of that measurement.
	DiskAt *time.Time `json:"diskAt,omitempty"`
	// Hardware is the size of a node's machine; nil for instances, and if the agent reports none.
	Hardware *Hardware `json:"hardware,omitempty"`
}

// Refusal is the reason why a node does not accept an instance.
type Refusal struct {
	NodeID NodeID `json:"node"`
	Reason string `json:"reason"`
	// Need and Have are the required and the free amount of the missing resource, in MiB of memory or percent of one
	// core. They are nil for other reasons.
	Need *int `json:"need,omitempty"`
	Have *int `json:"have,omitempty"`
	// ReasonCode and ReasonSubject are the code of Reason and its argument.
	ReasonCode    ReasonCode `json:"reasonCode,omitempty"`
	ReasonSubject string     `json:"reasonSubject,omitempty"`
}

// NodeEdge is a node with its cursor.
type NodeEdge struct {
	Cursor string
	Node   *Node
}

// NodeConnection is a page of nodes. Count returns the number of all matching nodes.
type NodeConnection struct {
	Edges    []*NodeEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of all matching nodes.
func (c *NodeConnection) TotalCount() int { return c.Count() }

// Move says what a drain would do with an instance.
type Move struct {
	Instance InstanceID `json:"instance"`
	Name     string     `json:"name"`
	App      string     `json:"app"` // see AppPath; empty if the instance is no replica
	Action   MoveAction `json:"action"`
	Node     NodeID     `json:"node"`   // of the replacement; empty if the instance stays
	Reason   string     `json:"reason"` // why it stays
	// ReasonCode is the code of Reason.
	ReasonCode ReasonCode `json:"reasonCode,omitempty"`
}

// MoveAction is the effect of a drain on an instance.
type MoveAction string

// The effects of a drain.
const (
	MoveReplica   MoveAction = "MOVE"       // the replacement serves before the replica ends
	MoveStopFirst MoveAction = "STOP_FIRST" // the replica ends before the replacement starts
	MoveStay      MoveAction = "STAY"       // it runs until it ends, or until the deadline of the drain
)
