package proxy

import (
	"net"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/text/lazy"
)

var challengeToken = lazy.Regexp(`^[A-Za-z0-9_-]{1,256}$`)

func (p *Proxy) serveRequest(w http.ResponseWriter, r *http.Request) {
	x := &exchange{
		ResponseWriter: w,
		proxy:          p,
		request:        r,
		began:          time.Now(),
		deadlines:      deadlines{writer: w},
		host:           normalizeHost(r.Host),
	}
	defer x.release()
	if r.ContentLength != 0 {
		x.request = new(*r) // the server looks at its own body
		x.request.Body = x.watchBody()
	}
	defer p.recorder.recordRequest(x)
	x.admitAndServe()
	for x.hasWaited() {
		if time.Since(x.began) > admissionTime {
			x.writePage(http.StatusServiceUnavailable)
			return
		}
		x.admitAndServe()
	}
}

// admitAndServe answers the request by the present table, unless the request has to wait; see errWaited.
func (x *exchange) admitAndServe() {
	x.beginAdmission()
	if x.answerChallenge() {
		return
	}
	r := x.request
	x.client, x.secure = identifyClient(r, x.table.node.TrustedProxies)
	clean := cleanPath(r.URL.Path)
	x.route = x.table.findRoute(x.host, clean)
	switch {
	case x.route == nil:
		x.writePage(http.StatusNotFound)
	case r.Method == http.MethodConnect, r.URL.Opaque != "":
		x.writePage(http.StatusBadRequest)
	case clean != r.URL.Path && x.route != x.table.findRoute(x.host, r.URL.Path):
		// The app might read the path as that of another route.
		x.redirect((&url.URL{Path: clean, RawQuery: r.URL.RawQuery}).String())
	case !x.passGuards(), x.redirectByPattern():
	case x.route.RedirectTo != "":
		x.redirect(x.route.RedirectTo + stripPath(r.URL, x.route.Path).RequestURI())
	default:
		x.forward()
	}
}

func normalizeHost(host string) string {
	host, _, _ = strings.Cut(host, ":") // no IPv6 address is the name of a site
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// portOf returns the port in a Host header, or "".
func portOf(host string) (port string) {
	if strings.Contains(host, ":") {
		_, port, _ = net.SplitHostPort(host)
	}
	return port
}

// cleanPath resolves a path as the most lenient app would: some read \ as /, or ignore what follows ; in a segment.
func cleanPath(text string) string {
	if strings.ContainsAny(text, `;\`) {
		text = dropParameters(replaceBackslashes(text))
	}
	clean := path.Clean("/" + strings.TrimPrefix(text, "/"))
	if clean != "/" && strings.HasSuffix(text, "/") {
		return clean + "/"
	}
	return clean
}

// stripPath returns a URL without a prefix of its path. The rest keeps its encoding.
func stripPath(u *url.URL, prefix string) *url.URL {
	rest := *u
	rest.Path = strings.TrimPrefix(u.Path, prefix)
	rest.RawPath = strings.TrimPrefix(u.RawPath, prefix)
	return &rest
}

// answerChallenge reports whether the request was one of ACME, or a probe of the server.
func (x *exchange) answerChallenge() bool {
	token, ok := strings.CutPrefix(x.request.URL.Path, routing.ChallengePath)
	if !ok {
		return false
	}
	if site := x.table.Site(x.host); site == nil || !site.ACME {
		return false
	}
	if challengeToken().MatchString(token) {
		x.writeText(http.StatusOK, "text/plain", token+"."+x.table.Thumbprint)
	} else {
		x.writePage(http.StatusNotFound)
	}
	return true
}

// secureHost returns the host for a redirect to HTTPS. If a client has come by port 80, a router also forwards 443.
func (x *exchange) secureHost() string {
	port := portOf(x.request.Host)
	if own := x.table.node.HTTPSPort; own != 443 && (port != "" && port != "80" || x.table.node.HTTPPort == 80) {
		return net.JoinHostPort(x.host, strconv.Itoa(own))
	}
	return x.host
}

func (x *exchange) redirect(to string) {
	x.Header().Set("Location", to)
	x.WriteHeader(http.StatusPermanentRedirect)
}
