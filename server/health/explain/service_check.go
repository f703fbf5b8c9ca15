package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
)

// adviseOnCause says what to do about a failure or a warning of a check that the server runs.
func (w Answer) adviseOnCause(s *model.Service, c model.Check, cause model.CheckCause) {
	advise := func(title, text string) { w.Advise(model.Remedy{Title: title, Text: text}) }
	switch cause {
	case model.CauseName:
		advise("Check the name", "check the DNS records of the host name, and the resolver of the server")
	case model.CauseConnection:
		advise("Check the network", "check that "+s.Address()+" is up, and that no firewall keeps the server out")
	case model.CauseForbidden:
		advise("Change the check", "check an address that the server may connect to, or use a TTL check")
	case model.CauseCertificate:
		advise("Correct the certificate", "renew or correct the certificate, or name its host with host=NAME in the check; "+
			"for a private authority, set SSL_CERT_FILE for the server")
	case model.CauseExpiry:
		advise("Renew the certificate", "renew the certificate, and reload the program that serves it")
	case model.CauseHandshake:
		advise("Check TLS", "check that the port speaks TLS 1.2 or later from its first byte, or remove tls from the check")
	case model.CauseRedirect:
		advise("Correct the redirect", "correct the redirects in the program, or in the proxy in front of it")
	case model.CauseContent:
		advise("Compare the answer", "compare its answer with what the check expects: muster service show "+string(s.ID)+" -o yaml")
	case model.CauseRefused:
		w.logs(s)
		w.adviseOtherPort(s, c)
	default:
		w.logs(s)
	}
}

// hasMissedReport reports whether the TTL check of an external service has expired, rather than got a bad report.
func (w Answer) hasMissedReport(s *model.Service, c model.Check, result model.CheckResult) bool {
	if s.External == nil || c.Kind != model.TTLCheck || result.Status != model.CheckCritical {
		return false
	}
	isOverdue := result.ReportedAt != nil && w.Now.Sub(*result.ReportedAt) > c.Interval
	return isOverdue || !s.External.SilentSince.IsZero()
}

func hasOwnWarning(result model.CheckResult) bool {
	return result.Warning != "" && !result.WarningCause.IsOfServer()
}

// checkWarningOf returns the first warning of a service's checks, such as a certificate that expires soon, or "".
func checkWarningOf(s *model.Service) string {
	if at := slices.IndexFunc(s.CheckResults, hasOwnWarning); at >= 0 {
		return s.CheckResults[at].Warning
	}
	return ""
}

// checkWarnings returns a problem for each check of an external service that has a warning.
func (e Explainer) checkWarnings(s *model.Service) (found []*Finding) {
	if state.IsInMaintenance(s) {
		return nil
	}
	for _, stored := range s.CheckResults {
		if !hasOwnWarning(stored) {
			continue
		}
		f := e.serviceFinding(s, nil, model.SeverityWarning)
		f.Key, f.Code, f.trace = KeyOf(f.Key, problemcode.CheckWarning, stored.Name), problemcode.CheckWarning, nil
		f.Summary = fmt.Sprintf("service %s at %s: %s", Label(s.ID, s.Name), s.Address(), stored.Warning)
		f.Explain = func() *model.Why {
			w := e.Begin(model.KindService, string(s.ID), s.Name, is(f.Code, model.SeverityWarning))
			w.Summary = f.Summary
			w.AddReason("its check %s has found that; a warning changes neither its health nor its entries", stored.Name)
			w.adviseOnCause(s, model.Check{}, stored.WarningCause)
			return w.Why
		}
		found = append(found, f)
	}
	return found
}

// explainPassedChecks adds what the status of an external service's checks does not say.
func (w Answer) explainPassedChecks(s *model.Service) {
	for _, result := range w.Facts.CheckResults(s) {
		if result.Cause == model.CauseUncheckedRedirect {
			w.AddReason("its check %s got %s", result.Name, result.Output)
		}
		if result.Warning != "" {
			w.AddReason("its check %s has a warning: %s", result.Name, result.Warning)
		}
		if hasOwnWarning(result) {
			w.adviseOnCause(s, model.Check{}, result.WarningCause)
		}
	}
}

const mysqlPort = 3306

// warnOfChecks returns a warning for each check that tests less than it seems to, or that may do harm.
func (e Explainer) warnOfChecks(s *model.Service) (warnings []model.Warning) {
	results := e.Facts.CheckResults(s)
	for _, c := range s.Checks {
		if keys := c.IgnoredKeys(s.External != nil); len(keys) > 0 {
			warnings = append(warnings, model.Warning{
				Code:        model.WarnCheckKeyIgnored,
				Message:     fmt.Sprintf("the %s check %s ignores %s", c.Kind, c.Name, strings.Join(keys, ", ")),
				Avoid:       "use a kind of check that has these settings",
				Acknowledge: "remove them from the check",
			})
		}
		if s.External != nil && c.Kind == model.TCPCheck && cmp.Or(c.Port, s.Port) == mysqlPort {
			warnings = append(warnings, model.Warning{
				Code: model.WarnCheckBlocked,
				Message: "MySQL and MariaDB count each run of the TCP check " + c.Name + " as an error, and after 100 of them " +
					"block the server's machine, with its containers",
				Avoid: "use a TTL check, and run muster service check " + s.Name + " " + c.Name +
					" --every 10s -- mysqladmin ping beside the database",
				Acknowledge: "set skip_name_resolve in the database, which then blocks no host",
			})
		}
		isUnchecked := func(r model.CheckResult) bool { return r.Name == c.Name && r.Cause == model.CauseUncheckedRedirect }
		if slices.ContainsFunc(results, isUnchecked) {
			warnings = append(warnings, model.Warning{
				Code:        model.WarnRedirectUnchecked,
				Message:     "the check " + c.Name + " passes by a redirect whose end is not checked, because the service is published",
				Avoid:       "check a path that does not redirect, or follow it as a visitor does, with --register none",
				Acknowledge: "expect the status of the redirect, as in status=302",
			})
		}
	}
	return warnings
}
