package pagecheck_test

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/model"
)

// redirects has the answers of an app as "LOCATION [SET-COOKIE]", by "URL [COOKIES]". All other requests get 200.
type redirects map[string]string

func (all redirects) send(r model.PageRequest) (model.PageAnswer, error) {
	answer, found := all[strings.TrimSpace(r.URL+" "+cmp.Or(r.Header["Cookie"]...))]
	if !found {
		return model.PageAnswer{Status: 200}, nil
	}
	location, cookie, _ := strings.Cut(answer, " ")
	return pagecheck.AnswerOf(302, http.Header{"Location": {location}, "Set-Cookie": {cookie}}), nil
}

func visit(h model.Host, send func(model.PageRequest) (model.PageAnswer, error)) string {
	visitor := pagecheck.Visitor{Send: send, Route: func(at *url.URL) *model.Host {
		if pagecheck.IsBelow(at.Path, "/other") {
			return nil
		}
		return &h
	}}
	result, _ := visitor.Visit(&h, pagecheck.FrontPage(model.Host{Name: "a.test"}))
	return pagecheck.Describe(result.Status) + " at " + result.URL.Path
}

func TestVisit_FollowsRedirectsAsABrowserDoes(t *testing.T) {
	const front, loop = "https://a.test/", "a redirect loop at /"
	for name, c := range map[string]struct {
		app  redirects
		want string
	}{
		"a page that has moved": {redirects{front: "home#top"}, "200 at /home"},
		"another domain":        {redirects{front: "https://b.test/"}, "302 at /"},
		"another service":       {redirects{front: "/other/a"}, "302 at /"},
		"no location":           {redirects{front: ""}, "302 at /"},
		"an ingress at 8443":    {redirects{front: "https://a.test:8443/"}, "302 at /"},
		"to HTTPS again":        {redirects{front: "https://A.test:443"}, loop},
		"to HTTP":               {redirects{front: "http://a.test/"}, loop},
		"there and back":        {redirects{front: "/a", front + "a": "/"}, loop + "a"},
		"a cookie":              {redirects{front: "/ seen=1; Path=/"}, "200 at /"},
		"a cookie in vain":      {redirects{front: "/ seen=1", front + " seen=1": "/ seen=1"}, loop},
		"a deleted cookie":      {redirects{front: "/ seen=1; Max-Age=0"}, loop},
		"an expired cookie":     {redirects{front: "/ seen=1; expires=Thu, 01-Jan-1970 00:00:01 GMT"}, loop},
	} {
		if got := visit(model.Host{Name: "a.test"}, c.app.send); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	if got := visit(model.Host{Name: "a.test", AllowHTTP: true}, redirects{front: "http://a.test/"}.send); got != "200 at /" {
		t.Errorf("a site for plain HTTP: got %s", got)
	}
}

func TestVisit_EndsALoopThatRenewsItsCookie(t *testing.T) {
	requests := 0
	got := visit(model.Host{Name: "a.test"}, func(model.PageRequest) (model.PageAnswer, error) {
		requests++
		return model.PageAnswer{Status: 301, Location: "/", Cookies: []string{fmt.Sprint("session=", requests)}}, nil
	})
	if got != "a redirect loop at /" || requests != 21 {
		t.Errorf("got %s after %d requests", got, requests)
	}
}

func TestVisit_HasTheHeadersOfTheIngress(t *testing.T) {
	for want, h := range map[string]model.Host{
		"192.0.2. 192.0.2. a.test https 443":      {Name: "a.test"},
		"192.0.2. 192.0.2. a.test https 443 /api": {Name: "a.test", Path: "/api", StripPath: true},
		"": {}, // a published port
	} {
		visit(h, func(r model.PageRequest) (model.PageAnswer, error) {
			got := ""
			for name := range strings.FieldsSeq("Real-Ip Forwarded-For Forwarded-Host Forwarded-Proto Forwarded-Port Forwarded-Prefix") {
				got += fmt.Sprintf("%.8s ", http.Header(r.Header).Get("X-"+name))
			}
			if strings.TrimSpace(got) != want {
				t.Errorf("got %q, want %q", got, want)
			}
			return model.PageAnswer{}, nil
		})
	}
}

func TestJudge_BlamesOnlyAPageThatHasWorked(t *testing.T) {
	for want, statuses := range map[pagecheck.Verdict][]int{
		pagecheck.OK:          {200, 204, 304},
		pagecheck.Redirected:  {301, 308},
		pagecheck.Denied:      {401, 403, 404},
		pagecheck.Rejected:    {400, 421, pagecheck.StatusLoop},
		pagecheck.Broken:      {500, pagecheck.StatusOf(503, ""), pagecheck.StatusNone},
		pagecheck.Unsupported: {501, 505},
		pagecheck.Limited:     {429},
		pagecheck.Maintenance: {pagecheck.StatusOf(503, "60")},
	} {
		ofAPI := pagecheck.OK
		if want == pagecheck.Broken {
			ofAPI = want
		}
		for _, status := range statuses {
			got := [...]pagecheck.Verdict{pagecheck.Judge(200, status), pagecheck.Judge(status, status), pagecheck.Judge(404, status)}
			if got != [...]pagecheck.Verdict{want, pagecheck.OK, ofAPI} {
				t.Errorf("%d after 200, itself and 404: got %v, want %v at first", status, got, want)
			}
		}
	}
}
