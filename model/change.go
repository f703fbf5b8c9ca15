package model

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// ChangeKind is the kind of object that changed.
type ChangeKind string

// The kinds of changes.
const (
	KindNode         ChangeKind = "NODE"
	KindInstance     ChangeKind = "INSTANCE"
	KindCluster      ChangeKind = "CLUSTER"
	KindImage        ChangeKind = "IMAGE"
	KindService      ChangeKind = "SERVICE"
	KindRegistration ChangeKind = "REGISTRATION"
	KindApp          ChangeKind = "APP"
	KindRelease      ChangeKind = "RELEASE"
	KindVolume       ChangeKind = "VOLUME"
	KindVolumeJob    ChangeKind = "VOLUME_JOB"
	KindProject      ChangeKind = "PROJECT"
	KindSecretValue  ChangeKind = "SECRET_VALUE"
	KindAddress      ChangeKind = "ADDRESS"
	// Changes of access keys and join tokens are internal: no query or subscription returns them.
	KindKey   ChangeKind = "KEY"
	KindToken ChangeKind = "TOKEN"
)

// Change is a row of the change log. It has the whole object after the change as JSON, without volatile fields and
// secrets. Every change has a unique revision. Changes of the same commit share a batch tag.
type Change struct {
	Revision         int64      `gorm:"column:revision;primaryKey;autoIncrement:false" json:"revision"`
	Epoch            string     `gorm:"-" json:"-"`
	Batch            string     `gorm:"column:batch" json:"-"`
	At               time.Time  `gorm:"column:at" json:"at"`
	Kind             ChangeKind `gorm:"column:kind" json:"kind"`
	ObjectID         string     `gorm:"column:object_id" json:"objectId"`
	Object           string     `gorm:"column:object" json:"-"`
	Deleted          bool       `gorm:"column:deleted" json:"deleted"`
	PreviousRevision int64      `gorm:"column:previous_revision" json:"previousRevision"`
	PreviousStatus   string     `gorm:"column:previous_status" json:"previousStatus"`
	Previous         *Facets    `gorm:"column:previous;serializer:json" json:"-"`
	Status           string     `gorm:"column:status" json:"status"`
	Reason           string     `gorm:"column:reason" json:"reason"`
	Actor            string     `gorm:"column:actor" json:"actor"`
	ActorKey         KeyID      `gorm:"column:actor_key" json:"actorKey,omitempty"`
	ActorAddr        string     `gorm:"column:actor_addr" json:"actorAddr,omitempty"`

	// The decoded object, in the field for its kind. It is shared and must not be modified.
	Node      *Node      `gorm:"-" json:"-"`
	Instance  *Instance  `gorm:"-" json:"-"`
	Condition *Condition `gorm:"-" json:"-"`
	Image     *Image     `gorm:"-" json:"-"`
	Service   *Service   `gorm:"-" json:"-"`
	Entry     *Entry     `gorm:"-" json:"-"`
	Key       *AccessKey `gorm:"-" json:"-"`
	Token     *JoinToken `gorm:"-" json:"-"`
	App       *App       `gorm:"-" json:"-"`
	Release   *Release   `gorm:"-" json:"-"`

	VolumeRecord *VolumeRecord `gorm:"-" json:"-"`
	VolumeJob    *VolumeJob    `gorm:"-" json:"-"`
	// Stored is the object of any other kind.
	Stored *Object `gorm:"-" json:"-"`
	// PresentSeverity may be set in a change that was generated or copied for a subscriber.
	PresentSeverity Severity `gorm:"-" json:"-"`
}

// Internal reports whether the change is only for servers of the cluster.
func (c *Change) Internal() bool { return c.Kind == KindKey || c.Kind == KindToken }

// Facets are the filterable properties of an object before a change. With them, a subscription detects that an object
// no longer matches its filter. Nil for a new object.
type Facets struct {
	Labels      Map      `json:"labels,omitempty"`
	Role        NodeRole `json:"role,omitempty"`
	Schedulable bool     `json:"schedulable,omitempty"`
	NodeUID     NodeUID  `json:"nodeUid,omitempty"`
	// Type is the type of an instance; nil in changes that earlier versions have stored.
	Type *InstanceType `json:"type,omitempty"`
	// Health is the health of a service.
	Health ServiceHealth `json:"health,omitempty"`
	// Annotations are those of an entry of the discovery feed; nil if the change has left them as they were.
	Annotations *Map `json:"annotations,omitempty"`
	// App is the path of the app that had a host.
	App string `json:"app,omitempty"`
	// Paused reports that a service waited for an instance that was stopped or restarted on request.
	Paused bool `json:"paused,omitempty"`
	// Severity is that of the record alone; empty in changes that earlier versions have stored.
	Severity Severity `json:"severity,omitempty"`
	// HadOtherReason reports that the record of a node, an instance or a service keeps its severity, but not its reason.
	HadOtherReason bool `json:"hadOtherReason,omitempty"`
	// HadEntries reports that a service was in the discovery feed. It is recorded only if the change leaves a WARNING.
	HadEntries bool `json:"hadEntries,omitempty"`
	// FeedNames are the names that a service with a problem asked for; nil if the change has left them as they were.
	FeedNames *[]string `json:"feedNames,omitempty"`
	// Maintenance reports that a service was in maintenance.
	Maintenance bool `json:"maintenance,omitempty"`
	// Name is the name of an instance; empty if the change has left it as it was.
	Name string `json:"name,omitempty"`
	// ExternalNode is the node of an external service, which may be empty; nil if the change has left it as it was.
	ExternalNode *NodeUID `json:"externalNode,omitempty"`
	// ServiceLabels are the labels of a service; nil if the change has left them as they were.
	ServiceLabels *Map `json:"serviceLabels,omitempty"`
	// Owners are those of an entry of the discovery feed; nil if the change has left them as they were.
	Owners []string `json:"owners,omitempty"`
	// Instance describes the instance of a service that is relabeled, removed or deleted, and may outlast it.
	Instance *InstanceFacets `json:"instance,omitempty"`
	// MovedInstance and MovedService are the whole record from before a change that takes an instance or an external
	// service away from its node. A key that is limited to that node gets this record instead of the new one.
	MovedInstance *Instance `json:"movedInstance,omitempty"`
	MovedService  *Service  `json:"movedService,omitempty"`
}

// InstanceFacets are the properties of an instance by which filters and scopes select its services.
type InstanceFacets struct {
	Name    string  `json:"name,omitempty"`
	NodeUID NodeUID `json:"nodeUid,omitempty"` // or the node that it was pinned to
	AppPath string  `json:"appPath,omitempty"`
	Project string  `json:"project,omitempty"`
	// Movable reports that it may have been on other nodes before.
	Movable bool `json:"movable,omitempty"`
}

// TableName returns the name of the database table.
func (Change) TableName() string { return "changes" }

// Cursor returns the cursor with which to continue after this change.
func (c *Change) Cursor() Cursor {
	return Cursor{Epoch: c.Epoch, Position: Position{Revision: c.Revision, Tag: c.Batch}}
}

// Encode sets Object from the decoded object.
func (c *Change) Encode() error {
	if c.Stored != nil {
		c.Object = c.Stored.Body
	}
	object := c.object(false)
	if object == nil {
		return nil
	}
	b, err := json.Marshal(object)
	if err != nil {
		return fmt.Errorf("encode %s %s: %w", c.Kind, c.ObjectID, err)
	}
	c.Object = string(b)
	return nil
}

// Decode sets the decoded object from Object.
func (c *Change) Decode() error {
	object := c.object(true)
	if object == nil {
		if c.Object != "" {
			c.Stored = &Object{ID: c.ObjectID, Kind: c.Kind, Revision: c.Revision, Body: c.Object}
		}
		return nil
	}
	if err := json.Unmarshal([]byte(c.Object), object); err != nil {
		return fmt.Errorf("decode change %d of %s %s: %w", c.Revision, c.Kind, c.ObjectID, err)
	}
	return nil
}

// object returns the decoded object, which is in the field for the kind of the change. With renew, it first sets that
// field to a new, empty object. It returns nil for a kind without a field.
func (c *Change) object(renew bool) any {
	switch c.Kind {
	case KindNode:
		return objectIn(&c.Node, renew)
	case KindInstance:
		return objectIn(&c.Instance, renew)
	case KindCluster:
		return objectIn(&c.Condition, renew)
	case KindImage:
		return objectIn(&c.Image, renew)
	case KindService:
		return objectIn(&c.Service, renew)
	case KindRegistration:
		return objectIn(&c.Entry, renew)
	case KindKey:
		return objectIn(&c.Key, renew)
	case KindToken:
		return objectIn(&c.Token, renew)
	case KindApp:
		return objectIn(&c.App, renew)
	case KindRelease:
		return objectIn(&c.Release, renew)
	case KindVolume:
		return objectIn(&c.VolumeRecord, renew)
	case KindVolumeJob:
		return objectIn(&c.VolumeJob, renew)
	}
	return nil
}

func objectIn[T any](field **T, renew bool) any {
	if renew {
		*field = new(T)
	}
	return *field
}

// EventType is the type of an event in a subscription.
type EventType string

// The types of events; see schema.graphqls.
const (
	EventPresent  EventType = "PRESENT"
	EventSynced   EventType = "SYNCED"
	EventChange   EventType = "CHANGE"
	EventProgress EventType = "PROGRESS"
)

// Event is an event of a subscription. Change is never nil: on SYNCED and PROGRESS it has only a revision.
type Event struct {
	*Change
	Type EventType
	// Left reports that the object was deleted or no longer matches the filter.
	Left bool
	// Resume is the cursor with which to resume after this event; nil on PRESENT.
	Resume *Cursor
	// DerivedSeverity is set if the event is not in the change log, but a consequence of the change at Resume.
	DerivedSeverity Severity
}

// Derived reports whether the event is a consequence of another change. Such an event may repeat.
func (e *Event) Derived() bool { return e.DerivedSeverity != "" }

// ChangeEvent is the interface of that name in the schema. Only Event implements it.
type ChangeEvent interface{ ObjectKind() *ChangeKind }

// Cursor returns Resume. It hides the method of Change, which would return a cursor on PRESENT too.
func (e *Event) Cursor() *Cursor { return e.Resume }

// ChangeEdge is a change with its cursor.
type ChangeEdge struct {
	Cursor Cursor
	Node   *Change
}

// ObjectKind returns the kind of the changed object, or nil on SYNCED and PROGRESS.
func (e *Event) ObjectKind() *ChangeKind {
	if e.Kind == "" {
		return nil
	}
	return &e.Kind
}

// SubjectName returns the name of the object for people, or nil on SYNCED and PROGRESS.
func (e *Event) SubjectName() *string {
	if e.Kind == "" {
		return nil
	}
	return new(strings.TrimPrefix(e.ObjectName(), strings.ToLower(string(e.Kind))+":"))
}

// ChangeConnection is a page of the change log.
type ChangeConnection struct {
	Edges    []*ChangeEdge
	PageInfo *PageInfo
	Oldest   Cursor
}

// Position is a revision with the tag of the batch that wrote it. The tag distinguishes histories with the same
// revisions.
type Position struct {
	Revision int64
	Tag      string // 16 hex digits; empty at revision 0
}

// Cursor is a position in a history (epoch) of the change log. Clients treat it as opaque text.
type Cursor struct {
	Epoch string // 16 hex digits
	Position
}

const (
	cursorVersion = 1
	cursorBytes   = 1 + 8 + 8 + 8
)

// String returns the cursor as 34 characters of URL-safe base64.
func (c Cursor) String() string {
	b := make([]byte, 0, cursorBytes)
	b = append(b, cursorVersion)
	b = appendHex8(b, c.Epoch)
	b = binary.BigEndian.AppendUint64(b, uint64(c.Revision))
	b = appendHex8(b, c.Tag)
	return base64.RawURLEncoding.EncodeToString(b)
}

func appendHex8(b []byte, s string) []byte {
	var raw [8]byte
	if len(s) == 16 {
		_, _ = hex.Decode(raw[:], []byte(s))
	}
	return append(b, raw[:]...)
}

// ParseCursor parses the result of String. It returns INVALID for other text.
func ParseCursor(s string) (Cursor, error) {
	if len(s) != base64.RawURLEncoding.EncodedLen(cursorBytes) {
		return Cursor{}, errCursor("it has %d characters instead of %d",
			len(s), base64.RawURLEncoding.EncodedLen(cursorBytes))
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(s)
	if err != nil {
		return Cursor{}, errCursor("it is not base64")
	}
	if b[0] != cursorVersion {
		return Cursor{}, errCursor("this server does not support its version %d", b[0])
	}
	revision := int64(binary.BigEndian.Uint64(b[9:17]))
	if revision < 0 {
		return Cursor{}, errCursor("its revision is negative")
	}
	c := Cursor{Epoch: hex.EncodeToString(b[1:9]), Position: Position{Revision: revision}}
	switch {
	case revision > 0:
		c.Tag = hex.EncodeToString(b[17:])
	case binary.BigEndian.Uint64(b[17:]) != 0:
		return Cursor{}, errCursor("it names a batch, and no revision")
	}
	return c, nil
}

func errCursor(format string, args ...any) *Error {
	return &Error{
		Code: Invalid, Field: "cursor",
		Message: "cursor: " + fmt.Sprintf(format, args...) + "; use a cursor from a response of this server unchanged",
	}
}

// Request records the use of an idempotency key (requestId) by a principal. It is retained for 24 h.
type Request struct {
	Principal string    `gorm:"column:principal;primaryKey"`
	RequestID string    `gorm:"column:request_id;primaryKey"`
	Hash      string    `gorm:"column:hash"` // hash of the input
	ObjectID  string    `gorm:"column:object_id"`
	At        time.Time `gorm:"column:at"`
}

// TableName returns the name of the database table.
func (Request) TableName() string { return "requests" }

// Batch is the content of a database transaction: the final state of each object, and a row for each change. From and
// To are the revisions before and after it.
type Batch struct {
	Epoch            string
	Term             int64
	From, To         int64
	Tag              string
	Nodes            []*Node
	Instances        []*Instance
	DeletedInstances []InstanceID
	DeletedNodes     []NodeUID
	Conditions       []*Condition
	Images           []*Image
	DeletedImages    []string // by name
	Services         []*Service
	DeletedServices  []ServiceID
	Entries          []*Entry
	DeletedEntries   []string // by key
	Keys             []*AccessKey
	DeletedKeys      []KeyID
	Tokens           []*JoinToken
	DeletedTokens    []TokenID
	Apps             []*App
	DeletedApps      []AppID
	Releases         []*Release
	DeletedReleases  []string // by id
	Audit            []*AuditEntry
	Requests         []*Request
	// Sequences has the new values of changed sequences.
	Sequences map[string]int64
	Changes   []*Change

	VolumeRecords        []*VolumeRecord
	DeletedVolumeRecords []string // by name
	VolumeJobs           []*VolumeJob
	DeletedVolumeJobs    []string
	Objects              []*Object
	DeletedObjects       []string
}

// State is the content of a store without the change log, which is loaded into memory at the start. Nodes include
// pruned and removed ones.
type State struct {
	ClusterUID string // 32 hex digits, issued when the database was created
	Epoch      string
	Term       int64
	Head       Position // latest revision
	Floor      Position // oldest position from which clients can resume
	Nodes      []*Node
	Instances  []*Instance
	Conditions []*Condition
	Images     []*Image
	Services   []*Service
	Entries    []*Entry
	Keys       []*AccessKey
	Tokens     []*JoinToken
	Apps       []*App
	Releases   []*Release
	Requests   []*Request
	Sequences  map[string]int64
	// Starts lists the latest starts of servers with this database, oldest first.
	Starts []*ServerStart
	// FormerEpochs lists the epochs that ended with a restore from a backup, oldest first.
	FormerEpochs []*FormerEpoch

	VolumeRecords []*VolumeRecord
	VolumeJobs    []*VolumeJob
	Objects       []*Object
}

// SequenceGap is added to each sequence by a new epoch, so that ids of the lost history are not issued again.
const SequenceGap = 10_000

// FormerEpoch is a history of the change log that ended when its database was restored from a backup. Changes after
// Revision are lost.
type FormerEpoch struct {
	Epoch     string           `gorm:"column:epoch;primaryKey"`
	Revision  int64            `gorm:"column:revision"`                  // last one that the current history has too
	Sequences map[string]int64 `gorm:"column:sequences;serializer:json"` // values at Revision
	Reason    string           `gorm:"column:reason"`                    // how the restore was detected
	EndedAt   time.Time        `gorm:"column:ended_at"`
}

// ServerStart is a position in the change log at which a server started or began a new epoch. That server wrote all
// revisions up to the next ServerStart.
type ServerStart struct {
	ID        int64            `gorm:"column:id;primaryKey"`
	Tag       string           `gorm:"column:tag"` // random
	Epoch     string           `gorm:"column:epoch"`
	Revision  int64            `gorm:"column:revision"`
	Sequences map[string]int64 `gorm:"column:sequences;serializer:json"` // highest issued ids
	At        int64            `gorm:"column:at"`                        // microseconds since 1970
}

// TableName returns the name of the database table.
func (ServerStart) TableName() string { return "server_starts" }

// TableName returns the name of the database table.
func (FormerEpoch) TableName() string { return "former_epochs" }

// Sequences returns the names of all id sequences.
func Sequences() []string {
	return []string{
		InstanceSequence, ServiceSequence, KeySequence, TokenSequence, AppSequence, VolumeJobSequence,
		MaintenanceSequence,
	}
}

// Retention determines how much of the change log is retained. All limits apply.
type Retention struct {
	Keep      int           // number of changes; 0: 100,000; negative: no limit
	MaxAge    time.Duration // 0: 72 h; negative: no limit
	MaxBytes  int64         // of the objects in the changes; 0: 1 GiB
	Now       time.Time     // reference time of MaxAge; zero: now
	BatchRows int           // changes examined in one transaction; 0: 500
	// Raise, if set, is called with the new oldest position before older changes are deleted.
	Raise func(Position)
}
