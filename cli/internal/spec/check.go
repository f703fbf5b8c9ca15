package spec

import (
	"strings"
	"time"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/flagvalue"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/internal/text/units"
	"github.com/muster-cloud/muster/model"
)

// ParseCheck reads the value of --check, such as `kind=http path=/healthz interval=5s`.
func ParseCheck(text string) (model.Check, error) {
	var c model.Check
	err := flagvalue.ParseKeyValues("--check", text, []flagvalue.Key{
		{Name: "kind", Set: flagvalue.WordKey(&c.Kind,
			model.HTTPCheck, model.TCPCheck, model.ExecCheck, model.TTLCheck, model.HealthCheck, model.GRPCCheck)},
		{Name: "name", Set: flagvalue.TextKey(&c.Name)},
		{Name: "command", Set: func(value string) (err error) {
			if value == flagvalue.BareValue {
				return exit.UsageError("the value is missing")
			}
			c.Command, err = flagvalue.SplitWords(value, " \t\n")
			return err
		}},
		{Name: "port", Set: flagvalue.NumberKey(&c.Port)},
		{Name: "path", Set: flagvalue.TextKey(&c.Path)},
		{Name: "host", Set: flagvalue.TextKey(&c.Host)},
		{Name: "tls", Set: flagvalue.SwitchKey(&c.TLS)},
		{Name: "skip-verify", Set: flagvalue.SwitchKey(&c.SkipVerify)},
		{Name: "status", Set: flagvalue.NumberKey(&c.Status)},
		{Name: "body", Set: flagvalue.TextKey(&c.Body)},
		{Name: "interval", Set: flagvalue.DurationKey(&c.Interval)},
		{Name: "timeout", Set: flagvalue.DurationKey(&c.Timeout)},
		{Name: "tries", Set: flagvalue.NumberKey(&c.Tries)},
		{Name: "pause", Set: delayKey(&c.Pause)},
		{Name: "initial-delay", Set: delayKey(&c.InitialDelay)},
		{Name: "start-period", Set: delayKey(&c.StartPeriod)},
		{Name: "fail-after", Set: flagvalue.NumberKey(&c.FailAfter)},
		{Name: "pass-after", Set: flagvalue.NumberKey(&c.PassAfter)},
		{Name: "grpc-service", Set: flagvalue.TextKey(&c.GRPCService)},
	}, func(key, value string) bool { return addHeader(&c, key, value) })
	switch {
	case err != nil:
		return c, err
	case c.Kind == "":
		return c, exit.UsageError("--check %s: kind is missing; use kind=http, kind=tcp, kind=exec or kind=ttl",
			output.Quote(text))
	case c.Name == "":
		c.Name = strings.ToLower(string(c.Kind))
	}
	return c, nil
}

// addHeader accepts the keys header.NAME and secret-header.NAME.
func addHeader(c *model.Check, key, value string) bool {
	switch prefix, name, _ := strings.Cut(key, "."); {
	case name == "":
		return false
	case strings.EqualFold(prefix, "header"):
		c.Headers = append(c.Headers, model.CheckHeader{Name: name, Value: value})
	case strings.EqualFold(prefix, "secret-header"):
		c.Headers = append(c.Headers, model.CheckHeader{Name: name, Secret: value})
	default:
		return false
	}
	return true
}

// delayKey is like DurationKey, but accepts zero.
func delayKey(to *time.Duration) func(string) error {
	return func(value string) (err error) {
		*to, err = units.Duration(value)
		return err
	}
}

// ParseRegistration reads the value of --register, such as `cluster=main,protocol=http`.
func ParseRegistration(text string) (model.RegistrationSpec, error) {
	r := model.RegistrationSpec{Annotations: model.Map{}}
	port, priority := 0, 0
	err := flagvalue.ParseKeyValues("--register", text, []flagvalue.Key{
		{Name: "cluster", Set: flagvalue.TextKey(&r.Cluster)},
		{Name: "protocol", Set: flagvalue.TextKey(&r.Protocol)},
		{Name: "service", Set: flagvalue.TextKey(&r.Service)},
		{Name: "address", Set: flagvalue.TextKey(&r.Address)},
		{Name: "port", Set: flagvalue.NumberKey(&port)},
		{Name: "priority", Set: flagvalue.NumberKey(&priority)},
		{Name: "ttl", Set: func(value string) error {
			r.TTL = new(time.Duration)
			if strings.EqualFold(value, "never") {
				*r.TTL = model.RegistrationTTLForever
				return nil
			}
			return flagvalue.DurationKey(r.TTL)(value)
		}},
	}, func(key, value string) bool {
		name, ok := strings.CutPrefix(key, "annotation.")
		if ok && name != "" {
			r.Annotations[name] = value
		}
		return ok && name != ""
	})
	switch {
	case err != nil:
		return r, err
	case r.Cluster == "" || r.Protocol == "":
		return r, exit.UsageError(
			"--register %s: cluster or protocol is missing; write for example cluster=main,protocol=http",
			output.Quote(text))
	}
	if port != 0 {
		r.Port = &port
	}
	if priority != 0 {
		r.Priority = &priority
	}
	return r, nil
}
