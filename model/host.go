package model

import (
	"cmp"
	"time"
)

// The kinds of objects that belong to hosts.
const (
	KindHost        ChangeKind = "HOST"
	KindCertificate ChangeKind = "CERTIFICATE"
	KindIssuer      ChangeKind = "ISSUER"
)

// The conditions of the cluster that concern hosts. They are not stored.
const (
	// CertificateFailing: a domain cannot get or renew its certificate, or your own certificate expires within 14 days.
	CertificateFailing ConditionName = "CERTIFICATE_FAILING"
	// NoIngress: there are domains, but no node serves them.
	NoIngress ConditionName = "NO_INGRESS"
)

// FeatureHostRules is advertised by agents whose ingress has response headers, redirects by pattern, rate limits and
// forward authentication.
const FeatureHostRules = "host-rules"

// FeatureHostDelivery is advertised by agents that apply Sticky, NoCompression and RequestGrace of a Host.
const FeatureHostDelivery = "host-delivery"

// MaxRequestGrace is the maximum of Host.RequestGrace.
const MaxRequestGrace = time.Hour

// The codes of the warnings about the labels of another proxy.
const (
	// WarnHostWithheld: a domain is not served, because its Traefik labels have a protection that muster cannot
	// translate.
	WarnHostWithheld = "HOST_WITHHELD"
	// WarnProtectionWaived: a domain is served without an untranslated protection from now on.
	WarnProtectionWaived = "PROTECTION_WAIVED"
	// WarnProxyUnknown: Traefik labels add a domain, but muster can't see the protections in Traefik's own settings.
	WarnProxyUnknown = "PROXY_UNKNOWN"
)

// HostInput adds a host to an app or an instance, or changes it. A nil field keeps its value, unless
// DeployAppInput.Replace is set.
type HostInput struct {
	Host       string        `json:"host"`          // NAME[/PATH]
	Port       *int          `json:"port,omitzero"` // 0: the port of the app
	Protocol   *HostProtocol `json:"protocol,omitzero"`
	StripPath  *bool         `json:"stripPath,omitzero"`
	RedirectTo *string       `json:"redirectTo,omitzero"`
	AllowHTTP  *bool         `json:"allowHttp,omitzero"`
	Logins     []string      `json:"logins,omitzero"` // USER:PASSWORD, USER:HASH with a bcrypt hash, or USER to keep one
	AllowFrom  []string      `json:"allowFrom,omitzero"`
	// Public declares that everybody may reach the host. It ends the restrictions that the host would keep, and has no
	// effect beside a restriction of the same input.
	Public *bool `json:"public,omitzero"`

	Headers     []string `json:"headers,omitzero"`     // of responses, as NAME: VALUE
	Redirects   []string `json:"redirects,omitzero"`   // PATTERN TARGET [permanent]
	RateLimit   *string  `json:"rateLimit,omitzero"`   // REQUESTS/PERIOD for each client
	RateBurst   *int     `json:"rateBurst,omitzero"`   // 0: the requests of one period
	ForwardAuth *string  `json:"forwardAuth,omitzero"` // the URL of an app that admits requests
	AuthHeaders []string `json:"authHeaders,omitzero"` // copied from its answer to the request

	Sticky        *bool `json:"sticky,omitzero"` // a cookie keeps each client with one replica
	NoCompression *bool `json:"noCompression,omitzero"`
	// RequestGrace is the time for which a drained replica continues for open requests; 0: the default.
	RequestGrace *time.Duration `json:"requestGrace,omitzero"`

	// Untranslated withholds the host, unless Waive has all of its names.
	Untranslated *UntranslatedInput `json:"untranslated,omitzero"`
	// Waive outlasts DeployAppInput.Replace. An empty list withdraws the consent.
	Waive []string `json:"waive,omitzero"`

	// Pinned makes the host and its settings outlast DeployAppInput.Replace.
	Pinned *bool `json:"pinned,omitzero"`
	// IfVersion, unless empty, must be the settingsVersion of the host, or NoSettingsVersion if its owner lacks it.
	IfVersion string `json:"ifVersion,omitzero"`
	// TakeFrom is set by the server: the app that gives up the host in the same commit.
	TakeFrom AppID `json:"-"`
	// WasServed is set by the server: the host was served until its app was removed.
	WasServed bool `json:"-"`
}

// SetConsoleHostInput gives console and API a host.
type SetConsoleHostInput struct {
	Name      string   `json:"name"`               // empty: no host
	AllowFrom []string `json:"allowFrom,omitzero"` // nil: as before
	// IfVersion, unless empty, must be the settingsVersion of the present host, or NoSettingsVersion if there is none.
	IfVersion string `json:"ifVersion,omitzero"`
}

// IsRestricted reports whether the input names a login, allowed networks or a forward authentication.
func (h HostInput) IsRestricted() bool {
	return len(h.Logins)+len(h.AllowFrom) > 0 || valueOr(h.ForwardAuth, "") != ""
}

// IsPublic reports whether the input declares the host public, and names no restriction.
func (h HostInput) IsPublic() bool { return valueOr(h.Public, false) && !h.IsRestricted() }

// WithoutRestrictions returns h with empty restrictions, which end those that the host has.
func (h HostInput) WithoutRestrictions() HostInput {
	h.Logins, h.AllowFrom, h.ForwardAuth = []string{}, []string{}, new("")
	return h
}

// WithDefaults returns h with the settings of other that it omits. Untranslated, Waive and Pinned stay as they are.
func (h HostInput) WithDefaults(other HostInput) HostInput {
	h.Public = cmp.Or(h.Public, other.Public)
	h.Port = cmp.Or(h.Port, other.Port)
	h.Protocol = cmp.Or(h.Protocol, other.Protocol)
	h.StripPath = cmp.Or(h.StripPath, other.StripPath)
	h.RedirectTo = cmp.Or(h.RedirectTo, other.RedirectTo)
	h.AllowHTTP = cmp.Or(h.AllowHTTP, other.AllowHTTP)
	h.RateLimit = cmp.Or(h.RateLimit, other.RateLimit)
	h.RateBurst = cmp.Or(h.RateBurst, other.RateBurst)
	h.ForwardAuth = cmp.Or(h.ForwardAuth, other.ForwardAuth)
	h.Sticky = cmp.Or(h.Sticky, other.Sticky)
	h.NoCompression = cmp.Or(h.NoCompression, other.NoCompression)
	h.RequestGrace = cmp.Or(h.RequestGrace, other.RequestGrace)
	for list, fallback := range map[*[]string][]string{
		&h.Logins:      other.Logins,
		&h.AllowFrom:   other.AllowFrom,
		&h.Headers:     other.Headers,
		&h.Redirects:   other.Redirects,
		&h.AuthHeaders: other.AuthHeaders,
	} {
		if *list == nil {
			*list = fallback
		}
	}
	return h
}

// LacksConsent reports whether the host is withheld unless the server has an earlier consent.
func (h HostInput) LacksConsent() bool {
	return h.Untranslated != nil && !h.Untranslated.Confirmed && len(h.Waive) == 0
}

// UntranslatedInput names what may protect a host under another proxy, and has no equivalent among its settings.
type UntranslatedInput struct {
	// Names has a word for each protection, which changes when the protection does.
	Names []string `json:"names"`
	// Overlooked has those of Names despite which earlier versions of muster published the host.
	Overlooked []string `json:"overlooked,omitzero"`
	// Confirmed reports that the user has named the host. That waives all of Names, if the host is not served yet.
	Confirmed bool `json:"confirmed,omitzero"`
}

// HostProtocol is the protocol between the ingress and replicas.
type HostProtocol string

// The protocols of a host.
const (
	HostHTTP  HostProtocol = "HTTP"
	HostH2C   HostProtocol = "H2C"
	HostHTTPS HostProtocol = "HTTPS"
)

// Host is a name and a path under which the ingress serves an app, an instance, or console and API.
type Host struct {
	Name       string       `json:"name"`    // in ASCII and lower case
	Path       string       `json:"path"`    // empty: all paths
	AppID      AppID        `json:"appId"`   // or the id of the instance; empty for the console
	AppName    string       `json:"appName"` // see AppPath, or instance:NAME; empty for the console
	Port       int          `json:"port"`
	Protocol   HostProtocol `json:"protocol"`
	StripPath  bool         `json:"stripPath"`
	RedirectTo string       `json:"redirectTo"`
	AllowHTTP  bool         `json:"allowHttp"`
	Users      []string     `json:"users"`
	AllowFrom  []string     `json:"allowFrom"`
	Pinned     bool         `json:"pinned"`
	// Public reports that its owner has declared that everybody may reach it. Such a host has no restriction.
	Public bool `json:"public,omitempty"`

	Headers     []string `json:"headers,omitempty"`
	Redirects   []string `json:"redirects,omitempty"`
	RateLimit   string   `json:"rateLimit,omitempty"`
	RateBurst   int      `json:"rateBurst,omitempty"`
	ForwardAuth string   `json:"forwardAuth,omitempty"`
	AuthHeaders []string `json:"authHeaders,omitempty"`

	Sticky        bool          `json:"sticky,omitempty"`
	NoCompression bool          `json:"noCompression,omitempty"`
	RequestGrace  time.Duration `json:"requestGrace,omitempty"`

	// Withheld has the untranslated protections because of which the host answers 403.
	Withheld []string `json:"withheld,omitempty"`
	// Waived has those without which it may be served. It is nil in a host that an earlier version has stored.
	Waived []string `json:"waived,omitzero"`

	// Targets has the releases of the app that use another port or protocol. It is not part of the API.
	Targets map[int]HostTarget `json:"targets,omitempty"`

	// The other fields are not stored. They are computed for each query.
	URL          string     `json:"url,omitempty"`
	Status       HostStatus `json:"status,omitempty"`
	StatusReason string     `json:"statusReason,omitempty"`
	State        string     `json:"state,omitempty"` // Status, or DOWN or DEGRADED while requests fail
	StateReason  string     `json:"stateReason,omitempty"`
	Severity     Severity   `json:"severity,omitempty"` // of State
	// FrontPageNote says how the last update has changed the answer of its front page. It is computed too.
	FrontPageNote string           `json:"frontPageNote,omitempty"`
	Certificate   *HostCertificate `json:"certificate,omitempty"`
}

// InstanceID returns the id of the instance that has the host, or nil for an app and for the console.
func (h *Host) InstanceID() *InstanceID {
	id := InstanceID(h.AppID)
	if _, isInstance := id.Number(); !isInstance {
		return nil
	}
	return &id
}

// HostTarget says where the replicas of one release get the requests of a host.
type HostTarget struct {
	Port     int          `json:"port"` // 0: the port of the release
	Protocol HostProtocol `json:"protocol"`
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
