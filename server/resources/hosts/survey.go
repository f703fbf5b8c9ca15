package hosts

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	// deliveryTime is the time after which a site counts as delivered although some nodes lack it.
	deliveryTime = 5 * time.Second
	// startTime is the time in which an ingress should report, after the first host or the start of the server.
	startTime = time.Minute
	// expiryNotice is the longest time before its end at which a certificate that is not renewed becomes a problem.
	expiryNotice = 14 * 24 * time.Hour
	namedAtMost  = 3
)

// survey judges hosts at one moment.
type survey struct {
	*Area
	stock   stock
	edition *edition
	outages map[string][]nodeOutage // by host

	serving        []*model.Node
	starting       int      // nodes that take part, and have not reported yet
	absent         []string // the nodes that do not serve, with the reasons
	cutOff         []string // those that get no changes
	oldest, newest int64    // of the tables that serving nodes use
	example        *model.Node
}

func (r *Area) newSurvey(v View) *survey {
	if v.Scope.Project() != "" { // the status of its hosts depends on certificates, which it does not see
		return r.newSurvey(v.Unrestricted())
	}
	s := &survey{Area: r, stock: newStock(v, r.now()), outages: r.feed.listOutages(v, r.now())}
	s.edition, _ = r.feed.current()
	s.findCutOff(v)
	for n := range v.LiveNodes() {
		reason := r.whyNotServing(v, n)
		if reason == "" {
			applied := r.feed.reportOf(n.UID).Applied
			s.oldest = min(cmp.Or(s.oldest, applied), applied)
			s.newest = max(s.newest, applied)
			s.serving = append(s.serving, n)
			s.example = s.serving[0]
			continue
		}
		s.absent = append(s.absent, fmt.Sprintf("%s: %s", n.ID, reason))
		if reason == notStarted {
			s.starting++
			s.example = cmp.Or(s.example, n)
		}
	}
	return s
}

func (s *survey) isDelivered(name string) bool {
	version, known := s.edition.versions[name]
	everywhere := s.starting == 0 && s.oldest >= version.revision
	return known && s.newest >= version.revision && (everywhere || s.stock.now.Sub(version.at) >= deliveryTime)
}

// ingressProblem returns why no node answers, or "" if one does or is about to.
func (s *survey) ingressProblem() string {
	if len(s.serving) > 0 || s.starting > 0 && s.stock.now.Sub(s.firstPublished()) < startTime {
		return ""
	}
	return "no node serves domains (" + cmp.Or(joinSome(s.absent, "; "), "the cluster has no node") + ")" +
		s.describeCutOff()
}

func (s *survey) firstPublished() time.Time {
	if first := s.edition.firstAt; len(s.edition.versions) > 0 && first.Before(s.stock.now) {
		return first
	}
	return s.stock.now
}

func joinSome(texts []string, separator string) string {
	if more := len(texts) - namedAtMost; more > 0 {
		return fmt.Sprintf("%s%sand %d more", strings.Join(texts[:namedAtMost], separator), separator, more)
	}
	return strings.Join(texts, separator)
}

// certificateProblem returns why a name has no valid certificate or is about to lose it, and what to do. Both are empty
// if all is well, and during the first order.
func (r *Area) certificateProblem(s stock, name string) (problem, advice string) {
	c := s.best(name)
	source := s.source(name)
	ordered := orderedCertificate(s.view, name)
	const addOwn = "add a certificate of your own with muster cert add"
	lapsing := ""
	if c != nil && c.NotAfter != nil && !s.now.Before(c.lapsesAt()) {
		lapsing = "its certificate is valid only until " + formatTime(*c.NotAfter)
	}
	switch {
	case c.isEarlyAt(s.now):
		return "its certificate is valid only from " + formatTime(c.NotBefore),
			"check the clock of the server, which replaces the certificates that it has issued or ordered"
	case source == model.CertificateInternal, lapsing == "" && c.validAt(s.now) && c.Failures == 0 &&
		(!c.isInterim() || ordered.Problem == ""):
		return "", ""
	case source == model.CertificateOwn:
		return lapsing, "replace it with muster cert add"
	case r.refusal(name) != "":
		return cmp.Or(lapsing, "it gets no certificate") + ": " + r.refusal(name),
			addOwn + ", or use a name that ends in .internal or .localhost"
	case ordered.Problem != "":
		return ordered.Problem, fmt.Sprintf("correct the cause; the next order is at %s, or after muster cert renew %s",
			formatTime(*cmp.Or(ordered.RetryAt, &s.now)), name)
	case lapsing != "":
		return lapsing, "see muster host nodes: an order needs a node that answers"
	}
	return "", ""
}

// describeHost returns a copy of a host with its computed fields.
func (s *survey) describeHost(stored *model.Host) *model.Host {
	h := new(*stored)
	h.URL = s.linkTo(h)
	c := s.stock.best(h.Name)
	if c != nil {
		h.Certificate = &c.HostCertificate
	}
	h.Status, h.StatusReason = s.judgeHost(h, c)
	if deferred := whyDeferred(s.stock.view, h); deferred != "" {
		h.StatusReason = strings.TrimPrefix(h.StatusReason+"; "+deferred, "; ")
	}
	h.State, h.StateReason = s.judgeRequests(h)
	h.Severity = severityOfDomain(s.stock.view, h)
	h.FrontPageNote = frontPageNote(s.stock.view, h)
	return h
}

func (s *survey) judgeHost(h *model.Host, c *certificate) (model.HostStatus, string) {
	v := s.stock.view
	row := storedHosts.Row(v, keyOf(h))
	valid := c.validAt(s.stock.now) && !c.isEarlyAt(s.stock.now)
	if row == nil || !isLive(v, h) {
		return model.HostFailing, "it was removed"
	}
	if s.core.Hub == nil { // a past state, which has no reports of nodes
		observed := state.ObservationOf(row)
		return observed.Status, observed.Reason
	}
	refusal, _ := s.whyRefused(h)
	switch problem, _ := s.certificateProblem(s.stock, h.Name); {
	case isShielded(h) && isAboutToOpen(v, h):
		return model.HostPending, "its update is being rolled out"
	case refusal != "":
		return model.HostFailing, refusal
	case isConsole(h) && s.core.Keyless:
		return model.HostFailing, keylessConsole
	case s.ingressProblem() != "":
		return model.HostFailing, s.ingressProblem()
	case !valid && problem != "":
		return model.HostFailing, problem
	case !valid:
		return model.HostPending, "its certificate is being ordered"
	case !s.edition.hasSettings(row),
		s.edition.state < base.ValueOrZero(certificates.Row(v, c.key())).Revision,
		!s.isDelivered(h.Name):
		return model.HostPending, "the nodes are about to get its settings"
	}
	return model.HostReady, s.describeLag(h.Name)
}

// linkTo prefers plain HTTP where a browser would warn. It omits the port of an ACME name, which must lead to 443.
func (s *survey) linkTo(h *model.Host) string {
	http, https := cmp.Or(s.example, &model.Node{}).IngressPorts()
	scheme, port, usual := "https://", https, 443
	if h.AllowHTTP && routing.IsInternal(h.Name) {
		scheme, port, usual = "http://", http, 80
	}
	address := h.Name
	if port != 0 && port != usual && s.stock.source(h.Name) != model.CertificateACME {
		address += ":" + strconv.Itoa(port)
	}
	return scheme + address + cmp.Or(h.Path, "/")
}

// Expiries returns the end of the certificate that each name uses.
func (r *Area) Expiries() map[string]time.Time {
	s := newStock(r.core.View(), r.now())
	ends := map[string]time.Time{}
	for h := range liveHosts(s.view, "") {
		if c := s.best(h.Name); c != nil && c.NotAfter != nil {
			ends[h.Name] = *c.NotAfter
		}
	}
	return ends
}
