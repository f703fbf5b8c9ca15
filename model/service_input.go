package model

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
)

// The limits of services.
const (
	MaxServices      = 64 // of an instance
	MaxStableFor     = 24 * time.Hour
	DefaultDrainFor  = 5 * time.Second
	MaxDrainFor      = 10 * time.Minute
	MaxURLBytes      = 2048
	MaxSettingsBytes = 320 << 10 // of a service as JSON, without the values of variables
	DefaultPortFrom  = 30000
	DefaultPortTo    = 32767
)

// DeployServiceInput has the settings of a service to deploy, into an existing instance or a new one.
type DeployServiceInput struct {
	Project    string      `json:"project,omitempty"` // empty: that of the key, or else DefaultProject
	InstanceID *InstanceID `json:"instanceId,omitempty"`

	// Settings of the new instance.
	Type         *InstanceType `json:"type,omitempty"`
	Image        string        `json:"image,omitempty"`
	NodeID       *string       `json:"nodeId,omitempty"`
	NodeSelector Map           `json:"nodeSelector,omitempty"`
	Queue        bool          `json:"queue,omitempty"`
	CPULimit     int           `json:"cpuLimit,omitempty"`    // percent of one core; 0: that of Type
	MemLimitMB   int           `json:"memLimitMb,omitempty"`  // 0: that of Type
	DiskLimitMB  int           `json:"diskLimitMb,omitempty"` // 0: none
	Volumes      []VolumeMount `json:"volumes,omitempty"`
	Labels       Map           `json:"labels,omitempty"`
	Capabilities []string      `json:"capabilities,omitempty"`

	Name               string             `json:"name"`
	DeployURL          string             `json:"deployUrl,omitempty"`
	SHA256             string             `json:"sha256,omitempty"`
	Command            []string           `json:"command,omitempty"`
	Env                Map                `json:"env,omitempty"`
	User               string             `json:"user,omitempty"`
	Dir                string             `json:"dir,omitempty"`
	Port               int                `json:"port,omitempty"`
	Publish            *Published         `json:"publish,omitempty"`
	Checks             []Check            `json:"checks,omitempty"`
	Restart            *RestartPolicy     `json:"restart,omitempty"`
	RegisterWhenStable []RegistrationSpec `json:"registerWhenStable,omitempty"`
	StableFor          time.Duration      `json:"stableFor,omitempty"`
	RequireReachable   bool               `json:"requireReachable,omitempty"`
	DrainFor           *time.Duration     `json:"drainFor,omitempty"` // nil: DefaultDrainFor
	RequestID          string             `json:"requestId,omitempty"`
	Entrypoint         []string           `json:"entrypoint,omitempty"` // see ImageConfig.Run
	StopSignal         string             `json:"stopSignal,omitempty"`
	SkipImageCheck     bool               `json:"skipImageCheck,omitempty"` // ignore the health check of the image
	Runtime            Runtime            `json:"runtime,omitzero"`
	// IfMissing returns the service that already has Name, unchanged.
	IfMissing bool `json:"ifMissing,omitempty"`
}

// Validate refuses invalid settings. It accepts an input without command, port or check if its image may have them;
// WithImage checks the rest.
func (in *DeployServiceInput) Validate() error {
	if in.Image == "" || in.Image == DefaultImage || in.DeployURL != "" {
		_, err := in.WithImage(nil)
		return err
	}
	complete := in.withAnyImage()
	if err := first(checkEntrypoint(in.Entrypoint), complete.resolvePorts(in.Port, nil)); err != nil {
		return err
	}
	return complete.validate()
}

func (in *DeployServiceInput) validate() error {
	if err := in.validatePlace(); err != nil {
		return err
	}
	if len(in.Command) == 0 && in.DeployURL == "" {
		return InvalidField("command", "there is neither a command nor a deployUrl; say what to run")
	}
	if err := in.validateArtifact(); err != nil {
		return err
	}
	if len(in.Command) > 0 && in.Command[0] == "" {
		return InvalidField("command", "its first word is empty; give the program to run")
	}
	if strings.ContainsAny(in.User, "\x00\n/ ") || len(in.User) > MaxNameBytes {
		return InvalidField("user", "%.80q is not a valid user; use a name or number, optionally with :GROUP, or omit it for an unprivileged one", in.User)
	}
	if in.Dir != "" && (!path.IsAbs(in.Dir) || strings.ContainsRune(in.Dir, 0) || len(in.Dir) > MaxURLBytes) {
		return InvalidField("dir", "%.80q is not an absolute path", in.Dir)
	}
	if in.DrainFor != nil && (*in.DrainFor < 0 || *in.DrainFor > MaxDrainFor) {
		return InvalidField("drainFor", "%s is not between 0s and %s", *in.DrainFor, MaxDrainFor)
	}
	if in.Restart != nil {
		if err := in.Restart.validate(); err != nil {
			return err
		}
		if in.Restart.OnCheck && len(in.Checks) == 0 {
			return InvalidField("restart.onCheck", "the service has no health check; add one")
		}
	}
	return first(
		checkWords("command", in.Command),
		checkSignalIfAny("stopSignal", in.StopSignal),
		in.Runtime.validate(),
		in.Runtime.checkMountFiles(in.Volumes),
		in.Runtime.CheckUserNamespace(in.Volumes),
		checkEnv(in.Env),
		exposure{in.Name, in.Port, in.Publish, in.Checks, in.RegisterWhenStable, in.StableFor}.validate(false),
		CheckText("requestId", in.RequestID, MaxRequestIDBytes),
		in.checkTotalSize(),
	)
}

// checkTotalSize refuses settings that would not fit into the record of the service.
func (in DeployServiceInput) checkTotalSize() error {
	names := EnvNamesOf(in.Env)
	in.Env = nil
	if text, _ := json.Marshal([]any{in, names}); len(text) > MaxSettingsBytes {
		return Errorf(Invalid, "the settings have %d bytes without the values of variables, at most %d are allowed; "+
			"shorten labels, commands or annotations", len(text), MaxSettingsBytes)
	}
	return nil
}

func (in *DeployServiceInput) validatePlace() error {
	launches := in.Type != nil || in.Image != "" || in.NodeID != nil || len(in.NodeSelector) > 0 || in.Queue
	sized := in.CPULimit != 0 || in.MemLimitMB != 0
	switch {
	case in.InstanceID == nil && in.Type == nil && !sized:
		return InvalidField("instanceId", "neither an instance nor a type is set; set instanceId, or type to launch a new instance")
	case in.InstanceID != nil && launches:
		return invalidValue("instanceId", "type, image, nodeId, nodeSelector and queue are for a new instance; omit them to deploy into %s", *in.InstanceID)
	case in.InstanceID != nil && (sized || in.DiskLimitMB != 0 || len(in.Volumes) > 0 || len(in.Labels) > 0):
		return invalidValue("instanceId", "limits of CPU, memory and disk, volumes and labels are for a new instance; "+
			"omit them to deploy into %s", *in.InstanceID)
	case in.InstanceID != nil && len(in.Capabilities) > 0:
		return invalidValue("capabilities", "they are for a new instance; omit them to deploy into %s", *in.InstanceID)
	case in.InstanceID != nil:
		return first(CheckID("instanceId", string(*in.InstanceID)), in.Runtime.checkExistingInstance(*in.InstanceID))
	}
	launch := in.Launch()
	return first(
		launch.validateSize(),
		CheckImageName("image", launch.Image),
		checkCapabilities("capabilities", in.Capabilities),
		CheckMap("nodeSelector", in.NodeSelector),
		CheckMap("labels", in.Labels),
		CheckVolumeMounts("volumes", in.Volumes),
		CheckDiskLimit("diskLimitMb", in.DiskLimitMB),
	)
}

// Launch returns the settings of the new instance.
func (in *DeployServiceInput) Launch() LaunchInstanceInput {
	launch := LaunchInstanceInput{
		Project:      in.Project,
		Name:         in.Name,
		Image:        cmp.Or(in.Image, DefaultImage),
		CPULimit:     in.CPULimit,
		MemLimitMB:   in.MemLimitMB,
		DiskLimitMB:  in.DiskLimitMB,
		Volumes:      in.Volumes,
		Labels:       in.Labels,
		NodeID:       in.NodeID,
		NodeSelector: in.NodeSelector,
		Queue:        in.Queue,
		Capabilities: in.Capabilities,
	}
	launch.UserNamespace = in.Runtime.UserNamespace
	launch.Type = valueOr(in.Type, "")
	return launch
}

func (in *DeployServiceInput) validateArtifact() error {
	if in.DeployURL == "" {
		if in.SHA256 != "" {
			return InvalidField("sha256", "it is the checksum of what deployUrl names; give that too")
		}
		return nil
	}
	u, err := url.Parse(in.DeployURL)
	switch {
	case err != nil, len(in.DeployURL) > MaxURLBytes, CheckText("deployUrl", in.DeployURL, MaxURLBytes) != nil:
		return InvalidField("deployUrl", "%.80q is not a URL; use one such as https://example.org/app.tar.gz", in.DeployURL)
	case u.User != nil:
		return InvalidField("deployUrl", "it has a password in it, which everyone who can read services would see; use a URL without one")
	case u.Scheme == UploadScheme:
		return checkUpload(in.DeployURL, in.SHA256)
	case u.Scheme == "file" && u.Host == "" && path.IsAbs(u.Path):
	case (u.Scheme == "http" || u.Scheme == "https") && u.Host != "":
	default:
		return InvalidField("deployUrl", "%.80q is neither http, https nor file; use a URL such as https://example.org/app.tar.gz or file:///srv/app.tar", in.DeployURL)
	}
	return checkSHA256("sha256", in.SHA256)
}

// checkSHA256 accepts a SHA-256 checksum or an empty text.
func checkSHA256(field, text string) error {
	if text != "" && (len(text) != 64 || strings.Trim(strings.ToLower(text), "0123456789abcdef") != "") {
		return InvalidField(field,
			"%.80q is not a SHA-256 checksum; give 64 hex digits, as sha256sum prints them", text)
	}
	return nil
}

// exposure has the settings that deployed and registered services share: port, checks and entries.
type exposure struct {
	name      string
	port      int
	publish   *Published
	checks    []Check
	entries   []RegistrationSpec
	stableFor time.Duration
}

func (x exposure) validate(isExternal bool) error {
	p := x.publish
	switch {
	case x.port < 0 || x.port > 65535:
		return InvalidField("port", "%d is not between 1 and 65535", x.port)
	case p != nil && x.port == 0:
		return InvalidField("publish", "there is no port to forward to; give the service's own as port")
	case p != nil && p.Protocol != TCP && p.Protocol != UDP:
		return InvalidField("publish.protocol", "%q is not supported; use TCP or UDP", p.Protocol)
	case p != nil && (p.Port < 0 || p.Port > 65535):
		return InvalidField("publish.port", "%d is not between 1 and 65535; omit it for any free port", p.Port)
	case p != nil && !p.addressIsValid():
		return InvalidField("publish.address", "%.80q is not an IPv4 address; use one of the node's, 0.0.0.0 for all "+
			"of them, or 127.0.0.1 for none", p.Address)
	case x.stableFor < 0 || x.stableFor > MaxStableFor:
		return InvalidField("stableFor", "%s is not between 0s and %s", x.stableFor, MaxStableFor)
	}
	return first(CheckName("name", x.name), x.validateChecks(isExternal), x.validateEntries())
}

func (p *Published) addressIsValid() bool {
	addr, err := netip.ParseAddr(p.Address)
	return p.Address == "" || err == nil && addr.Is4() && !addr.IsMulticast()
}

func (x exposure) validateChecks(isExternal bool) error {
	if len(x.checks) > MaxChecks {
		return InvalidField("checks", "there are %d, at most %d are allowed", len(x.checks), MaxChecks)
	}
	names := map[string]bool{}
	for i := range x.checks {
		if err := x.checks[i].validate("checks", x.port, isExternal); err != nil {
			return ForItem("checks", i, err)
		}
		if names[x.checks[i].Name] {
			return ForItem("checks", i,
				invalidValue("checks.name", "two checks are called %s; give each its own name", x.checks[i].Name))
		}
		names[x.checks[i].Name] = true
	}
	return nil
}

func (x exposure) validateEntries() error {
	for i := range x.entries {
		if x.entries[i].Service != "" {
			continue
		}
		if err := CheckRegistrationName("registerWhenStable.service", x.name); err != nil {
			return ForItem("registerWhenStable", i, err)
		}
	}
	return checkRegistrations(x.entries)
}

// ReportCheckInput is the result of a TTL check, reported by the service.
type ReportCheckInput struct {
	ServiceID ServiceID   `json:"serviceId"`
	Check     string      `json:"check"`
	Status    CheckStatus `json:"status"`
	Output    string      `json:"output,omitempty"`
}

// Validate refuses invalid input.
func (in *ReportCheckInput) Validate() error {
	if !in.Status.Valid() {
		return InvalidField("status", "%q is not supported; use OK, WARNING, CRITICAL or UNKNOWN", in.Status)
	}
	in.Output = Storable(in.Output, MaxOutputBytes)
	return first(CheckID("serviceId", string(in.ServiceID)), CheckName("check", in.Check))
}

func checkServiceReports(reports []ServiceReportInput) error {
	if len(reports) > MaxServices {
		return InvalidField("instances.services", "there are %d, at most %d are allowed", len(reports), MaxServices)
	}
	for i := range reports {
		if err := reports[i].check(); err != nil {
			return ForItem("instances.services", i, err)
		}
	}
	return nil
}

// check refuses an invalid report, and makes the texts of a valid one printable.
func (m *ServiceReportInput) check() error {
	switch {
	case !slices.Contains(ServiceStatuses(), m.Status):
		return InvalidField("instances.services.status", "%.80q is not a status of services", m.Status)
	case !m.Health.Valid():
		return InvalidField("instances.services.health", "%.80q is not a health status of services", m.Health)
	case len(m.Checks) > MaxChecks:
		return InvalidField("instances.services.checks", "there are %d, at most %d are allowed", len(m.Checks), MaxChecks)
	}
	if err := first(CheckID("instances.services.id", string(m.ID)), checkSHA256("instances.services.sha256", m.SHA256),
		CheckText("instances.services.record", m.Record, MaxRecordBytes)); err != nil {
		return err
	}
	m.Reason, m.HealthReason = Printable(m.Reason, MaxReasonBytes), Printable(m.HealthReason, MaxReasonBytes)
	m.ReasonOutput = Printable(m.ReasonOutput, MaxReasonBytes)
	m.ReasonCode = reportedCode(m.ReasonCode, cmp.Or(m.Reason, m.HealthReason))
	for k := range m.Checks {
		c := &m.Checks[k]
		err := CheckName("instances.services.checks.name", c.Name)
		if !c.Status.Valid() {
			err = InvalidField("instances.services.checks.status", "%.80q is not a status of checks", c.Status)
		}
		if err != nil {
			return ForItem("instances.services.checks", k, err)
		}
		c.Output = Storable(c.Output, MaxOutputBytes)
	}
	return nil
}
