package check_test

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
)

// An HTTP check passes with a status from 200 to 399, or with exactly the status that it asks for.
func TestHTTP_JudgesTheStatusCode(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/broken", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "broken", http.StatusInternalServerError)
	})
	mux.Handle("/moved", http.RedirectHandler("/broken", http.StatusFound))
	probe := probeFor(startHTTPServer(t, mux.ServeHTTP))
	for _, test := range []struct {
		name  string
		check model.Check
		want  expectedOutcome
	}{
		{
			name:  "success",
			check: model.Check{Kind: model.HTTPCheck},
			want:  expectedOutcome{Status: model.CheckOK, OutputContains: "200 OK in "},
		},
		{
			name:  "a server error",
			check: model.Check{Kind: model.HTTPCheck, Path: "/broken"},
			want:  expectedOutcome{Status: model.CheckCritical, OutputContains: "500 Internal Server Error in "},
		},
		{
			name:  "a server error that the check asks for",
			check: model.Check{Kind: model.HTTPCheck, Path: "/broken", Status: http.StatusInternalServerError},
			want:  expectedOutcome{Status: model.CheckOK, OutputContains: "500 "},
		},
		{
			name:  "success where the check asks for an error",
			check: model.Check{Kind: model.HTTPCheck, Status: http.StatusInternalServerError},
			want:  expectedOutcome{Status: model.CheckCritical, OutputContains: "status 500, got 200 OK"},
		},
		{
			name:  "a redirect, which is not followed",
			check: model.Check{Kind: model.HTTPCheck, Path: "/moved"},
			want:  expectedOutcome{Status: model.CheckOK, OutputContains: "302 Found (redirect to /broken)"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			wantOutcome(t, probe.Run(t.Context(), test.check), test.want)
		})
	}
}

// A check with a Body passes only if the answer contains that text. The output quotes the answer as valid UTF-8.
func TestHTTP_SearchesTheBodyForAText(t *testing.T) {
	probe := probeFor(startHTTPServer(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "all is well\x00\xff\n") // ends with bytes that are no text
	}))

	outcome := probe.Run(t.Context(), model.Check{Kind: model.HTTPCheck, Body: "is well"})
	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckOK, OutputContains: "all is well \uFFFD"})

	outcome = probe.Run(t.Context(), model.Check{Kind: model.HTTPCheck, Body: "is bad"})
	wantOutcome(t, outcome, expectedOutcome{
		Status:         model.CheckCritical,
		OutputContains: `the body does not contain "is bad": 200 OK`,
	})
}

// A server that accepts the request and never answers fails the check at its timeout.
func TestHTTP_FailsAtItsTimeout(t *testing.T) {
	probe := probeFor(startHTTPServer(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))

	outcome := probe.Run(t.Context(), model.Check{Kind: model.HTTPCheck, Timeout: 100 * time.Millisecond})

	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckCritical, OutputContains: "timed out after 100ms"})
}

// A good status is not enough if the body ends before its announced length.
func TestHTTP_FailsIfTheBodyIsCutOff(t *testing.T) {
	probe := probeFor(startHTTPServer(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(w, "fewer than 100 bytes")
	}))

	outcome := probe.Run(t.Context(), model.Check{Kind: model.HTTPCheck})

	wantOutcome(t, outcome, expectedOutcome{
		Status:         model.CheckCritical,
		OutputContains: "200 OK, but its body cannot be read: unexpected EOF",
	})
}

// A check reads only the beginning of a body, so an endless stream passes.
func TestHTTP_PassesWithAnEndlessBody(t *testing.T) {
	probe := probeFor(startHTTPServer(t, func(w http.ResponseWriter, _ *http.Request) {
		chunk := strings.Repeat("x", 64*1024)
		for {
			if _, err := io.WriteString(w, chunk); err != nil {
				return
			}
		}
	}))

	outcome := probe.Run(t.Context(), model.Check{Kind: model.HTTPCheck})

	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckOK, OutputContains: "200 OK in "})
}

// A check with its own port connects there, and fails if that port is closed, although the service answers.
func TestHTTP_FailsIfItsOwnPortIsClosed(t *testing.T) {
	probe := probeFor(startHTTPServer(t, func(http.ResponseWriter, *http.Request) {}))
	closedPort := probeFor(testport.Address(t)).Port // a free port, on which nothing listens

	outcome := probe.Run(t.Context(), model.Check{Kind: model.HTTPCheck, Port: closedPort})

	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckCritical, OutputContains: "connection refused"})
}

// A check uses TLS only if it says so, and then verifies the certificate unless it has SkipVerify.
func TestHTTP_UsesTLSAsTheCheckSays(t *testing.T) {
	answerOK := func(http.ResponseWriter, *http.Request) {}
	plainServer, selfSignedServer := startHTTPServer(t, answerOK), startSelfSignedHTTPSServer(t, answerOK)
	for _, test := range []struct {
		name   string
		server string
		check  model.Check
		want   expectedOutcome
	}{
		{
			name:   "TLS without verification",
			server: selfSignedServer,
			check:  model.Check{Kind: model.HTTPCheck, TLS: true, SkipVerify: true},
			want:   expectedOutcome{Status: model.CheckOK, OutputContains: "200 OK in "},
		},
		{
			name:   "TLS with verification",
			server: selfSignedServer,
			check:  model.Check{Kind: model.HTTPCheck, TLS: true},
			want:   expectedOutcome{Status: model.CheckCritical, OutputContains: "certificate"},
		},
		{
			name:   "TLS to a plain server",
			server: plainServer,
			check:  model.Check{Kind: model.HTTPCheck, TLS: true, SkipVerify: true},
			want:   expectedOutcome{Status: model.CheckCritical, OutputContains: "does not look like a TLS handshake"},
		},
		{
			name:   "plain HTTP to a TLS server",
			server: selfSignedServer,
			check:  model.Check{Kind: model.HTTPCheck},
			want:   expectedOutcome{Status: model.CheckCritical, OutputContains: "400 Bad Request"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			wantOutcome(t, probeFor(test.server).Run(t.Context(), test.check), test.want)
		})
	}
}

// The Host of a check is sent as the header Host, and without its port as the server name of TLS.
func TestHTTP_SendsItsHostInTheHeaderAndInTLS(t *testing.T) {
	probe := probeFor(startSelfSignedHTTPSServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Host != "shop.example:81" || r.TLS.ServerName != "shop.example" {
			w.WriteHeader(http.StatusForbidden) // fails the check
		}
	}))

	outcome := probe.Run(t.Context(), model.Check{
		Kind:       model.HTTPCheck,
		Host:       "shop.example:81",
		TLS:        true,
		SkipVerify: true,
	})

	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckOK, OutputContains: "200 OK"})
}

// Many servers refuse a request for a bare IP address. If a check without a Host is refused, its output suggests one.
func TestHTTP_SuggestsAHostAfterARefusal(t *testing.T) {
	probe := probeFor(startHTTPServer(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
	}))

	outcome := probe.Run(t.Context(), model.Check{Kind: model.HTTPCheck})

	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckCritical, OutputContains: "give the check host=NAME"})
}

// A check sends its headers, and its output quotes the answer. A server may echo a header, so the answer is left out if
// a header comes from a secret, or if the Probe omits all answers.
func TestHTTP_SendsHeadersAndQuotesNoSecret(t *testing.T) {
	echoServer := startHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("X-Token"))
	})
	plainHeader := model.CheckHeader{Name: "x-token", Value: "sesame"}
	secretHeader := model.CheckHeader{Name: "x-token", Value: "sesame", Secret: "token"}
	for _, test := range []struct {
		name         string
		header       model.CheckHeader
		omitsAnswers bool
		wantQuoted   bool
	}{
		{name: "a plain header", header: plainHeader, wantQuoted: true},
		{name: "a header from a secret", header: secretHeader, wantQuoted: false},
		{name: "a Probe that omits answers", header: plainHeader, omitsAnswers: true, wantQuoted: false},
	} {
		t.Run(test.name, func(t *testing.T) {
			probe := probeFor(echoServer)
			probe.OmitsAnswers = test.omitsAnswers

			outcome := probe.Run(t.Context(), model.Check{
				Kind:    model.HTTPCheck,
				Headers: []model.CheckHeader{test.header},
				Body:    "sesame", // passes only if the header has arrived
			})

			wantOutcome(t, outcome, expectedOutcome{Status: model.CheckOK, OutputPrefix: "200 OK in"})
			if isQuoted := strings.Contains(outcome.Output, "sesame"); isQuoted != test.wantQuoted {
				t.Errorf("the output %q quotes the answer: %t, want %t", outcome.Output, isQuoted, test.wantQuoted)
			}
		})
	}
}

// startHTTPServer serves on loopback until the test ends.
func startHTTPServer(t *testing.T, handler http.HandlerFunc) (address string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// startSelfSignedHTTPSServer serves on loopback until the test ends, with a certificate that nobody trusts.
func startSelfSignedHTTPSServer(t *testing.T, handler http.HandlerFunc) (address string) {
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // tests fail handshakes on purpose
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}
