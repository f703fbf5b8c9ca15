package model

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

// KeyID is the id of an access key, such as k-1. It is never reused.
type KeyID string

// TokenID is the id of a join token, such as t-1. It is never reused.
type TokenID string

// The names of the sequences of key and token ids.
const (
	KeySequence   = "key"
	TokenSequence = "token"
)

// The limits of keys and tokens.
const (
	MaxScopePatterns = 32
	MaxTokenUses     = 1000
	MaxTokenTTL      = 30 * 24 * time.Hour
	DefaultTokenTTL  = time.Hour
	MaxKeyOverlap    = 30 * 24 * time.Hour
)

// KeyIDOf returns the id of the n-th key.
func KeyIDOf(n int64) KeyID { return KeyID("k-" + strconv.FormatInt(n, 10)) }

// TokenIDOf returns the id of the n-th join token.
func TokenIDOf(n int64) TokenID { return TokenID("t-" + strconv.FormatInt(n, 10)) }

// KeyScope is the part of the cluster that a key is limited to. An empty list is no limit. In a pattern, * matches any
// characters.
type KeyScope struct {
	// Nodes are patterns for the ids of the nodes that the key can access, with their instances.
	Nodes []string `json:"nodes,omitempty"`
	// Clusters and Services are patterns for the names that a REGISTRAR can register.
	Clusters []string `json:"clusters,omitempty"`
	Services []string `json:"services,omitempty"`
	// Project is the project of a DEPLOYER, and Grants what it may use beyond that, such as host=shop.example.
	// The grants of a NODE key say what its services may publish; without any, nothing.
	Project string   `json:"project,omitempty"`
	Grants  []string `json:"grants,omitempty"`
}

// HasNode reports whether the scope includes a node.
func (s KeyScope) HasNode(id NodeID) bool { return matchesAny(s.Nodes, string(id)) }

// HasService reports whether the scope includes a service name.
func (s KeyScope) HasService(name string) bool { return matchesAny(s.Services, name) }

// HasCluster reports whether the scope includes a cluster name.
func (s KeyScope) HasCluster(name string) bool { return matchesAny(s.Clusters, name) }

// Unlimited reports whether the scope is the whole cluster.
func (s KeyScope) Unlimited() bool {
	return len(s.Nodes)+len(s.Clusters)+len(s.Services) == 0 && s.Project == ""
}

func matchesAny(patterns []string, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool {
		ok, _ := path.Match(p, name) // the pattern was validated
		return ok
	})
}

// Validate refuses invalid patterns.
func (s KeyScope) Validate() error {
	for _, list := range []struct {
		field    string
		patterns []string
	}{{"scope.nodes", s.Nodes}, {"scope.clusters", s.Clusters}, {"scope.services", s.Services}} {
		if list.patterns != nil && len(list.patterns) == 0 {
			return InvalidField(list.field,
				"an empty list would be no limit; add patterns, or omit it to allow everything")
		}
		if len(list.patterns) > MaxScopePatterns {
			return InvalidField(list.field, "there are %d patterns, at most %d are allowed",
				len(list.patterns), MaxScopePatterns)
		}
		for _, p := range list.patterns {
			if err := CheckText(list.field, p, MaxNameBytes); err != nil {
				return err
			}
			if p == "" || strings.ContainsAny(p, `?[]\/`) {
				return InvalidField(list.field,
					"%q is not a valid pattern; use a name with * for any characters, such as web-*", p)
			}
		}
	}
	return nil
}

// AccessKey is a credential of a person, a program or an agent. Only a hash of its secret is stored.
type AccessKey struct {
	ID    KeyID    `gorm:"column:id;primaryKey" json:"id"`
	Name  string   `gorm:"column:name" json:"name"`
	Role  Role     `gorm:"column:role" json:"role"`
	Scope KeyScope `gorm:"column:scope;serializer:json" json:"scope"`
	// NodeUID is the node that received the key when it joined; empty for other keys.
	NodeUID NodeUID `gorm:"column:node_uid" json:"nodeUid,omitempty"`
	// NodeRole is the role of that node according to its join token; empty to leave it to the agent.
	NodeRole NodeRole `gorm:"column:node_role" json:"nodeRole,omitempty"`
	// Parent is set for a browser session: the key that it was signed in with and ends with, or "local" if the server
	// requires no key.
	Parent KeyID `gorm:"column:parent" json:"parent,omitempty"`
	// Hash is the SHA-256 hash of the secret, as hex. It is not in the change log and never sent.
	Hash string `gorm:"column:hash" json:"-"`
	// Secret is the number of secrets that the key has had. Hash belongs to the latest one.
	Secret int64 `gorm:"column:secret" json:"secret"`
	// FormerHash is the hash of the previous secret, which is valid until FormerUntil.
	FormerHash  string     `gorm:"column:former_hash" json:"-"`
	FormerUntil *time.Time `gorm:"column:former_until" json:"formerUntil,omitempty"`
	// EarlierSecrets has the secrets before the previous one that are still valid, oldest first. None outlasts FormerUntil.
	EarlierSecrets []OldSecret `gorm:"column:earlier_secrets;serializer:json" json:"-"`
	CreatedAt      time.Time   `gorm:"column:created_at" json:"createdAt"`
	CreatedBy      string      `gorm:"column:created_by" json:"createdBy"`
	ExpiresAt      *time.Time  `gorm:"column:expires_at" json:"expiresAt,omitempty"`
	RevokedAt      *time.Time  `gorm:"column:revoked_at" json:"revokedAt,omitempty"`
	// LastUsedAt is accurate to the hour and to the last flush. The registry has the current value.
	LastUsedAt *time.Time `gorm:"column:last_used_at" json:"-"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
}

// TableName returns the name of the database table.
func (AccessKey) TableName() string { return "access_keys" }

// Clone returns a copy that may be modified.
func (k *AccessKey) Clone() *AccessKey { c := *k; return &c }

// KeyStatus is the status of an access key.
type KeyStatus string

// The statuses of keys.
const (
	KeyActive  KeyStatus = "ACTIVE"
	KeyExpired KeyStatus = "EXPIRED"
	KeyRevoked KeyStatus = "REVOKED"
)

// StatusAt returns the status of the key at a time.
func (k *AccessKey) StatusAt(now time.Time) KeyStatus {
	switch {
	case k.RevokedAt != nil:
		return KeyRevoked
	case k.ExpiresAt != nil && !now.Before(*k.ExpiresAt):
		return KeyExpired
	}
	return KeyActive
}

// CreateAccessKeyInput has the settings of a new access key.
type CreateAccessKeyInput struct {
	Name      string     `json:"name"`
	Role      Role       `json:"role"`
	Scope     *KeyScope  `json:"scope,omitempty"`
	ExpiresAt *time.Time `json:"expiresAt,omitempty"`
	RequestID string     `json:"requestId,omitempty"`
}

// Validate refuses invalid settings. now is the time of creation.
func (in *CreateAccessKeyInput) Validate(now time.Time) error {
	scope := valueOr(in.Scope, KeyScope{})
	switch {
	case !in.Role.Valid():
		return InvalidField("role",
			"%q is not a role of access keys; use ADMIN, OPERATOR, VIEWER, DEPLOYER, NODE or REGISTRAR", in.Role)
	case in.ExpiresAt != nil && !in.ExpiresAt.After(now):
		return InvalidField("expiresAt", "%s is in the past; use a later time", in.ExpiresAt.UTC().Format(time.RFC3339))
	case in.ExpiresAt != nil && in.ExpiresAt.UTC().Year() > 9999:
		return InvalidField("expiresAt", "it is too far in the future; omit it for a key that never expires")
	case in.Role == NodeAgent && len(scope.Nodes) == 0:
		return InvalidField("scope.nodes", "a NODE key must be limited to nodes; list them, or let machines join with a token, which gives each its own key")
	case in.Role == Admin && !scope.Unlimited():
		return InvalidField("scope", "an ADMIN key cannot be limited; use OPERATOR for a part of the cluster")
	case in.Role != Registrar && len(scope.Clusters)+len(scope.Services) > 0:
		return InvalidField("scope", "only REGISTRAR keys can be limited by clusters and services; omit them")
	case in.Role == Registrar && len(scope.Nodes) > 0:
		return InvalidField("scope.nodes", "a REGISTRAR key cannot be limited by nodes; use clusters and services")
	}
	return first(
		CheckText("name", in.Name, MaxNameBytes),
		CheckName("name", in.Name),
		scope.Validate(),
		scope.validateProject(in.Role),
		checkScopeLimits(in.Scope),
		CheckText("requestId", in.RequestID, MaxRequestIDBytes),
	)
}

// checkScopeLimits refuses a scope that is given, but limits nothing. A program has then failed to compute its patterns.
func checkScopeLimits(scope *KeyScope) error {
	if scope != nil && scope.Unlimited() {
		return InvalidField("scope", "it is empty; give it a limit, or leave it out for the whole cluster")
	}
	return nil
}

// AccessKeyEdge is an access key with its cursor.
type AccessKeyEdge struct {
	Cursor string
	Node   *AccessKey
}

// AccessKeyConnection is a page of access keys. Count returns the number of all keys.
type AccessKeyConnection struct {
	Edges    []*AccessKeyEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of all keys.
func (c *AccessKeyConnection) TotalCount() int { return c.Count() }

// JoinToken lets machines join the cluster. A machine exchanges it for a node's access key and, if the server has TLS,
// a certificate.
type JoinToken struct {
	ID   TokenID `gorm:"column:id;primaryKey" json:"id"`
	Hash string  `gorm:"column:hash" json:"-"` // SHA-256 of the secret, as hex
	// Role is the role of nodes that join with the token; empty to leave it to their agents.
	Role NodeRole `gorm:"column:role" json:"role,omitempty"`
	// Labels are the initial label edits of nodes that join with the token.
	Labels Map `gorm:"column:labels;serializer:json" json:"labels,omitempty"`
	// Grants are given to the keys of nodes that join with the token.
	Grants []string `gorm:"column:grants;serializer:json" json:"grants,omitempty"`
	// Server is set if servers join with the token, and not nodes.
	Server bool `gorm:"column:server" json:"server,omitempty"`
	// Uses is the number of machines that may join, and Used lists those that have joined.
	Uses      int        `gorm:"column:uses" json:"uses"`
	Used      []TokenUse `gorm:"column:used;serializer:json" json:"used"`
	CreatedAt time.Time  `gorm:"column:created_at" json:"createdAt"`
	CreatedBy string     `gorm:"column:created_by" json:"createdBy"`
	ExpiresAt time.Time  `gorm:"column:expires_at" json:"expiresAt"`
	Revision  int64      `gorm:"column:revision" json:"revision"`
}

// TableName returns the name of the database table.
func (JoinToken) TableName() string { return "join_tokens" }

// Clone returns a copy that may be modified.
func (t *JoinToken) Clone() *JoinToken {
	c := *t
	c.Used = append([]TokenUse(nil), t.Used...)
	return &c
}

// TokenUse is a machine that joined with a token.
type TokenUse struct {
	NodeID NodeID `json:"nodeId"`
	Key    KeyID  `json:"key"`
	// Machine is a hash of the machine's public key. It identifies a machine that repeats its request because the
	// response was lost.
	Machine string    `json:"machine"`
	At      time.Time `json:"at"`
	Addr    string    `json:"addr"`
}

// Left returns how many more machines may join.
func (t *JoinToken) Left() int { return max(t.Uses-len(t.Used), 0) }

// CreateJoinTokenInput has the settings of a new join token.
type CreateJoinTokenInput struct {
	TTL    *time.Duration `json:"ttl,omitempty"`  // nil: DefaultTokenTTL
	Uses   *int           `json:"uses,omitempty"` // nil: 1
	Role   NodeRole       `json:"role,omitempty"`
	Labels Map            `json:"labels,omitempty"`
	Server bool           `json:"server,omitempty"` // for servers, and not for nodes
	// RequestID makes a request to the API safe to repeat for 24 hours.
	RequestID string `json:"requestId,omitempty"`
	// Grants are given to the keys of the nodes, such as feed=prod/cache.
	Grants []string `json:"grants,omitempty"`
}

// Validate refuses invalid settings.
func (in *CreateJoinTokenInput) Validate() error {
	switch {
	case in.TTL != nil && (*in.TTL <= 0 || *in.TTL > MaxTokenTTL):
		return InvalidField("ttl", "%s is not between 1s and %s; use a duration such as 1h", *in.TTL, MaxTokenTTL)
	case in.Uses != nil && (*in.Uses < 1 || *in.Uses > MaxTokenUses):
		return InvalidField("uses", "%d is not between 1 and %d", *in.Uses, MaxTokenUses)
	case in.Server && (in.Role != "" || len(in.Labels) > 0):
		return InvalidField("server", "servers have neither a role nor labels; leave them out")
	case in.Server && len(in.Grants) > 0:
		return InvalidField("grants", "they are for nodes; leave them out for a server")
	case in.Role != "" && !slices.Contains(NodeRoles(), in.Role):
		return InvalidField("role",
			"%q is not a role of nodes; use COMPUTE, SERVICE or STORAGE, or omit it to leave it to the agent", in.Role)
	}
	return first(CheckMap("labels", in.Labels), checkGrants("grants", in.Grants))
}

// JoinNodeInput is the request of a machine that joins. It is authenticated by the join token.
type JoinNodeInput struct {
	// NodeID is the name for the node.
	NodeID NodeID `json:"nodeId"`
	// CSR is a certificate request in PEM format, signed with the machine's private key.
	CSR string `json:"csr"`
}

// MaxCSRBytes is the maximum size of a certificate request.
const MaxCSRBytes = 4 << 10

// Validate refuses invalid input.
func (in *JoinNodeInput) Validate() error {
	if len(in.CSR) > MaxCSRBytes {
		return InvalidField("csr", "it has %d bytes, at most %d are allowed", len(in.CSR), MaxCSRBytes)
	}
	return CheckName("nodeId", string(in.NodeID))
}

// Joined has the credentials of a new node.
type Joined struct {
	NodeUID NodeUID
	// Key is the full access key of the node, shown only once.
	Key string
	// Certificate is the certificate of the node in PEM format; empty if the server has no TLS.
	Certificate string
	// CA has the certificate authorities with which to verify the server, in PEM format; empty if it has no TLS.
	CA       string
	Revision int64
}

// Certificates is the response to a certificate renewal.
type Certificates struct {
	Certificate string
	CA          string
}

// secretText matches access keys, join tokens and sign-in codes, even if the end is missing.
var secretText = lazy.Regexp(`muster(?:-join)?_[a-z0-9-]{1,32}_[0-9A-Za-z_]{16,}`)

// Redacted replaces access keys and tokens in s with "[secret]". People sometimes paste them instead of an id.
func Redacted(s string) string { return secretText().ReplaceAllString(s, "[secret]") }

// checkNoSecret refuses an access key or token in place of an id or name. The error does not repeat it.
func checkNoSecret(field, s string) error {
	if secretText().MatchString(s) {
		return InvalidField(field, "this is a full access key or token, which is a secret; use its id, the part between the first two underscores, and rotate it if others may have seen it")
	}
	return nil
}
