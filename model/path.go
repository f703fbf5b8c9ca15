package model

// FeaturePaths is advertised by agents that probe their paths to other nodes and open tunnels.
const FeaturePaths = "paths"

// The codes of conditions about paths.
const (
	// PathMissing: the instances of the node cannot reach those of another node.
	PathMissing = "PATH_MISSING"
	// PathNotEncrypted: the cluster encrypts all network paths, but the path to one node cannot be encrypted.
	PathNotEncrypted = "PATH_NOT_ENCRYPTED"
)

// PathKind says how packets travel between the instances of two nodes.
type PathKind string

// The kinds of paths; see schema.graphqls.
const (
	PathDirect    PathKind = "DIRECT"
	PathWireGuard PathKind = "WIREGUARD"
	PathRelay     PathKind = "RELAY"
	PathOperator  PathKind = "OPERATOR"
	PathNone      PathKind = "NONE"
	PathUnknown   PathKind = "UNKNOWN"
)

// NodePath is the path from the instances of a node to those of another. It is not stored.
type NodePath struct {
	To   NodeID   `json:"to"`
	Kind PathKind `json:"kind"`
	Via  NodeID   `json:"via"` // the relay; empty for other kinds
	MTU  int      `json:"mtu"` // in bytes; 0: that of the node's interface
	Text string   `json:"text"`
}

// ReportPathsInput has the results of a node's probes.
type ReportPathsInput struct {
	UID         NodeUID `json:"uid"`
	Incarnation int64   `json:"incarnation"`
	Data        []byte  `json:"data"`
}
