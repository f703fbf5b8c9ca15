package model

import (
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The limits of the checks of external services.
const (
	MaxExternalTTL       = 370 * 24 * time.Hour
	MaxCheckBodyBytes    = 1 << 20 // that are read of an answer
	MaxCheckRequestBytes = 8 << 10
	MaxCheckConditions   = 16 // statuses, JSON fields, and the names in the path of each
	MaxCertDays          = 365
)

// CheckCause says what a run of an external service's check has found wrong.
type CheckCause string

// The causes of failures and warnings.
const (
	CauseName        CheckCause = "NAME"        // the host name does not resolve
	CauseForbidden   CheckCause = "FORBIDDEN"   // the server may not connect to the address
	CauseRefused     CheckCause = "REFUSED"     // nothing listens on the port
	CauseConnection  CheckCause = "CONNECTION"  // no connection was made
	CauseHandshake   CheckCause = "HANDSHAKE"   // TLS has failed, but not for the certificate
	CauseCertificate CheckCause = "CERTIFICATE" // it is not valid
	CauseAnswer      CheckCause = "ANSWER"      // it is missing, late, malformed or incomplete
	CauseStatus      CheckCause = "STATUS"
	CauseRedirect    CheckCause = "REDIRECT" // it is invalid, or does not end
	CauseContent     CheckCause = "CONTENT"  // the answer lacks what the check expects

	CauseExpiry            CheckCause = "EXPIRY"             // the certificate expires soon
	CauseUncheckedRedirect CheckCause = "UNCHECKED_REDIRECT" // a published service has passed by a redirect
	CauseCannotPing        CheckCause = "CANNOT_PING"        // the server may open no ICMP socket
	CauseOutOfFiles        CheckCause = "OUT_OF_FILES"       // the server had no file descriptor for the run
)

// IsOfServer reports whether the server could not run the check, so that the cause says nothing about the service.
func (c CheckCause) IsOfServer() bool { return c == CauseCannotPing || c == CauseOutOfFiles }

// PingSysctl is the command that lets every user of a machine send ICMP echoes.
const PingSysctl = `sysctl -w net.ipv4.ping_group_range="0 2147483647"`

// ResponseTimes has the durations of one check over time.
type ResponseTimes struct {
	Check  string               `json:"check"`
	Step   time.Duration        `json:"step"`
	Points []*ResponseTimePoint `json:"points"` // oldest first
}

// ResponseTimePoint is the average duration of the runs in one step.
type ResponseTimePoint struct {
	At           time.Time `json:"at"`
	Milliseconds float64   `json:"milliseconds"`
}

// AcceptsStatus reports whether an HTTP status code is among those that the check expects.
func (c Check) AcceptsStatus(code int) bool {
	switch {
	case c.Status != 0:
		return code == c.Status
	case len(c.Statuses) == 0:
		return code >= 200 && code <= 399
	}
	return slices.ContainsFunc(c.Statuses, func(text string) bool {
		from, to, _ := parseStatusRange(text)
		return code >= from && code <= to
	})
}

var statusRangePattern = regexp.MustCompile(`^[1-5]\d\d(-[1-5]\d\d)?$`)

func parseStatusRange(text string) (from, to int, isValid bool) {
	if !statusRangePattern.MatchString(text) {
		return 0, 0, false
	}
	from, _ = strconv.Atoi(text[:3])
	to, _ = strconv.Atoi(text[len(text)-3:])
	return from, to, from <= to
}

func (c *Check) validateStatuses(field string) error {
	if len(c.Statuses) > 0 && c.Status != 0 {
		return InvalidField(field, "the check also has a status; use only one of them")
	}
	return checkList(field, c.Statuses, MaxCheckConditions, func(field, text string) error {
		if _, _, isValid := parseStatusRange(text); !isValid {
			return InvalidField(field, "%.80q is neither a status code nor a range; write 401 or 200-299", text)
		}
		return nil
	})
}

func (c *Check) validateRequest(prefix string) error {
	expectsContent := c.Body != "" || c.MinBytes != 0 || len(c.JSON) > 0
	switch {
	case !slices.Contains([]string{"", "GET", "HEAD", "POST"}, c.Method):
		return InvalidField(prefix+".method", "%.80q is not supported; use GET, HEAD or POST", c.Method)
	case c.Method == "HEAD" && expectsContent:
		return InvalidField(prefix+".method", "the answer to HEAD has no body that the check could test; use GET")
	case c.RequestBody != "" && c.Method != "POST":
		return InvalidField(prefix+".requestBody", "only a POST has one; set the method POST")
	}
	// A request body may have several lines.
	oneLine := strings.NewReplacer("\n", " ", "\r", " ", "\t", " ").Replace(c.RequestBody)
	return CheckText(prefix+".requestBody", oneLine, MaxCheckRequestBytes)
}

func (c *Check) validateJSON(field string) error {
	if len(c.JSON) > MaxCheckConditions {
		return InvalidField(field, "there are %d, at most %d are allowed", len(c.JSON), MaxCheckConditions)
	}
	for _, path := range slices.Sorted(maps.Keys(c.JSON)) {
		names := strings.Split(path, ".")
		if len(names) > MaxCheckConditions || slices.Contains(names, "") || strings.ContainsAny(path, "[]") {
			return InvalidField(field, "%.80q is not a path; write up to 16 names or indexes, as in checks.0.status", path)
		}
		if err := first(CheckText(field, path, MaxReasonBytes), CheckText(field, c.JSON[path], MaxReasonBytes)); err != nil {
			return err
		}
	}
	return nil
}

func (c *Check) validateCertDays(field string) error {
	switch {
	case c.CertDays < 0 || c.CertDays > MaxCertDays:
		return InvalidField(field, "%d is not between 1 and %d", c.CertDays, MaxCertDays)
	case c.CertDays > 0 && !c.TLS && c.Kind != HTTPCheck: // HTTP may be redirected to HTTPS
		return InvalidField(field, "the check sees no certificate; turn on tls")
	}
	return nil
}

var dnsQueryPattern = regexp.MustCompile(`^(\.|[\w-]{1,63}(\.[\w-]{1,63})*\.?)$`)

func (c *Check) validateQuery(prefix string) error {
	if c.Kind != DNSCheck {
		return nil
	}
	records := []string{"A", "AAAA", "CAA", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT"}
	_, err := netip.ParseAddr(c.Query)
	isAddress := err == nil && !strings.Contains(c.Query, "%")
	switch {
	case c.Record != "" && !slices.Contains(records, c.Record):
		return InvalidField(prefix+".record", "%.80q is not supported; use one of %s", c.Record, strings.Join(records, ", "))
	case c.Query == "":
		return InvalidField(prefix+".query", "it is empty; give the name to look up, such as shop.example")
	case isAddress && c.Record != "PTR":
		return InvalidField(prefix+".query", "an IP address has only PTR records; give a name, or the record PTR")
	case isAddress:
	case len(c.Query) > maxAddressBytes, !dnsQueryPattern.MatchString(c.Query):
		return InvalidField(prefix+".query", "%.80q is not a domain name; use one in ASCII, such as shop.example", c.Query)
	}
	return nil
}
