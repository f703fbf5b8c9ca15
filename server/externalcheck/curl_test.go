package externalcheck_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// pages answers as the path and the query of a request say.
func pages() http.Handler {
	mux := http.NewServeMux()
	number := func(r *http.Request, name string) int {
		n, _ := strconv.Atoi(r.FormValue(name))
		return n
	}
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "welcome") })
	mux.HandleFunc("/status", func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(number(r, "code")) })
	mux.HandleFunc("/to", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", r.FormValue("url"))
		w.WriteHeader(max(number(r, "code"), http.StatusMovedPermanently))
	})
	mux.HandleFunc("/hops", func(w http.ResponseWriter, r *http.Request) {
		if left := number(r, "left"); left > 0 {
			http.Redirect(w, r, fmt.Sprint("/hops?left=", left-1), http.StatusFound)
		}
	})
	mux.HandleFunc("/loop", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/loop", http.StatusFound) })
	mux.HandleFunc("/cookie", func(w http.ResponseWriter, r *http.Request) {
		if _, err := r.Cookie("seen"); err != nil {
			http.SetCookie(w, &http.Cookie{Name: "seen", Value: "1"})
			http.Redirect(w, r, "/cookie", http.StatusFound)
		}
	})
	mux.HandleFunc("/empty", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/empty/", http.StatusFound) })
	mux.HandleFunc("/empty/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	mux.HandleFunc("/only-h2", func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 2 {
			w.WriteHeader(http.StatusHTTPVersionNotSupported)
		}
	})
	mux.HandleFunc("/broken-h2", func(_ http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 {
			panic(http.ErrAbortHandler)
		}
	})
	mux.HandleFunc("/hang", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux.HandleFunc("/body", func(w http.ResponseWriter, r *http.Request) {
		if declared := number(r, "declares"); declared > 0 {
			w.Header().Set("Content-Length", strconv.Itoa(declared<<10))
		}
		_, _ = io.WriteString(w, strings.Repeat("x", number(r, "sends")<<10-len(r.FormValue("end")))+r.FormValue("end"))
		_ = http.NewResponseController(w).Flush()
		switch r.FormValue("then") {
		case "hang":
			<-r.Context().Done()
		case "cut":
			panic(http.ErrAbortHandler)
		}
	})
	return mux
}

// target is a URL with what muster says about it. curl has to agree on the site unless differs has the reason.
type target struct {
	url             string
	site, published string // the status, and the cause
	differs         string
}

const (
	passes    = "OK"
	unchecked = "OK UNCHECKED_REDIRECT"
	badStatus = "CRITICAL STATUS"
	badAnswer = "CRITICAL ANSWER"
	badCert   = "CRITICAL CERTIFICATE"
)

func certificateTargets(t *testing.T, plain string) map[string]target {
	https := func(certificate *tls.Certificate) string {
		return "https://" + serve(t, "127.0.0.1", certificate, pages())
	}
	valid, expired := issue(authority, forLoopback(), -day, 90*day), https(issue(authority, forLoopback(), -90*day, -day))
	middle := issue(authority, &x509.Certificate{Subject: pkix.Name{CommonName: "middle"}, IsCA: true}, -day, 200*day)
	alone, chained := issue(middle, forLoopback(), -day, 90*day), issue(middle, forLoopback(), -day, 90*day)
	chained.Certificate = append(chained.Certificate, middle.Leaf.Raw)
	foreign := &x509.Certificate{Subject: pkix.Name{CommonName: "other"}, DNSNames: []string{"other.example"}}
	secure := https(valid)
	return map[string]target{
		"a valid certificate":     {secure, passes, passes, ""},
		"by name":                 {strings.Replace(secure, "127.0.0.1", "localhost", 1), passes, passes, ""},
		"a name below localhost":  {strings.Replace(secure, "127.0.0.1", "shop.localhost", 1), passes, passes, ""},
		"one that expires soon":   {https(issue(authority, forLoopback(), -89*day, day)), passes, passes, ""},
		"an expired one":          {expired, badCert, badCert, ""},
		"one of tomorrow":         {https(issue(authority, forLoopback(), day, 90*day)), badCert, badCert, ""},
		"a self-signed one":       {https(issue(nil, forLoopback(), -day, 90*day)), badCert, badCert, ""},
		"one of another host":     {https(issue(authority, foreign, -day, 90*day)), badCert, badCert, ""},
		"a whole chain":           {https(chained), passes, passes, ""},
		"an incomplete chain":     {https(alone), badCert, badCert, ""},
		"TLS to a plain port":     {strings.Replace(plain, "http", "https", 1), "CRITICAL HANDSHAKE", "CRITICAL HANDSHAKE", ""},
		"no TLS to a secure port": {strings.Replace(secure, "https", "http", 1), badStatus, badStatus, ""},
		"an upgrade":              {plain + "/to?url=" + secure, passes, unchecked, ""},
		"to an expired one":       {plain + "/to?url=" + expired, badCert, unchecked, ""},
		"only HTTP/2":             {secure + "/only-h2", passes, badStatus, ""},
		"broken HTTP/2":           {secure + "/broken-h2", badAnswer, passes, ""},
		"HTTP/2, cut":             {secure + "/body?sends=200&then=cut", badAnswer, passes, ""},
		"IPv6":                    {"http://" + serve(t, "::1", nil, pages()), passes, passes, ""},
		"IPv6 with TLS":           {"https://" + serve(t, "::1", valid, pages()), passes, passes, ""},
		"IPv6, 502":               {"http://" + serve(t, "::1", nil, pages()) + "/status?code=502", badStatus, badStatus, ""},
	}
}

func redirectTargets(t *testing.T, plain, closed string) map[string]target {
	to := func(location string) string { return plain + "/to?url=" + url.QueryEscape(location) }
	other := "http://" + serve(t, "127.0.0.1", nil, pages())
	const login, badRedirect = "a visitor gets a login", "CRITICAL REDIRECT"
	return map[string]target{
		"to a page":             {to("/"), passes, passes, ""},
		"by 308":                {to("/") + "&code=308", passes, passes, ""},
		"to its own URL":        {to(plain + "/status?code=503"), badStatus, badStatus, ""},
		"to a 502":              {to("/status?code=502"), badStatus, badStatus, ""},
		"to a 404":              {to("/missing"), badStatus, unchecked, ""},
		"to a 401":              {to("/status?code=401"), passes, unchecked, login},
		"to a 403 elsewhere":    {to("/status?code=403"), passes, unchecked, login},
		"to a 403 of its path":  {plain + "/empty", badStatus, unchecked, ""},
		"to another server":     {to(other), passes, unchecked, ""},
		"to its 502":            {to(other + "/status?code=502"), badStatus, unchecked, ""},
		"to a closed port":      {to(closed), "CRITICAL REFUSED", unchecked, ""},
		"to a page that hangs":  {to("/hang"), badAnswer, badAnswer, ""},
		"to a cut page":         {to("/body?sends=1&then=cut"), badAnswer, badAnswer, ""},
		"to another scheme":     {to("app://home"), badRedirect, unchecked, ""},
		"to a URL with a space": {to("/?q=a b"), passes, passes, ""},
		"to nowhere":            {plain + "/status?code=302", badRedirect, passes, "a visitor gets no page"},
		"to a choice":           {plain + "/status?code=300", passes, passes, ""},
		"a loop":                {plain + "/loop", badRedirect, unchecked, ""},
		"ten redirects":         {plain + "/hops?left=10", passes, passes, ""},
		"eleven redirects":      {plain + "/hops?left=11", badRedirect, unchecked, "curl follows 50"},
		"a cookie":              {plain + "/cookie", passes, passes, "curl keeps no cookies, unlike a browser"},
	}
}

func answerTargets(t *testing.T, plain, closed string) map[string]target {
	const endless = "muster reads one MiB, and a stream or a download may take longer than a check"
	return map[string]target{
		"200":                    {plain, passes, passes, ""},
		"204":                    {plain + "/status?code=204", passes, passes, ""},
		"304":                    {plain + "/status?code=304", passes, passes, ""},
		"401":                    {plain + "/status?code=401", badStatus, badStatus, ""},
		"403":                    {plain + "/status?code=403", badStatus, badStatus, ""},
		"404":                    {plain + "/missing", badStatus, badStatus, ""},
		"429":                    {plain + "/status?code=429", badStatus, badStatus, ""},
		"500":                    {plain + "/status?code=500", badStatus, badStatus, ""},
		"a closed port":          {closed, "CRITICAL REFUSED", "CRITICAL REFUSED", ""},
		"no answer":              {"http://" + serveBytes(t, ""), badAnswer, badAnswer, ""},
		"another protocol":       {"http://" + serveBytes(t, "SSH-2.0-PRIVATE\r\n"), badAnswer, badAnswer, ""},
		"HTTP/1.0":               {"http://" + serveBytes(t, "HTTP/1.0 200 PRIVATE\r\n\r\nwelcome"), passes, passes, ""},
		"hanging":                {plain + "/hang", badAnswer, badAnswer, ""},
		"a large page":           {plain + "/body?sends=3000", passes, passes, ""},
		"cut early":              {plain + "/body?declares=2&sends=1", badAnswer, badAnswer, ""},
		"cut late":               {plain + "/body?declares=300&sends=200", badAnswer, passes, ""},
		"chunks, cut late":       {plain + "/body?sends=200&then=cut", badAnswer, passes, ""},
		"cut beyond the limit":   {plain + "/body?sends=2000&then=cut", passes, passes, endless},
		"a body hangs early":     {plain + "/body?sends=1&then=hang", badAnswer, badAnswer, ""},
		"a body hangs late":      {plain + "/body?declares=300&sends=200&then=hang", badAnswer, passes, ""},
		"a stream that hangs":    {plain + "/body?sends=200&then=hang", passes, passes, endless},
		"a download that hangs":  {plain + "/body?declares=9000&sends=200&then=hang", passes, passes, endless},
		"a path with a stray %z": {plain + "/%zz", badAnswer, badAnswer, ""},
	}
}

func TestHTTP_AgreesWithCurl(t *testing.T) {
	tier.Require(t, tier.Full, "curl", tier.IPv6)
	plain := "http://" + serve(t, "127.0.0.1", nil, pages())
	listener := listen(t, "127.0.0.2") // no other listener can take its port
	closed := "http://" + listener.Addr().String()
	_ = listener.Close()
	var all sync.WaitGroup
	for _, targets := range []map[string]target{
		certificateTargets(t, plain), redirectTargets(t, plain, closed), answerTargets(t, plain, closed),
	} {
		for name, one := range targets {
			all.Go(func() { t.Run(name, one.compare) })
		}
	}
	all.Wait()
}

func (one target) compare(t *testing.T) {
	scheme, rest, _ := strings.Cut(one.url, "://")
	endpoint, path, _ := strings.Cut(rest, "/")
	check := model.Check{Kind: model.HTTPCheck, TLS: scheme == "https", Path: "/" + path, Timeout: time.Minute}
	if strings.Contains(path, "hang") {
		check.Timeout = 5 * time.Second
	}
	var asSite, asPublished model.CheckResult
	var both sync.WaitGroup
	both.Go(func() { asSite = run(site(endpoint, check)) })
	both.Go(func() { asPublished = run(published(site(endpoint, check))) })
	said, err := exec.Command("curl", "-q", "-fsSL", "--noproxy", "*", "--cacert", os.Getenv("SSL_CERT_FILE"),
		"--max-time", fmt.Sprint(check.Timeout.Seconds()), "-o", os.DevNull, one.url).CombinedOutput()
	both.Wait()
	wantResult(t, asSite, one.site)
	wantResult(t, asPublished, one.published)
	if agrees := (err == nil) == (asSite.Status == model.CheckOK); agrees != (one.differs == "") {
		t.Errorf("muster says %q, and curl %q (%v); the intended difference is %q", asSite.Output, said, err, one.differs)
	}
	for _, private := range []string{"PRIVATE", "?", "/to", "/status", "zz", ".example"} {
		if output := asSite.Output + asPublished.Output; strings.Contains(output, private) {
			t.Errorf("the output has %q: %s", private, output)
		}
	}
}
