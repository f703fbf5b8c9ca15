package pagecheck

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"net/url"
	"strings"

	"github.com/muster-cloud/muster/model"
)

const (
	// MaxBodyBytes limits the part of a body that a probe waits for.
	MaxBodyBytes = 256 << 10
	// maxRedirects is the number after which browsers give up. It also ends a loop that sets new cookies each time.
	maxRedirects = 20
)

// The user agents of probes.
const (
	CheckAgent     = "muster-check"
	RehearsalAgent = "muster-rehearsal"
)

// Visitor requests pages as a browser without a login does through the ingress.
type Visitor struct {
	UserAgent string
	// Route returns the host that gets a URL of the visited domain, or nil if the caller cannot ask it. A host without a
	// name is a forwarded port.
	Route func(*url.URL) *model.Host
	// Send sends one request, which lacks its instance. It returns no status if the app does not answer, and an error if
	// the app could not be asked.
	Send func(model.PageRequest) (model.PageAnswer, error)
}

// Result is the end of a visit.
type Result struct {
	// Status is that of Answer, or StatusMaintenance or StatusLoop. A redirect leads to where the visitor cannot follow.
	Status int
	// OwnStatus is the last HTTP status of the requested URL itself, or StatusLoop.
	OwnStatus int
	Answer    model.PageAnswer
	URL       *url.URL // of Answer
	Moved     bool     // URL is not the requested one
}

// FrontPage returns the URL of the page at a host's own path.
func FrontPage(h model.Host) *url.URL {
	return &url.URL{Scheme: "https", Host: strings.Replace(h.Name, "*", "www", 1), Path: cmp.Or(h.Path, "/")}
}

// Visit requests a page of a host, and follows the redirects within its domain, with the cookies that they set. Its
// errors are those of Send.
func (v Visitor) Visit(h *model.Host, page *url.URL) (Result, error) {
	var result Result
	jar, seen, changesPort := cookieJar{}, map[string]bool{}, false
	for at := page; ; {
		seen[at.String()+" "+jar.header()] = true
		header := v.makeHeader(h, at, addressFor(page))
		if len(jar) > 0 {
			header["Cookie"] = []string{jar.header()}
		}
		answer, err := v.Send(model.PageRequest{Host: *h, URL: at.String(), Header: header})
		if err != nil {
			return Result{}, err
		}
		result.record(answer, at, page)
		jar.store(answer.Cookies)
		next := redirectTarget(at, answer)
		if next == nil {
			return result, nil
		}
		h = v.Route(next)
		if h == nil {
			return result, nil
		}
		changesPort = changesPort || leavesPort(h, at, next)
		at = arrivingURL(h, at, next)
		if !seen[at.String()+" "+jar.header()] && len(seen) <= maxRedirects {
			continue
		}
		if !changesPort { // otherwise visitors may get another answer there
			result.Status, result.OwnStatus = StatusLoop, StatusLoop
		}
		return result, nil
	}
}

func (r *Result) record(answer model.PageAnswer, at, requested *url.URL) {
	r.Status = StatusOf(answer.Status, answer.RetryAfter)
	r.Answer, r.URL = answer, at
	r.Moved = at.RequestURI() != requested.RequestURI()
	if !r.Moved {
		r.OwnStatus = answer.Status
	}
}

// Resolve returns the URL that a page refers to, or nil if that is on another domain.
func Resolve(page *url.URL, reference string) *url.URL {
	to, err := page.Parse(reference)
	if err != nil || !strings.EqualFold(to.Hostname(), page.Hostname()) {
		return nil
	}
	if to.Scheme != "http" && to.Scheme != "https" {
		return nil
	}
	to.Path = cmp.Or(to.Path, "/")
	to.User, to.Fragment = nil, ""
	return to
}

func redirectTarget(at *url.URL, answer model.PageAnswer) *url.URL {
	if !IsRedirect(answer.Status) || answer.Location == "" {
		return nil
	}
	return Resolve(at, answer.Location)
}

// leavesPort reports whether a redirect names a port that a probe does not imitate, such as an ingress at 8443.
func leavesPort(h *model.Host, from, to *url.URL) bool {
	if h.Name == "" {
		return to.Scheme != from.Scheme || to.Port() != from.Port()
	}
	return to.Port() != "" && to.Port() != usualPort(to)
}

// arrivingURL returns the target of a redirect as it reaches the app, after the ingress has redirected to HTTPS.
func arrivingURL(h *model.Host, from, to *url.URL) *url.URL {
	at := new(*to)
	at.Host = from.Host
	if h.Name == "" {
		at.Scheme = from.Scheme
	} else if !h.AllowHTTP {
		at.Scheme = "https"
	}
	return at
}

func usualPort(at *url.URL) string {
	if at.Scheme == "http" {
		return "80"
	}
	return "443"
}

// addressFor gives each page a visitor from a range for documentation. Apps trust a local address more than visitors,
// and a limit for one client would refuse most of a replay.
func addressFor(page *url.URL) string {
	return fmt.Sprint("192.0.2.", 1+crc32.ChecksumIEEE([]byte(page.RequestURI()))%254)
}

// makeHeader has all headers that the ingress adds, because an app may rely on any of them.
func (v Visitor) makeHeader(h *model.Host, at *url.URL, address string) map[string][]string {
	header := map[string][]string{
		"Accept":     {"text/html, application/json;q=0.9, */*;q=0.8"},
		"User-Agent": {v.UserAgent},
	}
	if h.Name == "" {
		return header
	}
	header["X-Forwarded-For"] = []string{address}
	header["X-Real-Ip"] = []string{address}
	header["X-Forwarded-Host"] = []string{at.Host}
	header["X-Forwarded-Proto"] = []string{at.Scheme}
	header["X-Forwarded-Port"] = []string{usualPort(at)}
	if h.StripPath && h.Path != "" {
		header["X-Forwarded-Prefix"] = []string{h.Path}
	}
	return header
}

// Target returns the URL of a request as its replica gets it. INVALID: the request has no URL.
func Target(r model.PageRequest) (*url.URL, error) {
	at, err := url.Parse(r.URL)
	if err != nil {
		return nil, model.Errorf(model.Invalid, "the address of a page is not a URL")
	}
	at.Scheme = "http"
	if r.Host.Protocol == model.HostHTTPS {
		at.Scheme = "https"
	}
	if r.Host.StripPath {
		at.Path = cmp.Or(strings.TrimPrefix(at.Path, r.Host.Path), "/")
		at.RawPath = strings.TrimPrefix(at.RawPath, r.Host.Path)
	}
	return at, nil
}

// AnswerOf returns what a visit needs of the status and the header of a response.
func AnswerOf(status int, header map[string][]string) model.PageAnswer {
	return model.PageAnswer{
		Status:      status,
		ContentType: cmp.Or(header["Content-Type"]...),
		Location:    cmp.Or(header["Location"]...),
		RetryAfter:  cmp.Or(header["Retry-After"]...),
		Cookies:     header["Set-Cookie"],
	}
}

// IsBelow reports whether a path is that of a route, or lies below it.
func IsBelow(path, routePath string) bool { return model.Within(path, routePath) }
