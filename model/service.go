package model

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"
)

// ServiceID is the id of a service, such as svc-1. It is never reused.
type ServiceID string

// ServiceSequence is the name of the sequence of service ids.
const ServiceSequence = "service"

// Service is an application in an instance, or an external one at an address.
type Service struct {
	ID         ServiceID  `gorm:"column:id;primaryKey" json:"id"`
	Name       string     `gorm:"column:name" json:"name"`
	InstanceID InstanceID `gorm:"column:instance_id" json:"instanceId"`
	// OwnsInstance reports whether the instance was launched for the service and is removed with it.
	OwnsInstance bool `gorm:"column:owns_instance" json:"ownsInstance"`
	// Announced reports whether the process is started by something other than muster, which then only checks it.
	Announced bool `gorm:"column:announced" json:"announced"`

	DeployURL string `gorm:"column:deploy_url" json:"deployUrl"`
	// SHA256 is the checksum of the service's files, as requested or as first downloaded.
	SHA256   string   `gorm:"column:sha256" json:"sha256"`
	Command  []string `gorm:"column:command;serializer:json" json:"command"`
	EnvNames []string `gorm:"column:env_names;serializer:json" json:"envNames"`
	User     string   `gorm:"column:user" json:"user"`
	Dir      string   `gorm:"column:dir" json:"dir"`

	ServiceSettings
	Restart RestartPolicy `gorm:"column:restart;serializer:json" json:"restart"`
	// DrainFor is how long the service continues to run for existing clients after its entries were withdrawn, before
	// it is stopped.
	DrainFor time.Duration `gorm:"column:drain_for" json:"drainFor"`
	// DrainUntil is the time until which the process continues to run before the requested stop, restart or removal.
	// Nil for no delay.
	DrainUntil *time.Time `gorm:"column:drain_until" json:"drainUntil"`

	Status       ServiceStatus `gorm:"column:status" json:"status"`
	StatusReason string        `gorm:"column:status_reason" json:"statusReason"`
	// Health is the health that the agent last reported. The registry combines it with that of the node and the
	// instance.
	Health       ServiceHealth `gorm:"column:health" json:"health"`
	HealthReason string        `gorm:"column:health_reason" json:"healthReason"`
	CheckResults []CheckResult `gorm:"column:check_results;serializer:json" json:"checkResults"`
	Desired      DesiredStatus `gorm:"column:desired" json:"desired"`
	Generation   int64         `gorm:"column:generation" json:"generation"` // number of requested starts
	Restarts     int           `gorm:"column:restarts" json:"restarts"`     // automatic restarts since then
	PID          *int          `gorm:"column:pid" json:"pid"`
	ExitCode     *int          `gorm:"column:exit_code" json:"exitCode"`
	CreatedAt    time.Time     `gorm:"column:created_at;autoCreateTime:false" json:"createdAt"`
	StartedAt    *time.Time    `gorm:"column:started_at" json:"startedAt"`
	EndedAt      *time.Time    `gorm:"column:ended_at" json:"endedAt"`
	RemovedAt    *time.Time    `gorm:"column:removed_at" json:"removedAt"`
	// DesiredRevision is the last revision at which its assignment changed.
	DesiredRevision int64 `gorm:"column:desired_revision" json:"desiredRevision"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
	// Process is the id of the service on its node, if that differs from ID, as for a service that was found on a node.
	Process ServiceID `gorm:"column:process" json:"process,omitempty"`
	// NeverPublished reports that the service has had no entry in the discovery feed so far, so it needs no drain. It
	// is false if that is unknown, as for a service that was found on a node.
	NeverPublished bool `gorm:"column:never_published" json:"neverPublished,omitempty"`
	// FixedPort reports that a node port was requested by number. Other node ports rest after the service is removed.
	FixedPort bool `gorm:"column:fixed_port" json:"fixedPort,omitempty"`
	// StopSignal is the signal that asks the process to end; empty: SIGTERM.
	StopSignal string  `gorm:"column:stop_signal" json:"stopSignal,omitempty"`
	Runtime    Runtime `gorm:"column:runtime;serializer:json" json:"runtime,omitzero"`
	// Replica is the place of the service in an app; nil for a service that was deployed directly. It is shared between
	// copies: replace it instead of changing it.
	Replica *Replica `gorm:"column:replica;serializer:json" json:"replica,omitempty"`
	// Env can contain secrets. It is sent only to the node and is not in the change log.
	Env Map `gorm:"column:env;serializer:json" json:"-"`
	// StoredCode is read with ReasonCode.
	StoredCode *StoredCode `gorm:"column:stored_code;serializer:json" json:"storedCode,omitempty"`
	// Registrant is the NODE key that has registered the service; nil for all other services.
	Registrant *Registrant `gorm:"column:registrant;serializer:json" json:"registrant,omitempty"`
	// External is set for a service that runs outside muster. Its InstanceID is empty. It is shared between copies.
	External *External `gorm:"column:external;serializer:json" json:"external,omitempty"`
	// Maintenance is the one that ends last of those that cover the service, or nil. It is shared between copies.
	Maintenance *Maintenance `gorm:"column:maintenance;serializer:json" json:"maintenance,omitempty"`
	// LeftOutage reports that it is an expired lease, and that nothing serves a name in RegisterWhenStable since.
	LeftOutage bool `gorm:"column:left_outage" json:"leftOutage,omitempty"`
	// RelabeledAt is when its labels last changed; nil if it still has those of its creation.
	RelabeledAt *time.Time `gorm:"column:relabeled_at" json:"relabeledAt,omitempty"`
}

// Registrant is a NODE key that has registered a service. Its present grants limit the entries of that service.
type Registrant struct {
	Key  KeyID  `json:"key"`
	Addr string `json:"addr"` // from which the request came; empty: unknown
}

// RegisteredByNode reports whether the key of its node has registered the service.
func (s *Service) RegisteredByNode() bool { return s.Registrant != nil }

// TableName returns the name of the database table.
func (Service) TableName() string { return "services" }

// Clone returns a copy that may be modified. Its slices are shared: replace them instead of changing elements.
func (s *Service) Clone() *Service {
	c := *s
	c.Env = maps.Clone(s.Env)
	return &c
}

// ProcessID returns the id of the service on its node.
func (s *Service) ProcessID() ServiceID { return cmp.Or(s.Process, s.ID) }

// Gone reports whether the service was removed completely.
func (s *Service) Gone() bool { return s.Status == ServiceRemoved }

// PortProtocol is the protocol of a forwarded port.
type PortProtocol string

// The protocols of ports.
const (
	TCP PortProtocol = "TCP"
	UDP PortProtocol = "UDP"
)

// Published is a port of a node that is forwarded to a service.
type Published struct {
	Port     int          `json:"port"` // port of the node; 0 in an input: any free port
	Protocol PortProtocol `json:"protocol"`
	// Address is the IPv4 address of the node at which other hosts reach the port: 0.0.0.0 for all of its addresses,
	// 127.0.0.1 for none, and empty for the setting of the node.
	Address string `json:"address,omitempty"`
}

// At returns the address at which other hosts reach the port on a node with this address.
func (p *Published) At(node string) string {
	if p.Address == "" || p.Address == "0.0.0.0" {
		return node
	}
	return p.Address
}

// RestartWhen selects when a service is started again.
type RestartWhen string

// The values of RestartWhen.
const (
	RestartAlways    RestartWhen = "ALWAYS"
	RestartOnFailure RestartWhen = "ON_FAILURE"
	RestartNever     RestartWhen = "NEVER"
)

// RestartPolicy determines whether and when a service that ended by itself is started again. The pause doubles with
// each restart, and is reset after the service has run for Window.
type RestartPolicy struct {
	When     RestartWhen   `json:"when,omitempty"`
	Backoff  time.Duration `json:"backoff,omitempty"`  // the first pause; 0: 1 s
	Longest  time.Duration `json:"longest,omitempty"`  // the longest pause; 0: 1 min
	Attempts int           `json:"attempts,omitempty"` // restarts within Window before the service is FAILED; 0: 5; negative: no limit
	Window   time.Duration `json:"window,omitempty"`   // 0: 10 min
	// OnCheck restarts a service whose check stays CRITICAL, with the same pauses and limits as after a failure.
	OnCheck bool `json:"onCheck,omitempty"`
}

// WithDefaults returns the policy with all defaults set.
func (p RestartPolicy) WithDefaults() RestartPolicy {
	p.When = cmp.Or(p.When, RestartOnFailure)
	p.Backoff = cmp.Or(p.Backoff, time.Second)
	p.Longest = cmp.Or(p.Longest, max(time.Minute, p.Backoff))
	p.Attempts = cmp.Or(p.Attempts, 5)
	p.Window = cmp.Or(p.Window, 10*time.Minute)
	return p
}

func (p *RestartPolicy) validate() error {
	d := p.WithDefaults()
	switch {
	case d.When != RestartAlways && d.When != RestartOnFailure && d.When != RestartNever:
		return InvalidField("restart.when", "%q is not supported; use ALWAYS, ON_FAILURE or NEVER", p.When)
	case d.OnCheck && d.When == RestartNever:
		return InvalidField("restart.onCheck", "it has no effect with the policy NEVER; use ALWAYS or ON_FAILURE")
	case d.Backoff < 0 || d.Backoff > time.Hour:
		return InvalidField("restart.backoff", "%s is not between 0s and 1h", d.Backoff)
	case d.Longest < d.Backoff || d.Longest > 24*time.Hour:
		return InvalidField("restart.longest", "%s is not between the first pause, %s, and 24h", d.Longest, d.Backoff)
	case d.Attempts > 10_000:
		return InvalidField("restart.attempts", "%d is more than 10000; use -1 for no limit", d.Attempts)
	case d.Window < time.Second || d.Window > 7*24*time.Hour:
		return InvalidField("restart.window", "%s is not between 1s and 168h", d.Window)
	}
	return nil
}

// ServiceFilter selects services that match every given field. A nil filter selects all.
type ServiceFilter struct {
	Status     []ServiceStatus `json:"status,omitempty"`
	Health     []ServiceHealth `json:"health,omitempty"`
	Name       *string         `json:"name,omitempty"`
	InstanceID *InstanceID     `json:"instanceId,omitempty"`
	NodeID     *string         `json:"nodeId,omitempty"`
	Project    *string         `json:"project,omitempty"`
	Labels     Map             `json:"labels,omitempty"`
	// Severity is for lists only. The registry sets HasSeverity from it.
	Severity    []Severity          `json:"severity,omitempty"`
	HasSeverity func(*Service) bool `json:"-"`
	// Derived asks a watch to send a service again when its node, its instance or its entries change. It is an argument
	// of the subscription.
	Derived bool `json:"-"`
}

// Matches reports whether the filter selects s by status, name, instance and labels. The registry checks the node and
// the health.
func (f *ServiceFilter) Matches(s *Service) bool {
	if f == nil {
		return true
	}
	return (len(f.Status) == 0 || slices.Contains(f.Status, s.Status)) &&
		(f.Name == nil || *f.Name == s.Name) &&
		(f.InstanceID == nil || *f.InstanceID == s.InstanceID) &&
		s.Labels.Matches(f.Labels) &&
		(f.HasSeverity == nil || f.HasSeverity(s))
}

// ServiceEdge is a service with its cursor.
type ServiceEdge struct {
	Cursor string
	Node   *Service
}

// ServiceConnection is a page of services. Count returns the number of all matching services.
type ServiceConnection struct {
	Edges    []*ServiceEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of all matching services.
func (c *ServiceConnection) TotalCount() int { return c.Count() }

// ServiceAssignment is the requested state of a service.
type ServiceAssignment struct {
	ID         ServiceID
	Generation int64
	Name       string
	Desired    DesiredStatus
	// Ended reports whether the service ended by itself or cannot run. It is not started again until its generation
	// increases.
	Ended     bool
	Announced bool
	DeployURL string
	SHA256    string
	Command   []string
	Env       Map
	User      string
	Dir       string
	Port      int
	Publish   *Published
	Checks    []Check
	Restart   RestartPolicy
	// StopSignal is the signal that asks the process to end; empty: SIGTERM.
	StopSignal string
	Runtime    Runtime
	// Drain is how long the process continues to run before the requested stop, restart or removal.
	Drain time.Duration
	// MissingEnv lists the environment variables whose values the registry has lost. Only the running process has them.
	MissingEnv []string
	// Record describes the service for the registry, without the values of environment variables. The agent stores it
	// and returns it in each report, so that a registry restored from a backup can list the service.
	Record string
	// SharedPort is the app whose replicas on the node share the node port; empty: the port is the service's own.
	SharedPort AppID
	// Standby reports that a replica must get no requests yet.
	Standby bool
	// AppLog is the LogKey of a replica's app, and Release the release that it runs. Other services have neither.
	AppLog  string
	Release int
	// LogPath is the path of AppLog for log shippers: apps/PROJECT/NAME or jobs/PROJECT/NAME.
	LogPath string
}

// MaxRecordBytes is the maximum size of Record. It has room for settings of MaxSettingsBytes.
const MaxRecordBytes = 512 << 10

// ServiceReportInput is a service as its agent observes it.
type ServiceReportInput struct {
	ID           ServiceID     `json:"id"`
	Generation   int64         `json:"generation"`
	Status       ServiceStatus `json:"status"`
	Reason       string        `json:"reason"`
	Health       ServiceHealth `json:"health"`
	HealthReason string        `json:"healthReason"`
	Restarts     int           `json:"restarts"`
	PID          *int          `json:"pid,omitempty"`
	ExitCode     *int          `json:"exitCode,omitempty"`
	SHA256       string        `json:"sha256,omitempty"`    // of its files, once they are installed
	Checks       []CheckResult `json:"checks,omitempty"`    // including output, which is not in the change log
	Record       string        `json:"record,omitempty"`    // from the latest assignment
	Forwarded    bool          `json:"forwarded,omitempty"` // the shared port of its app leads to it
	// ReasonCode is the code of Reason, or of HealthReason if Reason is empty.
	ReasonCode ReasonCode `json:"reasonCode,omitempty"`
	// ReasonOutput is the part of Reason that a program has printed.
	ReasonOutput string `json:"reasonOutput,omitempty"`
}

// ServiceIDOf returns the id of the n-th service.
func ServiceIDOf(n int64) ServiceID { return ServiceID("svc-" + strconv.FormatInt(n, 10)) }

// ServiceStatus is the observed status of a service.
type ServiceStatus string

// The statuses of a service.
const (
	ServicePending    ServiceStatus = "PENDING"    // its instance does not run yet
	ServiceDeploying  ServiceStatus = "DEPLOYING"  // is being downloaded, unpacked or started
	ServiceRunning    ServiceStatus = "RUNNING"    //
	ServiceRestarting ServiceStatus = "RESTARTING" // ended and will be started again by its policy
	ServiceStopping   ServiceStatus = "STOPPING"   //
	ServiceStopped    ServiceStatus = "STOPPED"    //
	ServiceFailed     ServiceStatus = "FAILED"     //
	ServiceLost       ServiceStatus = "LOST"       // its instance is lost
	ServiceRemoving   ServiceStatus = "REMOVING"   // its node has not confirmed the removal yet
	ServiceRemoved    ServiceStatus = "REMOVED"    //
	ServiceUnknown    ServiceStatus = "UNKNOWN"    // found on a node, but not in this registry
)

// ServiceHealth is the health of a service.
type ServiceHealth string

// The values of ServiceHealth.
const (
	HealthOK      ServiceHealth = "HEALTHY"
	HealthWarning ServiceHealth = "WARNING"
	HealthBad     ServiceHealth = "UNHEALTHY"
	HealthUnknown ServiceHealth = "UNKNOWN"
)

// Valid reports whether h is a known value.
func (h ServiceHealth) Valid() bool {
	return h == HealthOK || h == HealthWarning || h == HealthBad || h == HealthUnknown
}

// ServiceStatuses lists every status of a service.
func ServiceStatuses() []ServiceStatus {
	return []ServiceStatus{
		ServicePending, ServiceDeploying, ServiceRunning, ServiceRestarting, ServiceStopping, ServiceStopped, ServiceFailed,
		ServiceLost, ServiceRemoving, ServiceRemoved, ServiceUnknown,
	}
}

func (s ServiceStatus) next() []ServiceStatus {
	active := []ServiceStatus{
		ServicePending, ServiceDeploying, ServiceRunning, ServiceRestarting, ServiceStopping, ServiceStopped, ServiceFailed,
		ServiceLost, ServiceRemoving, ServiceRemoved,
	}
	switch s {
	case "":
		return []ServiceStatus{ServicePending, ServiceDeploying, ServiceUnknown, ServiceRunning} // the last if external
	case ServiceRemoving:
		return []ServiceStatus{ServiceRemoved}
	case ServiceRemoved:
		return nil
	}
	return active
}

// MayBecome reports whether the transition from s to t is allowed. A service may always keep its status. The empty
// status is that of a service that does not exist yet.
func (s ServiceStatus) MayBecome(t ServiceStatus) bool {
	return (s == t && s != "") || slices.Contains(s.next(), t)
}
