package model

import (
	"slices"
	"strings"
)

// CheckKindRule is a row in the table of the kinds of checks.
type CheckKindRule struct {
	Kind CheckKind
	// Summary says in a few words what the check does.
	Summary    string
	InInstance bool // a node runs it for a service in an instance
	External   bool // the server runs it for an external service

	feature string // that the node needs
}

// RunsFor reports whether an external service, or else one in an instance, can have the kind.
func (r CheckKindRule) RunsFor(isExternal bool) bool {
	if isExternal {
		return r.External
	}
	return r.InInstance
}

// CheckKinds returns the table of the kinds of checks. Callers must not change it.
func CheckKinds() []CheckKindRule { return checkKinds }

var checkKinds = []CheckKindRule{
	{HTTPCheck, "sends a request", true, true, ""},
	{TCPCheck, "opens a connection", true, true, ""},
	{GRPCCheck, "calls grpc.health.v1.Health/Check", true, true, FeatureCheckGRPC},
	{DNSCheck, "asks a name server for a record", false, true, ""},
	{PingCheck, "sends up to three ICMP echoes", false, true, ""},
	{ExecCheck, "runs a Nagios plugin, with exit codes 0 to 3", true, false, ""},
	{HealthCheck, "runs a command as Docker does; only exit code 0 is OK", true, false, FeatureOCIImages},
	{TTLCheck, "waits for reports from muster service check", true, true, ""},
}

// CheckKeyRule is a row in the table of the settings of checks. If the row names kinds, all others refuse the setting.
type CheckKeyRule struct {
	Key   string // on the command line; with a final dot, a name follows
	Field string // in CheckInput
	// Kinds apply the setting wherever they run, and ExternalKinds only for external services.
	Kinds, ExternalKinds []CheckKind

	ignoredBy []CheckKind      // these accept it without an effect, as they always have
	feature   string           // that the node needs
	isSet     func(Check) bool // may be nil for a common setting
}

// CheckKeys returns the table of the settings of checks, except the kind. Callers must not change it.
func CheckKeys() []CheckKeyRule { return checkKeys }

var (
	httpKind      = []CheckKind{HTTPCheck}
	dnsKind       = []CheckKind{DNSCheck}
	tcpKind       = []CheckKind{TCPCheck}
	requestKinds  = []CheckKind{HTTPCheck, GRPCCheck}
	tlsKinds      = []CheckKind{HTTPCheck, GRPCCheck, TCPCheck}
	portlessKinds = []CheckKind{ExecCheck, HealthCheck, TTLCheck}
	pagelessKinds = []CheckKind{ExecCheck, HealthCheck, TTLCheck, TCPCheck}
)

var checkKeys = []CheckKeyRule{
	{Key: "name", Field: "name"},
	{Key: "interval", Field: "interval"},
	{Key: "timeout", Field: "timeout"},
	{Key: "tries", Field: "tries"},
	{Key: "pause", Field: "pause"},
	{Key: "initial-delay", Field: "initialDelay"},
	{
		Key: "start-period", Field: "startPeriod", isSet: func(c Check) bool { return c.StartPeriod > 0 },
		feature: FeatureOCIImages,
	},
	{Key: "fail-after", Field: "failAfter"},
	{Key: "pass-after", Field: "passAfter"},
	{
		Key: "command", Field: "command", isSet: func(c Check) bool { return len(c.Command) > 0 },
		Kinds: []CheckKind{ExecCheck, HealthCheck}, ignoredBy: []CheckKind{HTTPCheck, GRPCCheck, TCPCheck, TTLCheck},
	},
	{
		Key: "port", Field: "port", isSet: func(c Check) bool { return c.Port != 0 },
		Kinds: tlsKinds, ExternalKinds: dnsKind, ignoredBy: portlessKinds,
	},
	{
		Key: "path", Field: "path", isSet: func(c Check) bool { return c.Path != "" },
		Kinds: httpKind, ignoredBy: pagelessKinds,
	},
	{
		Key: "host", Field: "host", isSet: func(c Check) bool { return c.Host != "" },
		Kinds: requestKinds, ExternalKinds: tcpKind, feature: FeatureCheckHost,
	},
	{
		Key: "tls", Field: "tls", isSet: func(c Check) bool { return c.TLS },
		Kinds: requestKinds, ExternalKinds: tcpKind, ignoredBy: pagelessKinds,
	},
	{
		Key: "skip-verify", Field: "skipVerify", isSet: func(c Check) bool { return c.SkipVerify },
		Kinds: requestKinds, ExternalKinds: tcpKind, ignoredBy: pagelessKinds,
	},
	{
		Key: "status", Field: "status", isSet: func(c Check) bool { return c.Status != 0 },
		Kinds: httpKind, ignoredBy: pagelessKinds,
	},
	{
		Key: "body", Field: "body", isSet: func(c Check) bool { return c.Body != "" },
		Kinds: httpKind, ExternalKinds: dnsKind, ignoredBy: pagelessKinds,
	},
	{
		Key: "header.", Field: "headers", isSet: func(c Check) bool { return len(c.Headers) > 0 },
		Kinds: requestKinds, feature: FeatureCheckHeaders,
	},
	{
		Key: "grpc-service", Field: "grpcService", isSet: func(c Check) bool { return c.GRPCService != "" },
		Kinds: []CheckKind{GRPCCheck},
	},
	{
		Key: "cert-days", Field: "certDays", isSet: func(c Check) bool { return c.CertDays != 0 },
		ExternalKinds: tlsKinds,
	},
	{
		Key: "statuses", Field: "statuses", isSet: func(c Check) bool { return len(c.Statuses) > 0 },
		ExternalKinds: httpKind,
	},
	{
		Key: "method", Field: "method", isSet: func(c Check) bool { return c.Method != "" },
		ExternalKinds: httpKind,
	},
	{
		Key: "request-body", Field: "requestBody", isSet: func(c Check) bool { return c.RequestBody != "" },
		ExternalKinds: httpKind,
	},
	{
		Key: "json.", Field: "json", isSet: func(c Check) bool { return len(c.JSON) > 0 },
		ExternalKinds: httpKind,
	},
	{
		Key: "min-bytes", Field: "minBytes", isSet: func(c Check) bool { return c.MinBytes != 0 },
		ExternalKinds: httpKind,
	},
	{
		Key: "query", Field: "query", isSet: func(c Check) bool { return c.Query != "" },
		ExternalKinds: dnsKind,
	},
	{
		Key: "record", Field: "record", isSet: func(c Check) bool { return c.Record != "" },
		ExternalKinds: dnsKind,
	},
}

// IsCommon reports whether every kind of check has the setting.
func (r CheckKeyRule) IsCommon() bool { return r.Kinds == nil && r.ExternalKinds == nil }

// AppliesTo reports whether a setting that is not common has an effect in a kind of check.
func (r CheckKeyRule) AppliesTo(kind CheckKind, isExternal bool) bool {
	if isExternal && slices.Contains(r.ExternalKinds, kind) {
		return true
	}
	return slices.Contains(r.Kinds, kind)
}

// givenKeys returns the rules of the settings that the check has, except the common ones.
func (c Check) givenKeys() (given []CheckKeyRule) {
	for _, rule := range checkKeys {
		if !rule.IsCommon() && rule.isSet(c) {
			given = append(given, rule)
		}
	}
	return given
}

func (c Check) kindRule() (rule CheckKindRule, exists bool) {
	for _, rule := range checkKinds {
		if rule.Kind == c.Kind {
			return rule, true
		}
	}
	return rule, false
}

// IgnoredKeys returns the keys of the settings that a valid check has, and that have no effect.
func (c Check) IgnoredKeys(isExternal bool) (keys []string) {
	for _, rule := range c.givenKeys() {
		if !rule.AppliesTo(c.Kind, isExternal) {
			keys = append(keys, rule.Key)
		}
	}
	return keys
}

// RequiredFeatures returns the features that a node needs to run the check.
func (c Check) RequiredFeatures() (features []string) {
	for _, rule := range checkKeys {
		if rule.feature != "" && rule.isSet(c) {
			features = append(features, rule.feature)
		}
	}
	if rule, _ := c.kindRule(); rule.feature != "" {
		features = append(features, rule.feature)
	}
	return features
}

// validateUse refuses a kind or a setting that the tables do not allow.
func (c Check) validateUse(prefix string, isExternal bool) error {
	kind, exists := c.kindRule()
	switch {
	case !exists:
		var all []CheckKind
		for _, rule := range checkKinds {
			all = append(all, rule.Kind)
		}
		return InvalidField(prefix+".kind", "%q is not a kind of check; use %s", c.Kind, listKinds(all))
	case isExternal && !kind.External:
		return InvalidField(prefix+".kind", "muster runs no commands outside its instances; add a TTL check, and run "+
			"muster service check SERVICE CHECK --every 10s -- COMMAND beside the service")
	case !isExternal && !kind.InInstance:
		return InvalidField(prefix+".kind", "only an external service can have a %s check; use another kind", c.Kind)
	}
	for _, rule := range c.givenKeys() {
		switch field := prefix + "." + rule.Field; {
		case rule.AppliesTo(c.Kind, isExternal), slices.Contains(rule.ignoredBy, c.Kind):
		case rule.AppliesTo(c.Kind, true):
			return InvalidField(field, "a check of the kind %s has this only for an external service; omit it", c.Kind)
		default:
			return InvalidField(field, "only a check of the kind %s has this; omit it",
				listKinds(slices.Concat(rule.Kinds, rule.ExternalKinds)))
		}
	}
	return nil
}

func listKinds(kinds []CheckKind) string {
	var names []string
	for _, kind := range kinds {
		names = append(names, string(kind))
	}
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " or " + names[last]
}
