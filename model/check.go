package model

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// CheckKind is the kind of a health check.
type CheckKind string

// The kinds of checks.
const (
	ExecCheck CheckKind = "EXEC" // runs a command; its exit code is the status, as in Nagios plugins
	HTTPCheck CheckKind = "HTTP"
	TCPCheck  CheckKind = "TCP"
	GRPCCheck CheckKind = "GRPC" // calls grpc.health.v1.Health/Check
	TTLCheck  CheckKind = "TTL"  // expects the service to call reportCheck within each interval
	// HealthCheck runs a command like Docker's HEALTHCHECK: with the service's environment, and every exit code but 0
	// is CRITICAL.
	HealthCheck CheckKind = "HEALTHCHECK"
	DNSCheck    CheckKind = "DNS"  // asks an external name server for a record
	PingCheck   CheckKind = "PING" // sends ICMP echoes to an external host
)

// CheckStatus is the result of a health check.
type CheckStatus string

// The statuses of a check, as in Nagios.
const (
	CheckOK       CheckStatus = "OK"
	CheckWarning  CheckStatus = "WARNING"
	CheckCritical CheckStatus = "CRITICAL"
	CheckUnknown  CheckStatus = "UNKNOWN" // has not run, or could not run
)

// Valid reports whether s is a known status.
func (s CheckStatus) Valid() bool {
	return slices.Contains([]CheckStatus{CheckOK, CheckWarning, CheckCritical, CheckUnknown}, s)
}

// The limits and defaults of checks.
const (
	MaxChecks            = 16
	MinCheckInterval     = time.Second
	MaxCheckInterval     = 24 * time.Hour
	DefaultCheckInterval = 10 * time.Second
	DefaultCheckTimeout  = 5 * time.Second
	MaxCheckTries        = 10
	MaxCheckThreshold    = 1000
	MaxCheckPath         = 2048
)

// Check is a health check of a service. It runs on the node of the service, or on the server for an external one.
type Check struct {
	Name string    `json:"name"`
	Kind CheckKind `json:"kind"`

	Command []string `json:"command,omitempty"` // EXEC, HEALTHCHECK

	Port       int    `json:"port,omitempty"`       // HTTP, TCP; 0: the port of the service
	Path       string `json:"path,omitempty"`       // HTTP; empty: /
	Host       string `json:"host,omitempty"`       // HTTP: the header Host, and the name for TLS; empty: the address
	TLS        bool   `json:"tls,omitempty"`        // HTTP: use HTTPS; external TCP: make a handshake
	SkipVerify bool   `json:"skipVerify,omitempty"` // HTTPS: accept any certificate
	Status     int    `json:"status,omitempty"`     // HTTP: expected status code; 0: 200 to 399
	Body       string `json:"body,omitempty"`       // HTTP, DNS: text that must occur in the answer

	Interval     time.Duration `json:"interval,omitempty"`     // between two runs; 0: DefaultCheckInterval
	Timeout      time.Duration `json:"timeout,omitempty"`      // of an attempt; 0: 5 s, but at most Interval
	Tries        int           `json:"tries,omitempty"`        // attempts before a run fails; 0: 1
	Pause        time.Duration `json:"pause,omitempty"`        // between two attempts
	InitialDelay time.Duration `json:"initialDelay,omitempty"` // from the service's start to the first run

	// StartPeriod is the time after InitialDelay in which failures do not count until a run passes. Quick failures are
	// excused for one Interval in any case, but for at most 10 s on an external service.
	StartPeriod time.Duration `json:"startPeriod,omitempty"`

	// FailAfter and PassAfter are the numbers of consecutive runs that change the status from OK and back to OK; 0: 1.
	FailAfter int `json:"failAfter,omitempty"`
	PassAfter int `json:"passAfter,omitempty"`

	Headers     []CheckHeader `json:"headers,omitempty"`     // HTTP, GRPC
	GRPCService string        `json:"grpcService,omitempty"` // GRPC: the service to ask about; empty: the whole server

	// Only the checks of external services have these.

	CertDays    int      `json:"certDays,omitempty"`    // warn so long before a certificate expires; 0: at most 14
	Statuses    []string `json:"statuses,omitempty"`    // HTTP: codes and ranges such as 200-299, instead of Status
	Method      string   `json:"method,omitempty"`      // HTTP: GET, HEAD or POST; empty: GET
	RequestBody string   `json:"requestBody,omitempty"` // HTTP: what a POST sends
	JSON        Map      `json:"json,omitempty"`        // HTTP: the expected values of fields, by their dotted paths
	MinBytes    int      `json:"minBytes,omitempty"`    // HTTP: the least length of the body
	Query       string   `json:"query,omitempty"`       // DNS: the name to look up
	Record      string   `json:"record,omitempty"`      // DNS: the type of record; empty: A
}

// Connects reports whether the check reaches its service over the network.
func (c Check) Connects() bool { return c.needsPort() || c.Kind == DNSCheck || c.Kind == PingCheck }

func (c Check) needsPort() bool {
	return c.Kind == TCPCheck || c.Kind == HTTPCheck || c.Kind == GRPCCheck
}

// WithDefaults returns the check with all defaults set.
func (c Check) WithDefaults() Check {
	c.Interval = cmp.Or(c.Interval, DefaultCheckInterval)
	c.Timeout = cmp.Or(c.Timeout, min(DefaultCheckTimeout, c.Interval))
	c.Tries, c.FailAfter, c.PassAfter = max(c.Tries, 1), max(c.FailAfter, 1), max(c.PassAfter, 1)
	if c.Kind == HTTPCheck && c.Path == "" {
		c.Path = "/"
	}
	if len(c.Headers) == 0 {
		c.Headers = nil
	}
	if len(c.Statuses) == 0 {
		c.Statuses = nil
	}
	if len(c.JSON) == 0 {
		c.JSON = nil
	}
	if c.Kind == DNSCheck {
		c.Record = cmp.Or(c.Record, "A")
	}
	return c
}

// WithoutDefaultTimeout clears a timeout that has its default, so that the timeout follows a change of the interval.
func (c Check) WithoutDefaultTimeout() Check {
	cleared := c
	cleared.Timeout = 0
	if cleared.WithDefaults().Timeout == c.Timeout {
		return cleared
	}
	return c
}

// Validate refuses an invalid check of a service in an instance. The field of the error starts with prefix.
func (c *Check) Validate(prefix string, servicePort int) error {
	return c.validate(prefix, servicePort, false)
}

func (c *Check) validate(prefix string, servicePort int, isExternal bool) error {
	return first(
		CheckName(prefix+".name", c.Name),
		c.validateUse(prefix, isExternal),
		c.validateCommand(prefix+".command"),
		c.validateTarget(prefix, servicePort),
		c.validateHost(prefix+".host"),
		c.validateHeaders(prefix),
		CheckText(prefix+".grpcService", c.GRPCService, MaxReasonBytes),
		c.validateStatuses(prefix+".statuses"),
		c.validateRequest(prefix),
		c.validateJSON(prefix+".json"),
		checkRange(prefix+".minBytes", int64(c.MinBytes), MaxCheckBodyBytes),
		c.validateCertDays(prefix+".certDays"),
		c.validateQuery(prefix),
		c.validateTimes(prefix, isExternal),
	)
}

func (c *Check) validateCommand(field string) error {
	switch {
	case c.Kind != ExecCheck && c.Kind != HealthCheck:
		return nil
	case len(c.Command) == 0:
		return invalidValue(field, "it is empty; give the command of the check %s", c.Name)
	}
	return checkWords(field, c.Command)
}

func (c *Check) validateTarget(prefix string, servicePort int) error {
	switch {
	case !c.Connects():
		return nil
	case c.Port < 0 || c.Port > 65535:
		return InvalidField(prefix+".port", "%d is not between 1 and 65535", c.Port)
	case c.Port == 0 && servicePort == 0 && c.needsPort():
		return invalidValue(prefix+".port",
			"neither the check %s nor its service has a port; set a port on either", c.Name)
	case c.Path != "" && (!strings.HasPrefix(c.Path, "/") || len(c.Path) > MaxCheckPath ||
		strings.ContainsAny(c.Path, " \r\n\x00") || !utf8.ValidString(c.Path)):
		return InvalidField(prefix+".path",
			"%.80q is not a valid path; use one that starts with /, such as /healthz", c.Path)
	case c.Status != 0 && (c.Status < 100 || c.Status > 599):
		return InvalidField(prefix+".status", "%d is not an HTTP status code", c.Status)
	}
	return CheckText(prefix+".body", c.Body, MaxReasonBytes)
}

var checkHostPattern = regexp.MustCompile(`^[\w.-]+(:\d+)?$`)

func (c *Check) validateHost(field string) error {
	const longest = 253 + len(":65535")
	switch {
	case c.Host == "":
	case c.Kind == TCPCheck && !c.TLS:
		return InvalidField(field, "a TCP check needs it only for TLS; turn on tls, or omit it")
	case len(c.Host) > longest || !checkHostPattern.MatchString(c.Host):
		return InvalidField(field, "%.80q is not a host name; use one in ASCII, such as shop.example", c.Host)
	}
	return nil
}

func (c *Check) validateTimes(prefix string, isExternal bool) error {
	d, longest := c.WithDefaults(), MaxCheckInterval
	if isExternal && c.Kind == TTLCheck {
		longest = MaxExternalTTL
	}
	switch {
	case d.Interval < MinCheckInterval || d.Interval > longest:
		return InvalidField(prefix+".interval", "%s is not between %s and %s", d.Interval, MinCheckInterval, longest)
	case d.Timeout <= 0 || d.Timeout > d.Interval && (c.Kind != HealthCheck || d.Timeout > MaxCheckInterval):
		return InvalidField(prefix+".timeout", "%s is not above 0s and at most the interval, %s", d.Timeout, d.Interval)
	case d.Tries > MaxCheckTries || c.Tries < 0:
		return InvalidField(prefix+".tries", "%d is not between 1 and %d", c.Tries, MaxCheckTries)
	case d.Pause < 0 || d.Pause > d.Interval:
		return InvalidField(prefix+".pause", "%s is not between 0s and the interval, %s", d.Pause, d.Interval)
	case d.InitialDelay < 0 || d.InitialDelay > MaxCheckInterval:
		return InvalidField(prefix+".initialDelay", "%s is not between 0s and %s", d.InitialDelay, MaxCheckInterval)
	case d.StartPeriod < 0 || d.StartPeriod > MaxCheckInterval:
		return InvalidField(prefix+".startPeriod", "%s is not between 0s and %s", d.StartPeriod, MaxCheckInterval)
	case c.FailAfter < 0 || d.FailAfter > MaxCheckThreshold:
		return InvalidField(prefix+".failAfter", "%d is not between 1 and %d", c.FailAfter, MaxCheckThreshold)
	case c.PassAfter < 0 || d.PassAfter > MaxCheckThreshold:
		return InvalidField(prefix+".passAfter", "%d is not between 1 and %d", c.PassAfter, MaxCheckThreshold)
	}
	return nil
}

// CheckResult is the latest result of a health check.
type CheckResult struct {
	Name   string      `json:"name"`
	Status CheckStatus `json:"status"`
	// Since is the time of the last change of the status.
	Since *time.Time `json:"since,omitempty"`
	// Output is the output of the last run, at most MaxOutputBytes; not in the change log.
	Output string `json:"output,omitempty"`
	// At is the time of the last run; not in the change log.
	At *time.Time `json:"at,omitempty"`
	// Unconfirmed reports that the status of a check that connects is OK, although its last run has failed, or it has
	// not run with its present settings. Checkers tell it to the server; it is not in the change log.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// MissedFor is the interval of a TTL check that is CRITICAL because no report came within it; otherwise 0. It is not
	// part of the API, so agents don't send it.
	MissedFor time.Duration `json:"missedFor,omitempty"`

	// Only the results of external services have these.

	// Duration is the time that the last run took, if it got an answer; not in the change log.
	Duration *time.Duration `json:"duration,omitempty"`
	// Cause says what the last run has found wrong; not in the change log.
	Cause CheckCause `json:"cause,omitempty"`
	// CertificateExpiresAt is the earliest expiry among the certificates that were last seen; not in the change log.
	CertificateExpiresAt *time.Time `json:"certificateExpiresAt,omitempty"`
	// Warning describes a problem that changes neither the status nor the entries. WarningCause identifies it.
	Warning      string     `json:"warning,omitempty"`
	WarningCause CheckCause `json:"warningCause,omitempty"`
	// FailingSince is the time of the first of the failed runs that have made the check CRITICAL.
	FailingSince *time.Time `json:"failingSince,omitempty"`
	// ReportedAt is the time of the last report to a long TTL, to within ReportPrecision.
	ReportedAt *time.Time `json:"reportedAt,omitempty"`
	// AwaitedSince is when the server began to wait for a long TTL that has no ReportedAt.
	AwaitedSince *time.Time `json:"awaitedSince,omitempty"`
	// StrictRedirects reports that an HTTP check fails if the page behind a redirect doesn't answer. It is unset in a
	// result from before 0.12.0, until the check has once followed a redirect in time. It is not part of the API.
	StrictRedirects bool `json:"strictRedirects,omitempty"`
}
