package model

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/text/keyname"
)

// Role is the role of an access key, which determines what it allows.
type Role string

// The roles. Each of VIEWER, OPERATOR and ADMIN includes the previous one. The others are separate.
const (
	Viewer      Role = "VIEWER"
	Operator    Role = "OPERATOR"
	Admin       Role = "ADMIN"
	NodeAgent   Role = "NODE"
	Registrar   Role = "REGISTRAR"
	Deployer    Role = "DEPLOYER" // for one project; no access level admits it, but single operations do
	JoiningNode Role = "JOINING"  // a caller with a join token; no access key has this role
)

// Valid reports whether an access key can have the role.
func (r Role) Valid() bool {
	return slices.Contains([]Role{Viewer, Operator, Admin, NodeAgent, Registrar, Deployer}, r)
}

// Access is the access level of a field or HTTP route.
type Access string

// The access levels.
const (
	ForAnyKey    Access = "ANY_KEY"
	ForViewer    Access = "VIEWER"
	ForOperator  Access = "OPERATOR"
	ForAdmin     Access = "ADMIN"
	ForNode      Access = "NODE"
	ForRegistrar Access = "REGISTRAR"
	ForLookup    Access = "REGISTRAR_OR_VIEWER"
	ForJoining   Access = "JOIN_TOKEN"

	ForNodeOrOperator  Access = "NODE_OR_OPERATOR"
	ForNodeOrRegistrar Access = "NODE_OR_REGISTRAR"
)

// Admits reports whether a role is sufficient.
func (a Access) Admits(r Role) bool {
	switch a {
	case ForAnyKey:
		return r.Valid()
	case ForViewer:
		return r == Viewer || r == Operator || r == Admin
	case ForOperator:
		return r == Operator || r == Admin
	case ForAdmin:
		return r == Admin
	case ForNode:
		return r == NodeAgent || r == Admin
	case ForRegistrar:
		return r == Registrar || r == Operator || r == Admin
	case ForLookup:
		return r == Registrar || ForViewer.Admits(r)
	case ForNodeOrOperator:
		return r == NodeAgent || ForOperator.Admits(r)
	case ForNodeOrRegistrar:
		return r == NodeAgent || ForRegistrar.Admits(r)
	case ForJoining:
		return r == JoiningNode
	}
	return false
}

// Principal is an authenticated caller. It is the actor of changes, and determines which objects are visible.
type Principal struct {
	Key     KeyID  // empty if the server requires no key
	Name    string // name of the key
	Role    Role
	Scope   KeyScope
	NodeUID NodeUID   // for NODE: the node that received the key when it joined; empty: any node in the scope
	Secret  int64     // number of the presented secret, starting at 1
	Expires time.Time // zero: never
	Addr    string    // IP address of the caller; empty: unknown
	// Token is the join token of a JOINING caller.
	Token TokenID
	// Action is the field or route that is being called, and Target the object as the caller named it, for the audit
	// log.
	Action, Target string
	// HasCopy reports whether a project, in lower case, is now a copy of that of Scope. It may be nil.
	HasCopy func(project string) bool `json:"-"`
}

// Local returns the principal of all callers if the server requires no key.
func Local() Principal { return Principal{Name: "local", Role: Admin} }

// Actor identifies a caller in the change log and the audit log.
type Actor struct {
	Name string
	Key  KeyID
	Addr string
}

// Actor returns the identification of p for the change log.
func (p Principal) Actor() Actor { return Actor{Name: p.Name, Key: p.Key, Addr: p.Addr} }

// Identity returns a unique text: the id of the key, or the name if there is no key.
func (p Principal) Identity() string {
	if p.Key != "" {
		return string(p.Key)
	}
	return p.Name
}

// Allows reports whether p has the access level.
func (p Principal) Allows(a Access) bool { return a.Admits(p.Role) }

// Check returns an error if p does not have the access level: UNAUTHENTICATED if the caller is unknown, else FORBIDDEN.
func (p Principal) Check(a Access) error {
	switch {
	case p.Allows(a):
		return nil
	case p.Role == "":
		return Errorf(Unauthenticated,
			"the request has no access key: send one in the header Authorization: Bearer KEY")
	case p.Role == JoiningNode:
		return Errorf(Forbidden, "a join token can only be used to join: use an access key")
	case a == ForJoining:
		return Errorf(Forbidden,
			"%s is an access key, but machines join with a token: make one with muster token create", p.Name)
	}
	return Errorf(Forbidden, "%s has the role %s; this needs %s", keyname.Of(p.Name), p.Role, a)
}

type principalKey struct{}

// WithPrincipal returns a context with the caller.
func WithPrincipal(ctx context.Context, p Principal) context.Context {
	return context.WithValue(ctx, principalKey{}, p)
}

// PrincipalOf returns the caller, or a principal without any rights if the context has none.
func PrincipalOf(ctx context.Context) Principal {
	p, _ := ctx.Value(principalKey{}).(Principal)
	return p
}

// AuditDone is the outcome of a successful action. The outcome of a refused one is the error code.
const AuditDone = "DONE"

// AuditEntry records an attempt to change something. Heartbeats and reports of nodes are not recorded.
type AuditEntry struct {
	ID      int64     `gorm:"column:id;primaryKey;autoIncrement:true"`
	At      time.Time `gorm:"column:at"`
	Key     KeyID     `gorm:"column:key"` // empty: no known key
	Name    string    `gorm:"column:name"`
	Addr    string    `gorm:"column:addr"`
	Action  string    `gorm:"column:action"` // name of the mutation, or the route
	Target  string    `gorm:"column:target"` // ids and names of the affected objects, without secrets
	Outcome string    `gorm:"column:outcome"`
	Reason  string    `gorm:"column:reason"` // error message
	// Count is the number of attempts that the entry stands for. Many similar refusals are combined.
	Count int `gorm:"column:count"`
}

// TableName returns the name of the database table.
func (AuditEntry) TableName() string { return "audit" }

// AuditFilter selects entries that match every given field. A nil filter selects all.
type AuditFilter struct {
	Key     *string    `json:"key,omitempty"`
	Action  *string    `json:"action,omitempty"`
	Target  *string    `json:"target,omitempty"`
	Refused *bool      `json:"refused,omitempty"`
	Since   *time.Time `json:"since,omitempty"`
}

// AuditEdge is an audit entry with its cursor.
type AuditEdge struct {
	Cursor string
	Node   *AuditEntry
}

// AuditConnection is a page of the audit log, newest first.
type AuditConnection struct {
	Edges    []*AuditEdge
	PageInfo *PageInfo
}

// ReadsArguments reports whether the principal may read the arguments of commands, checks and hooks, which often contain
// passwords. The other roles can run commands in the workloads that they see, and so read those passwords anyway.
func (p Principal) ReadsArguments() bool { return p.Role != Viewer }
