package proxy_test

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/muster-cloud/muster/agent/internal/proxy"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/test/testcert"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func network(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }

func TestRoutes(t *testing.T) {
	s := newSite(t, echo)
	s.record.ACME = true
	s.setRoutes(
		routing.Route{Path: "/admin", App: "app-1", AllowFrom: network("192.0.2.0/24")},
		routing.Route{Path: "/api", App: "app-1", StripPath: true, AllowHTTP: true},
		routing.Route{Path: "/old", App: "app-1", RedirectTo: "https://new.internal/x"},
		routing.Route{Path: "/off", App: "app-2", Stopped: true},
		routing.Route{App: "app-1"},
	)
	for url, want := range map[string]string{
		home + "/a//b%2Fc;v?x=1;y=%":  "/a//b%2Fc;v?x=1;y=%",
		home + "/api/a%2Fb?q":         "/a%2Fb?q",
		home + "/api":                 "/",
		home + "/apiary":              "/apiary",
		home + "/old/a?q":             "to https://new.internal/x/a?q",
		home + "/off":                 "503",
		home + "/admin/":              "403",
		home + "/%61dmin":             "403",
		home + "//admin":              "to /admin",
		home + "/x/%2e%2e/admin/":     "to /admin/",
		home + "/x/..;/admin":         "to /admin",
		home + "/admin/../x":          "to /x",
		"http://SHOP.internal./api/a": "/a",
		"http://shop.internal/a?q":    "to https://shop.internal/a?q",
		"http://other.internal/":      "404",

		"http://shop.internal" + routing.ChallengePath + "a-B_1": "a-B_1.thumb",
		"http://shop.internal" + routing.ChallengePath + "<b>":   "404",
		"http://other.internal" + routing.ChallengePath + "a":    "404",
	} {
		expect(t, url, s.get(url), want)
	}
	s.Configure(proxy.Settings{HTTPPort: 8880, HTTPSPort: 8443})
	expect(t, "other ports", s.get("http://shop.internal:8880/"), "to https://shop.internal:8443/")
	expect(t, "behind a router", s.get("http://shop.internal/"), "to https://shop.internal/")
	page := string(must(io.ReadAll(s.open("http://a&b.internal/", nil, "Accept", "text/html").Body)))
	expect(t, page, strings.Contains(page, "Error 404 · a&amp;b.internal"), true)
}

func TestCertificates(t *testing.T) {
	s := newSite(t)
	shakesHands := func(name, root string, protocols ...string) bool {
		conn := tls.Client(dial(s.secure), &tls.Config{ServerName: name, RootCAs: testcert.Pool(root), NextProtos: protocols})
		defer conn.Close()
		return conn.Handshake() == nil
	}
	expect(t, "the first", shakesHands(host, s.record.Chain), true)
	challenge, key := testcert.New(t, host)
	s.record.Challenge = challenge + key
	s.record.Chain, s.record.Key = testcert.New(t, host)
	s.setRoutes()
	expect(t, "the renewed", shakesHands(host, s.record.Chain), true)
	expect(t, "the challenge", shakesHands(host, challenge, "acme-tls/1"), true)
	s.record.Name = "*." + host
	s.record.Chain, s.record.Key = testcert.New(t, s.record.Name)
	expect(t, "an unknown name", shakesHands("a."+host, s.record.Chain), false)
	s.setRoutes()
	expect(t, "a wildcard", shakesHands("a."+host, s.record.Chain), true)
}

func TestLogin(t *testing.T) {
	s := newSite(t, echo)
	setPassword := func(password string) {
		hash := must(bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost))
		s.setRoutes(routing.Route{App: "app-1", Users: map[string]string{"ann": string(hash)}})
	}
	as := func(login string) string {
		return s.get(home, "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)), "Show", "X-Forwarded-User Authorization")
	}
	setPassword("one")
	expect(t, "none", s.get(home), "401")
	expect(t, "right", as("ann:one"), "/|ann|")
	expect(t, "wrong", as("ann:two"), "401")
	expect(t, "another user", as("bob:one"), "401")
	setPassword("two")
	expect(t, "the previous password", as("ann:one"), "401")
}

func TestForwardingHeaders(t *testing.T) {
	s := newSite(t, echo)
	headers := []string{
		"X-Forwarded-For", "192.0.2.1, 192.0.2.2, 127.0.0.9", "X-Real-IP", "192.0.2.1", "X-Forwarded-Proto", "https",
		"X_Forwarded_For", "192.0.2.1", "Forwarded", "for=192.0.2.1", routing.SecretHeader, "x", "Connection", "X-Real-IP",
		"Show", "X-Forwarded-For X-Real-IP X-Forwarded-Proto X_Forwarded_For Forwarded " + routing.SecretHeader,
	}
	const preamble = "PROXY TCP4 192.0.2.3 192.0.2.4 1 80\r\n" +
		"GET / HTTP/1.0\r\nHost: shop.internal\r\nX-Forwarded-For: 192.0.2.1\r\nShow: X-Real-IP\r\n\r\n"
	expect(t, "forged", s.get(home, headers...), "/|127.0.0.1|127.0.0.1|https|||")
	expect(t, "a forged scheme", s.get("http://"+host, headers...), "to "+home+"/")
	expect(t, "a forged preamble", s.sendText(preamble)[9:12], "400")
	s.Configure(proxy.Settings{TrustedProxies: network("127.0.0.0/8")})
	expect(t, "trusted", s.get("http://"+host, headers...), "/|192.0.2.2|192.0.2.2|https|||")
	s.setRoutes(routing.Route{App: "app-1", AllowHTTP: true, AllowFrom: network("192.0.2.3/32")})
	expect(t, "a trusted preamble", strings.HasSuffix(s.sendText(preamble), "/|192.0.2.3"), true)
}

func TestConsole(t *testing.T) {
	s := newSite(t)
	s.Configure(proxy.Settings{Server: must(url.Parse(startReplica(t, echo).URL))})
	s.setRoutes(routing.Route{Console: true})
	shown := routing.SecretHeader + " " + routing.ClientHeader + " " + routing.HostHeader
	expect(t, "headers", s.get(home+"/graphql", "Show", shown, routing.ClientHeader, "192.0.2.1"), "/graphql|secret|127.0.0.1|"+host)
}

func TestProtocolsOfReplicas(t *testing.T) {
	tell := func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto, " ", r.Host) }
	s := newSite(t, tell)
	s.setRoutes(routing.Route{App: "app-1", Protocol: routing.H2C})
	expect(t, "h2c", s.get(home), "HTTP/2.0 "+host)
	secure := httptest.NewTLSServer(http.HandlerFunc(tell))
	defer secure.Close()
	s.setReplica(1, secure.Listener.Addr(), directory.Published)
	s.setRoutes(routing.Route{App: "app-1", Protocol: routing.HTTPS})
	expect(t, "https", s.get(home), "HTTP/1.1 "+host)
}

func TestCompression(t *testing.T) {
	text := strings.Repeat("text ", 10_000)
	s := newSite(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.URL.Path[1:])
		fmt.Fprint(w, text)
	})
	for kind, want := range map[string]bool{"text/html": true, "image/svg+xml": true, "image/png": false, "text/event-stream": false} {
		for range 30 { // more than there are compressors
			r := s.open(home+"/"+kind, nil)
			expect(t, kind, r.Uncompressed, want)
			expect(t, kind, summarize(r), text)
		}
	}
	expect(t, "refused", s.get(home+"/text/html", "Accept-Encoding", "br, gzip;q=0"), text)
}

func TestGRPC_StreamsBothWaysWithTrailers(t *testing.T) {
	s := newSite(t, func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		for lines := bufio.NewScanner(r.Body); lines.Scan(); w.(http.Flusher).Flush() {
			fmt.Fprintln(w, r.Proto, r.Header.Get("Te"), lines.Text())
		}
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "5")
	})
	s.transport.ForceAttemptHTTP2 = true
	body, send := io.Pipe()
	r := s.open(home, body, "Content-Type", "application/grpc", "Te", "trailers")
	for i := range 3 {
		fmt.Fprintln(send, i)
		expect(t, "message", must(bufio.NewReader(r.Body).ReadString('\n')), fmt.Sprintln("HTTP/2.0 trailers", i))
	}
	send.Close()
	summarize(r)
	expect(t, "trailer", r.Trailer.Get("Grpc-Status"), "5")
}

func TestRecords(t *testing.T) {
	s := newSite(t, echo)
	s.get(home+"/a%0Ab?token=secret", "User-Agent", `say "hi"`)
	s.get("http://" + host)
	s.Shutdown(t.Context())
	r := s.TakeRecords()[0]
	expect(t, "counts", fmt.Sprint(r.App, r.Statuses, r.Latencies), "app-1[0 1 1 0 0] [2 0]")
	line := regexp.MustCompile(`Z 127.0.0.1 "GET https://shop.internal/a%0Ab HTTP/1.1" 200 19 \d+ms app-1-1/i-1 "say \\"hi\\""\n`)
	expect(t, string(r.Log), line.Match(r.Log), true)
	expect(t, "records left", len(s.TakeRecords()), 0)
}

func TestRecords_AreBounded(t *testing.T) {
	tier.Require(t, tier.Full)
	s := newSite(t)
	const requests = 3000
	for range requests {
		s.get("http://"+host, "User-Agent", strings.Repeat("\xff", 600))
	}
	r := s.TakeRecords()[0]
	expect(t, "within 4 MiB", len(r.Log) <= 4<<20+4096, true)
	expect(t, "lines and omissions", strings.Count(string(r.Log), "\n")+r.Unlogged, requests)
}
