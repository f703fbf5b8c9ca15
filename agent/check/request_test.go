package check_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

func probeAt(address string) *check.Probe {
	return &check.Probe{Port: int(netip.MustParseAddrPort(address).Port())}
}

// wantOutcome compares the beginning of a run's status and output.
func wantOutcome(t *testing.T, probe *check.Probe, c model.Check, want string) string {
	t.Helper()
	outcome := probe.Run(t.Context(), c)
	if got := string(outcome.Status) + " " + outcome.Output; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	return outcome.Output
}

func TestGRPC_RealServer(t *testing.T) {
	server := exec.Command("go", "-C", "../../internal/test/bench/peers", "run", "./grpchealth")
	server.Stderr = os.Stderr
	input, _ := server.StdinPipe()
	output, _ := server.StdoutPipe()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = input.Close(), server.Wait() }()
	var address string
	if _, err := fmt.Fscanln(output, &address); err != nil {
		t.Fatal(err)
	}
	for service, want := range map[string]string{
		"":                         "OK SERVING",
		"is.SERVING":               "OK SERVING",
		"is.NOT_SERVING":           "CRITICAL NOT_SERVING",
		"is.UNKNOWN":               "CRITICAL UNKNOWN",
		strings.Repeat("long", 50): "CRITICAL gRPC status 5",
	} {
		wantOutcome(t, probeAt(address), model.Check{Kind: model.GRPCCheck, GRPCService: service}, want)
	}
}

func TestGRPC_Answers(t *testing.T) {
	const serving = "\x00\x00\x00\x00\x02\x08\x01"
	for name, c := range map[string]struct{ header, body, trailer, want string }{
		"serving":                   {"", serving, "0", "OK"},
		"a failure in the trailers": {"", serving, "13", "CRITICAL gRPC status 13"},
		"a failure in the headers":  {"12", "", "", "CRITICAL gRPC status 12"},
		"no status":                 {"", serving, "", "CRITICAL no gRPC answer"},
		"no message":                {"0", "", "", "CRITICAL a malformed"},
		"a short message":           {"", serving[:6], "0", "CRITICAL a malformed"},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Grpc-Status", c.header)
				_, _ = io.WriteString(w, c.body)
				w.Header().Set(http.TrailerPrefix+"Grpc-Status", c.trailer)
			}))
			server.EnableHTTP2 = true
			server.StartTLS()
			defer server.Close()
			wantOutcome(t, probeAt(server.Listener.Addr().String()), model.Check{Kind: model.GRPCCheck, TLS: true, SkipVerify: true}, c.want)
		})
	}
}

func TestHTTP_SendsHeadersAndQuotesNoSecret(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("X-Token"))
	}))
	defer server.Close()
	for _, c := range []struct {
		secret            string
		omits, wantQuoted bool
	}{{"", false, true}, {"token", false, false}, {"", true, false}} {
		probe := probeAt(server.Listener.Addr().String())
		probe.OmitsAnswers = c.omits
		headers := []model.CheckHeader{{Name: "x-token", Value: "sesame", Secret: c.secret}}
		output := wantOutcome(t, probe, model.Check{Kind: model.HTTPCheck, Body: "sesame", Headers: headers}, "OK 200 OK in")
		if strings.Contains(output, "sesame") != c.wantQuoted {
			t.Errorf("%+v: the output is %q", c, output)
		}
	}
}

func TestChecker_FollowsItsSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var secret atomic.Pointer[string]
		checker := check.New(check.Options{
			Checks: []model.Check{{Name: "c", Kind: model.HTTPCheck, Headers: []model.CheckHeader{{Name: "A", Secret: "s"}}}},
			Secret: func(context.Context, string) (string, error) {
				if value := secret.Load(); value != nil {
					return *value, nil
				}
				return "", errors.New("it is not set")
			},
			Run: func(_ context.Context, c model.Check) check.Outcome {
				return check.Outcome{Status: model.CheckStatus(c.Headers[0].Value)}
			},
		})
		go func() { _ = checker.Run(t.Context()) }()
		for _, step := range []struct {
			secret *string
			want   model.CheckStatus
		}{{nil, "UNKNOWN"}, {new("OK"), "OK"}, {nil, "OK"}, {new("CRITICAL"), "CRITICAL"}} {
			secret.Store(step.secret)
			time.Sleep(21 * time.Second)
			if got := checker.Results()[0]; got.Status != step.want {
				t.Fatalf("got %+v, want %s", got, step.want)
			}
		}
	})
}
