package phrase

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Counted formats a number with its noun.
func Counted(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// Ago returns the time from t to now in its largest useful unit, or "" for the zero time.
func Ago(now, t time.Time) string {
	if t.IsZero() {
		return ""
	}
	d := max(now.Sub(t), 0)
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%dm", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh", int(d.Hours()))
	}
	return fmt.Sprintf("%dd", int(d.Hours()/24))
}

// Span formats a duration without zero units.
func Span(d time.Duration) string { return ShortDuration(d.String()) }

// ShortDuration removes zero units: 72h0m0s becomes 72h. Other text is unchanged.
func ShortDuration(text string) string {
	if _, err := time.ParseDuration(text); err != nil {
		return text
	}
	if short, ok := strings.CutSuffix(text, "m0s"); ok {
		text = short + "m"
	}
	if short, ok := strings.CutSuffix(text, "h0m"); ok {
		text = short + "h"
	}
	return text
}

// Words joins the words of a command, quoted for a shell where necessary.
func Words(command []string) string {
	quoted := make([]string, len(command))
	for i, word := range command {
		quoted[i] = word
		if word == "" || strings.ContainsAny(word, " \t\n\"'\\$`;&|<>*?()") {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// ShortDigest returns the first 12 digits of a digest.
func ShortDigest(digest string) string { return digest[:min(len(digest), len("sha256:")+12)] }

// Check describes what a check tests.
func Check(c model.Check, servicePort int) string {
	port := cmp.Or(c.Port, servicePort)
	switch c.Kind {
	case model.HTTPCheck:
		scheme := "http"
		if c.TLS {
			scheme = "https"
		}
		if c.Host != "" {
			return fmt.Sprintf("%s :%d%s for %s", scheme, port, c.Path, c.Host)
		}
		return fmt.Sprintf("%s :%d%s", scheme, port, c.Path)
	case model.GRPCCheck:
		return strings.TrimSpace(fmt.Sprintf("grpc :%d %s", port, c.GRPCService))
	case model.DNSCheck:
		return fmt.Sprintf("dns %s %s", c.Record, c.Query)
	case model.TCPCheck:
		if c.TLS {
			return fmt.Sprintf("tcp :%d with tls", port)
		}
		return fmt.Sprintf("tcp :%d", port)
	case model.ExecCheck, model.HealthCheck:
		return strings.ToLower(string(c.Kind)) + " " + Words(c.Command)
	}
	return strings.ToLower(string(c.Kind))
}

// Maintenance describes the maintenance of a service with its end and its reason; empty for nil.
func Maintenance(m *model.Maintenance) string {
	if m == nil {
		return ""
	}
	text := "in maintenance"
	if m.Until != nil {
		text += " until " + m.Until.UTC().Format(time.RFC3339)
	}
	if m.Reason != "" {
		text += ": " + m.Reason
	}
	return text
}

// Restart describes a restart policy.
func Restart(r model.RestartPolicy) string {
	when := strings.ReplaceAll(strings.ToLower(string(r.When)), "_", "-")
	if r.OnCheck {
		when += " and when a check stays CRITICAL"
	}
	switch {
	case r.When == model.RestartNever:
		return when
	case r.Attempts < 0:
		return when + ", without limit"
	}
	return fmt.Sprintf("%s, %s in %s", when, Counted(r.Attempts, "time"), Span(r.Window))
}
