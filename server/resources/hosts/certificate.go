package hosts

import (
	"cmp"
	"crypto/x509"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/net/hostcert"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// ordersPerHour is the limit for one name. Let's Encrypt allows five failures.
const ordersPerHour = 4

// clockTolerance is the time by which the clock of an authority may be ahead of the server's.
const clockTolerance = time.Minute

// certificate is the stored form of a certificate, with the back-off of its orders.
type certificate struct {
	model.HostCertificate
	NotBefore time.Time `json:"notBefore,omitzero"`
	Directory string    `json:"directory,omitempty"` // of the authority that has issued it

	// Orders has the times of the last orders. Each is stored before it is placed, and is one of Failures until it
	// succeeds, so that a server that crashes or takes over keeps to the limits.
	Orders       []time.Time `json:"orders,omitempty"`
	Failures     int         `json:"failures,omitempty"`
	HoldUntil    time.Time   `json:"holdUntil,omitzero"` // as the authority has asked
	ProblemSince time.Time   `json:"problemSince,omitzero"`
	// Misdirected reports that the last probe has failed. A successful one then ends the back-off.
	Misdirected bool `json:"misdirected,omitempty"`
	// OrderedFrom is the authority to which the back-off belongs; empty: the present one.
	OrderedFrom string `json:"orderedFrom,omitempty"`
	// OtherHolds has the time of the earliest order at each former authority.
	OtherHolds map[string]time.Time `json:"otherHolds,omitempty"`
}

// issuer is the public part of the internal authority or of the ACME account.
type issuer struct {
	Root       string `json:"root,omitempty"`
	Thumbprint string `json:"thumbprint,omitempty"`
	// ReplacedAt is the time at which the account took the place of a deactivated one.
	ReplacedAt time.Time `json:"replacedAt,omitzero"`
}

// The keys of the issuers.
const (
	internalIssuer = "internal"
	acmeIssuer     = "acme"
)

func thumbprint(v View) string { return cmp.Or(issuers.Get(v, acmeIssuer), &issuer{}).Thumbprint }

// ownSuffix lets a name have the user's certificate beside the server's.
const ownSuffix = "+own"

func (c *certificate) key() string {
	if c.Source == model.CertificateOwn {
		return c.Name + ownSuffix
	}
	return c.Name
}

func pairOf(v View, c *certificate) hostcert.Pair {
	if c == nil {
		return hostcert.Pair{}
	}
	return unseal[hostcert.Pair](certificates.Row(v, c.key()))
}

// isEarlyAt reports whether a certificate is not valid yet, as after a clock that was ahead has been corrected. It
// stays in use until it is replaced, because it may be the server's clock that is wrong now.
func (c *certificate) isEarlyAt(t time.Time) bool {
	return c != nil && t.Add(clockTolerance).Before(c.NotBefore)
}

// needsEarlierStart reports whether an ACME certificate is early, and was not ordered since the clock was set back.
// Further orders would only use up the authority's limits.
func (c *certificate) needsEarlierStart(now time.Time) bool {
	return c.isEarlyAt(now) && len(c.Orders) > 0 && c.Orders[len(c.Orders)-1].After(now)
}

// validAt reports whether a certificate is issued, and has not expired.
func (c *certificate) validAt(t time.Time) bool {
	return c != nil && c.NotAfter != nil && t.Before(*c.NotAfter)
}

// lapsesAt returns the time from which an issued certificate should have been replaced.
func (c *certificate) lapsesAt() time.Time {
	return c.NotAfter.Add(-min(expiryNotice, c.NotAfter.Sub(c.NotBefore)/6))
}

// isInterim reports whether a certificate of the user's serves only until the server has its successors.
func (c *certificate) isInterim() bool {
	return c != nil && c.Source == model.CertificateOwn && c.RenewAt != nil
}

// earliestOrder returns the time before which not even an operator can order.
func (c *certificate) earliestOrder() time.Time {
	if len(c.Orders) < ordersPerHour {
		return c.HoldUntil
	}
	return base.Later(c.HoldUntil, c.Orders[len(c.Orders)-ordersPerHour].Add(time.Hour))
}

func (c *certificate) setProblem(text string, now time.Time) {
	if c.ProblemSince.IsZero() {
		c.ProblemSince = now
	}
	c.Problem = model.Printable(text, model.MaxReasonBytes)
}

// newCertificate describes a certificate that has at least one name.
func newCertificate(leaf *x509.Certificate, source model.CertificateSource) *certificate {
	c := &certificate{NotBefore: leaf.NotBefore}
	for _, name := range leaf.DNSNames {
		c.Names = append(c.Names, strings.ToLower(name))
	}
	c.Name = c.Names[0]
	c.Source = source
	c.Issuer = model.Printable(cmp.Or(leaf.Issuer.CommonName, leaf.Issuer.String()), model.MaxReasonBytes)
	c.Serial = leaf.SerialNumber.Text(16)
	c.NotAfter = &leaf.NotAfter
	if source != model.CertificateOwn {
		c.RenewAt = new(leaf.NotAfter.Add(-leaf.NotAfter.Sub(leaf.NotBefore) / 3))
	}
	return c
}

// stock chooses the certificates of names.
type stock struct {
	view View
	now  time.Time
	own  map[string]*certificate // by name; of several, the last to expire
}

func newStock(v View, now time.Time) stock {
	s := stock{v, now, map[string]*certificate{}}
	for _, c := range certificates.Tagged(v, state.UsersOwn) {
		for _, name := range c.Names {
			if !s.own[name].validAt(*c.NotAfter) {
				s.own[name] = c
			}
		}
	}
	return s
}

// best returns the certificate that a name uses, or nil. If none is valid, it may have expired or not be issued yet.
func (s stock) best(name string) *certificate {
	candidates := []*certificate{s.own[name], s.own[routing.Wildcard(name)], certificates.Get(s.view, name)}
	for _, c := range candidates {
		if c.validAt(s.now) && !c.isInterim() {
			return c
		}
	}
	for _, c := range candidates {
		if c.validAt(s.now) {
			return c
		}
	}
	return cmp.Or(candidates...)
}

// isUsed reports whether the certificate with a key is the best one of a host.
func (s stock) isUsed(key string) bool {
	for h := range liveHosts(s.view, "") {
		if c := s.best(h.Name); c != nil && c.key() == key {
			return true
		}
	}
	return false
}

// source returns where the next certificate of a name comes from.
func (s stock) source(name string) model.CertificateSource {
	switch c := s.best(name); {
	case c.validAt(s.now) && c.Source == model.CertificateOwn && !c.isInterim():
		return model.CertificateOwn
	case routing.IsInternal(name):
		return model.CertificateInternal
	}
	return model.CertificateACME
}

func (r *Area) directory() string {
	if r.core.ACME == nil {
		return ""
	}
	return r.core.ACME.Directory()
}

// refusal returns why no certificate is ordered for a public name, or "".
func (r *Area) refusal(name string) string {
	switch {
	case base.IsDrill(r.core.View()):
		return "this cluster is a drill, and orders no certificates"
	case strings.HasPrefix(name, "*"):
		return "the server cannot order a certificate for a wildcard"
	case r.directory() == "":
		return "the server has no --acme-directory"
	}
	return r.core.ACME.Refusal(name)
}

// CertificateState returns the state of a certificate in one word, and how much attention it needs.
func (r *Area) CertificateState(shown *model.HostCertificate) (string, model.Severity) {
	c := &certificate{HostCertificate: *shown}
	if stored := certificates.Get(r.core.View(), c.key()); stored != nil && stored.Serial == c.Serial {
		c.NotBefore = stored.NotBefore
	}
	return c.stateAt(r.now())
}

func (c *certificate) stateAt(now time.Time) (string, model.Severity) {
	switch {
	case c.NotAfter == nil && c.Problem != "":
		return "FAILING", model.SeverityCritical
	case c.NotAfter == nil:
		return "ORDERED", model.SeverityBusy
	case !c.validAt(now):
		return "EXPIRED", model.SeverityCritical
	case c.isEarlyAt(now):
		return "NOT_YET_VALID", model.SeverityWarning
	case c.Problem != "":
		return "NOT_RENEWED", model.SeverityWarning
	case !now.Before(c.lapsesAt()):
		return "EXPIRES_SOON", model.SeverityWarning
	}
	return "VALID", model.SeverityOK
}
