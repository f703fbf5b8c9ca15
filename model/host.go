package model

import "time"

// The kinds of objects that belong to hosts.
const (
	KindHost        ChangeKind = "HOST"
	KindCertificate ChangeKind = "CERTIFICATE"
	KindIssuer      ChangeKind = "ISSUER"
)

// The conditions of the cluster that concern hosts. They are not stored.
const (
	// CertificateFailing: a host has no valid certificate, or its certificate is not being renewed.
	CertificateFailing ConditionName = "CERTIFICATE_FAILING"
	// NoIngress: there are hosts, but no node answers for them.
	NoIngress ConditionName = "NO_INGRESS"
)

// HostInput adds a host to an app, or changes it. A nil field keeps its value, unless DeployAppInput.Replace is set.
type HostInput struct {
	Host       string        `json:"host"`          // NAME[/PATH]
	Port       *int          `json:"port,omitzero"` // 0: the port of the app
	Protocol   *HostProtocol `json:"protocol,omitzero"`
	StripPath  *bool         `json:"stripPath,omitzero"`
	RedirectTo *string       `json:"redirectTo,omitzero"`
	AllowHTTP  *bool         `json:"allowHttp,omitzero"`
	Logins     []string      `json:"logins,omitzero"` // USER:PASSWORD, or USER:HASH with a bcrypt hash
	AllowFrom  []string      `json:"allowFrom,omitzero"`
	// Pinned makes the host and its settings outlast DeployAppInput.Replace.
	Pinned *bool `json:"pinned,omitzero"`
	// TakeFrom is set by the server: the app that gives up the host in the same commit.
	TakeFrom AppID `json:"-"`
}

// HostProtocol is the protocol between the ingress and replicas.
type HostProtocol string

// The protocols of a host.
const (
	HostHTTP  HostProtocol = "HTTP"
	HostH2C   HostProtocol = "H2C"
	HostHTTPS HostProtocol = "HTTPS"
)

// Host is a name and a path under which the ingress serves an app, or console and API.
type Host struct {
	Name       string       `json:"name"` // in ASCII and lower case
	Path       string       `json:"path"` // empty: all paths
	AppID      AppID        `json:"appId"`
	AppName    string       `json:"appName"` // see AppPath; empty for the console
	Port       int          `json:"port"`
	Protocol   HostProtocol `json:"protocol"`
	StripPath  bool         `json:"stripPath"`
	RedirectTo string       `json:"redirectTo"`
	AllowHTTP  bool         `json:"allowHttp"`
	Users      []string     `json:"users"`
	AllowFrom  []string     `json:"allowFrom"`
	Pinned     bool         `json:"pinned"`

	// The other fields are not stored. They are computed for each query.
	URL          string           `json:"url,omitempty"`
	Status       HostStatus       `json:"status,omitempty"`
	StatusReason string           `json:"statusReason,omitempty"`
	Certificate  *HostCertificate `json:"certificate,omitempty"`
}

// HostStatus says whether the ingress serves a host. It does not depend on the health of the app.
type HostStatus string

// The statuses of a host.
const (
	HostPending HostStatus = "PENDING"
	HostReady   HostStatus = "READY"
	HostFailing HostStatus = "FAILING"
)

// HostEdge is a host with its cursor.
type HostEdge struct {
	Cursor string
	Node   *Host
}

// HostConnection is a page of hosts.
type HostConnection struct {
	Edges      []*HostEdge
	PageInfo   *PageInfo
	TotalCount int
}

// HostCertificate describes a certificate of the ingress, or the attempts to get it.
type HostCertificate struct {
	Name     string            `json:"name"`
	Names    []string          `json:"names"`
	Source   CertificateSource `json:"source"`
	Issuer   string            `json:"issuer"`
	Serial   string            `json:"serial"`
	NotAfter *time.Time        `json:"notAfter"` // nil: none was issued yet
	RenewAt  *time.Time        `json:"renewAt"`
	Problem  string            `json:"problem"` // of the last attempt
	RetryAt  *time.Time        `json:"retryAt"`
}

// CertificateSource is the origin of a HostCertificate.
type CertificateSource string

// The sources of certificates.
const (
	CertificateACME     CertificateSource = "ACME"
	CertificateInternal CertificateSource = "INTERNAL"
	CertificateOwn      CertificateSource = "OWN"
)

// HostCertificateEdge is a certificate with its cursor.
type HostCertificateEdge struct {
	Cursor string
	Node   *HostCertificate
}

// HostCertificateConnection is a page of certificates.
type HostCertificateConnection struct {
	Edges      []*HostCertificateEdge
	PageInfo   *PageInfo
	TotalCount int
}
