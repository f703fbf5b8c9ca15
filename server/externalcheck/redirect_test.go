package externalcheck_test

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/externalcheck"
)

// shop has redirects whose bodies quote their targets, as those of Apache do. It remembers the last request for a page.
type shop struct {
	mu   sync.Mutex
	last string
}

func (s *shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	if code, err := strconv.Atoi(query.Get("code")); err == nil {
		target := query.Get("to")
		if target == "itself" {
			target = r.RequestURI
		}
		w.Header().Set("Location", target)
		w.WriteHeader(code)
		fmt.Fprintf(w, `The document has moved <a href="%s">here</a>.`, target)
		return
	}
	s.mu.Lock()
	s.last = fmt.Sprintf("%s %q %q", r.Method, r.Header.Get("Authorization"), must(io.ReadAll(r.Body)))
	s.mu.Unlock()
	switch r.URL.Path {
	case "/shop/open":
		_, _ = io.WriteString(w, `{"name": "shop", "status": "UP"}`)
	case "/shop/closed":
		_, _ = io.WriteString(w, "back soon")
	case "/shop/dead":
		w.WriteHeader(http.StatusBadGateway)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// takeRequest returns the method, credentials and body of the last request for a page, and forgets them.
func (s *shop) takeRequest() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.last
	s.last = ""
	return last
}

func redirect(code int, target string) string {
	return fmt.Sprintf("/shop?code=%d&to=%s", code, url.QueryEscape(target))
}

// key is a setting of a check, and the same demand in terms that other tools understand.
type key struct {
	check   model.Check
	follows bool
	codes   []int  // of the last answer
	pattern string // in its body
}

func codesBetween(from, to int) (codes []int) {
	for code := from; code <= to; code++ {
		codes = append(codes, code)
	}
	return codes
}

// keysFor returns the keys to try on a redirect with some status code.
func keysFor(code int) map[string]key {
	success, token := codesBetween(200, 299), []model.CheckHeader{{Name: "Authorization", Value: "Bearer token"}}
	return map[string]key{
		"none":                {model.Check{}, true, success, ""},
		"body":                {model.Check{Body: "shop"}, true, success, "shop"},
		"json":                {model.Check{JSON: model.Map{"status": "UP"}}, true, success, `"status": "UP"`},
		"min-bytes":           {model.Check{MinBytes: 20}, true, success, ".{20}"},
		"header":              {model.Check{Headers: token}, true, success, ""},
		"HEAD":                {model.Check{Method: "HEAD"}, true, success, ""},
		"POST":                {model.Check{Method: "POST", RequestBody: "a=1"}, true, success, ""},
		"POST and body":       {model.Check{Method: "POST", RequestBody: "a=1", Body: "shop"}, true, success, "shop"},
		"a wide range":        {model.Check{Statuses: []string{"200-399"}}, true, success, ""},
		"a list":              {model.Check{Statuses: []string{"200", strconv.Itoa(code), "404"}}, true, []int{200, 404}, ""},
		"its status":          {model.Check{Status: code}, false, []int{code}, ""},
		"its status and body": {model.Check{Status: code, Body: "open"}, false, []int{code}, "open"},
		"only redirects":      {model.Check{Statuses: []string{"301-303", "307"}}, false, []int{301, 302, 303, 307}, ""},
		"status 200":          {model.Check{Status: 200}, false, []int{200}, ""},
		"only successes":      {model.Check{Statuses: []string{"200-299"}}, false, success, ""},
	}
}

// pair is a redirect with a key, and what muster has made of them.
type pair struct {
	key
	code         int
	keyName, url string
	leavesOrigin bool
	result       model.CheckResult
	request      string // as shop.takeRequest returns it
}

var redirectCodes = []int{301, 302, 303, 307, 308}

// forEachPair runs a check for every pair of a redirect and a key, and then compare.
func forEachPair(t *testing.T, s *shop, compare func(*testing.T, pair)) {
	endpoint, other := serve(t, "127.0.0.1", nil, s), "http://"+serve(t, "127.0.0.1", nil, s)
	targets := map[string]string{
		"a page":               "/shop/open",
		"another page":         "/shop/closed",
		"a 502":                "/shop/dead",
		"a 404":                "/shop/missing",
		"a loop":               "itself",
		"a 307 and a page":     redirect(307, "/shop/open"),
		"a 302 and a 502":      redirect(302, "/shop/dead"),
		"another server":       other + "/shop/open",
		"another server's 502": other + "/shop/dead",
	}
	for _, code := range redirectCodes {
		for targetName, target := range targets {
			for keyName, one := range keysFor(code) {
				t.Run(fmt.Sprint(code, " to ", targetName, " with ", keyName), func(t *testing.T) {
					one.check.Kind, one.check.Path = model.HTTPCheck, redirect(code, target)
					s.takeRequest()
					result := run(site(endpoint, one.check))
					compare(t, pair{
						key:          one,
						code:         code,
						keyName:      keyName,
						url:          "http://" + endpoint + one.check.Path,
						leavesOrigin: strings.HasPrefix(target, other),
						result:       result,
						request:      s.takeRequest(),
					})
				})
			}
		}
	}
}

func (p pair) curlArguments() []string {
	arguments := []string{"-q", "-s", "--noproxy", "*", "--max-time", "60", "--write-out", "\n%{http_code}", p.url}
	if p.follows {
		arguments = append(arguments, "--location")
	}
	switch p.check.Method {
	case http.MethodHead:
		arguments = append(arguments, "--head")
	case http.MethodPost:
		arguments = append(arguments, "--data", p.check.RequestBody)
	}
	for _, header := range p.check.Headers {
		arguments = append(arguments, "--header", header.Name+": "+header.Value)
	}
	return arguments
}

func TestHTTP_AgreesWithCurlOnEachRedirectAndKey(t *testing.T) {
	tier.Require(t, tier.Full, "curl", tier.IPv6)
	s := &shop{}
	forEachPair(t, s, func(t *testing.T, p pair) {
		output, err := exec.Command("curl", p.curlArguments()...).Output()
		end := strings.LastIndex(string(output), "\n")
		body, code := output[:end], must(strconv.Atoi(string(output[end+1:])))
		isGood := err == nil && slices.Contains(p.codes, code) && regexp.MustCompile(p.pattern).Match(body)
		if isGood != (p.result.Status == model.CheckOK) {
			t.Errorf("muster says %s %q, and curl got %d %q (%v)", p.result.Status, p.result.Output, code, body, err)
		}
		want := s.takeRequest()
		if p.leavesOrigin { // curl sends the body of a POST to any server
			want = strings.Replace(want, "a=1", "", 1)
		}
		if p.request != want {
			t.Errorf("the page got %s from muster, want %s", p.request, want)
		}
	})
}

func TestHTTP_KeysHideNoDeadPageOfAnUnpublishedService(t *testing.T) {
	endpoint := serve(t, "127.0.0.1", nil, &shop{})
	dead, nowhere := redirect(301, "/shop/dead"), redirect(302, "")
	for name, c := range map[string]struct {
		check                   model.Check
		site, output, published string
	}{
		"a keyword in the link": {model.Check{Path: dead, Body: "shop"}, badStatus, "502", passes},
		"a wide range":          {model.Check{Path: dead, Statuses: []string{"200-399"}}, badStatus, "502", passes},
		"POST":                  {model.Check{Path: dead, Method: "POST"}, badStatus, "502", passes},
		"no Location":           {model.Check{Path: nowhere}, "CRITICAL REDIRECT", "no Location", passes},
		"no Location, expected": {model.Check{Path: nowhere, Status: 302}, passes, "302", passes},
		"status 200": {
			model.Check{Path: redirect(301, "/shop/open"), Status: 200}, badStatus, "expect statuses=200,301", badStatus,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.check.Kind = model.HTTPCheck
			wantResult(t, run(site(endpoint, c.check)), c.site, c.output)
			wantResult(t, run(published(site(endpoint, c.check))), c.published)
		})
	}
}

// serveRedirectToApp serves a web server that redirects to its application, which hangs until it is told to answer.
func serveRedirectToApp(t *testing.T) (endpoint string, answers *atomic.Bool) {
	answers = new(atomic.Bool)
	pages := http.NewServeMux()
	pages.Handle("/{$}", http.RedirectHandler("/shop", http.StatusFound))
	pages.HandleFunc("/shop", func(_ http.ResponseWriter, r *http.Request) {
		if !answers.Load() {
			<-r.Context().Done()
		}
	})
	return serve(t, "127.0.0.1", nil, pages), answers
}

func TestHTTP_APublishedServiceFailsIfThePageBehindItsRedirectHangs(t *testing.T) {
	t.Parallel()
	endpoint, _ := serveRedirectToApp(t)

	result := run(published(site(endpoint, model.Check{Kind: model.HTTPCheck, Timeout: time.Second})))

	wantResult(t, result, "CRITICAL ANSWER", "after that redirect: timed out")
}

// The page may always have been slower than the timeout, and an upgrade must not empty a name in the feed.
func TestHTTP_AnOldCheckOnlyWarnsUntilItHasFollowedItsRedirectInTime(t *testing.T) {
	t.Parallel()
	endpoint, answers := serveRedirectToApp(t)
	checks := published(site(endpoint, model.Check{Kind: model.HTTPCheck, Timeout: time.Second}))
	checks.Service.CheckResults = []model.CheckResult{{Name: "c", Status: model.CheckOK}}
	runAfterRestart := func() model.CheckResult {
		checks.Service.CheckResults = []model.CheckResult{run(checks)}
		return checks.Service.CheckResults[0]
	}

	wantResult(t, runAfterRestart(), unchecked, "the page behind its redirect fails")
	answers.Store(true)
	wantResult(t, runAfterRestart(), passes)
	answers.Store(false)
	wantResult(t, runAfterRestart(), "CRITICAL ANSWER")
}

func TestHTTP_RejectedCredentialsAreNoLogin(t *testing.T) {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if target := r.FormValue("to"); target != "" {
			http.Redirect(w, r, target, http.StatusMovedPermanently)
			return
		}
		if r.URL.Path == "/upgraded" && r.TLS == nil {
			http.Redirect(w, r, "https://shop.example"+r.RequestURI, http.StatusPermanentRedirect)
			return
		}
		w.WriteHeader(http.StatusUnauthorized)
	})
	plain := serve(t, "127.0.0.1", nil, handler)
	w := &world{
		names: map[string]string{"shop.example": "127.0.0.1"},
		listeners: map[string]string{
			"80":   plain,
			"9000": plain,
			"443":  serve(t, "127.0.0.1", issue(authority, forLoopback(), -day, 90*day), handler),
		},
	}
	for name, c := range map[string]struct{ header, target, want, output string }{
		"a token, and an upgrade":  {"Authorization", "https://shop.example/api", badStatus, "rejected the credentials"},
		"a key, and a slash":       {"X-Api-Key", "/api/", badStatus, "rejected the credentials"},
		"no credentials":           {"accept", "https://shop.example/api", passes, "401"},
		"another path":             {"Authorization", "/login", passes, "401"},
		"a server that got no key": {"Authorization", "http://shop.example:9000/api", passes, "401"},
	} {
		t.Run(name, func(t *testing.T) {
			headers := []model.CheckHeader{{Name: c.header, Value: "expired"}}
			checks := site("shop.example:80", model.Check{Kind: model.HTTPCheck, Path: "/api?to=" + c.target, Headers: headers})
			result, _ := runWith(externalcheck.Network(w.dial).NewChecker, checks)
			wantResult(t, result, c.want, c.output)
		})
	}
	for name, c := range map[string]struct{ method, path, body, want string }{
		"a token in the query":   {http.MethodGet, "/upgraded?token=expired", "", badStatus},
		"a token in the body":    {http.MethodPost, "/upgraded", "token=expired", badStatus},
		"a POST without a body":  {http.MethodPost, "/upgraded", "", passes},
		"a body that is dropped": {http.MethodPost, "/api?to=/api/", "token=expired", passes},
	} {
		t.Run(name, func(t *testing.T) {
			check := model.Check{Kind: model.HTTPCheck, Path: c.path}
			check.Method, check.RequestBody = c.method, c.body
			result, _ := runWith(externalcheck.Network(w.dial).NewChecker, site("shop.example:80", check))
			wantResult(t, result, c.want, "401")
		})
	}
}
