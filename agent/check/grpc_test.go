package check_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// Against the health server of grpc-go, a check passes only for a service that is SERVING.
func TestGRPC_RealServer(t *testing.T) {
	tier.Require(t, tier.All, tier.Internet)
	// That server has a service "is.STATUS" for each status of the health protocol.
	probe := probeFor(startGRPCHealthServer(t))
	for _, test := range []struct {
		name    string
		service string
		want    expectedOutcome
	}{
		{
			name:    "the server as a whole",
			service: "",
			want:    expectedOutcome{Status: model.CheckOK, OutputPrefix: "SERVING"},
		},
		{
			name:    "a service that serves",
			service: "is.SERVING",
			want:    expectedOutcome{Status: model.CheckOK, OutputPrefix: "SERVING"},
		},
		{
			name:    "a service that does not serve",
			service: "is.NOT_SERVING",
			want:    expectedOutcome{Status: model.CheckCritical, OutputPrefix: "NOT_SERVING"},
		},
		{
			name:    "a service whose status is unknown",
			service: "is.UNKNOWN",
			want:    expectedOutcome{Status: model.CheckCritical, OutputPrefix: "UNKNOWN"},
		},
		{
			name:    "a service that is not found, with a name whose length takes two bytes to encode",
			service: strings.Repeat("long", 50),
			want:    expectedOutcome{Status: model.CheckCritical, OutputPrefix: "gRPC status 5"}, // NOT_FOUND
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			outcome := probe.Run(t.Context(), model.Check{Kind: model.GRPCCheck, GRPCService: test.service})

			wantOutcome(t, outcome, test.want)
		})
	}
}

// A gRPC check passes only if the answer has both a whole message that says SERVING and the gRPC status OK.
func TestGRPC_NeedsAWholeMessageAndTheStatusOK(t *testing.T) {
	const statusOK, statusUnimplemented, statusInternal = "0", "12", "13"
	// A message is a flag for compression, a length of four bytes, and here the protobuf of {status: SERVING}.
	const servingMessage = "\x00" + "\x00\x00\x00\x02" + "\x08\x01"
	for _, test := range []struct {
		name                            string
		statusInHeader, statusInTrailer string
		body                            string
		want                            expectedOutcome
	}{
		{
			name:            "a whole answer",
			body:            servingMessage,
			statusInTrailer: statusOK,
			want:            expectedOutcome{Status: model.CheckOK},
		},
		{
			name:            "a failure in the trailer",
			body:            servingMessage,
			statusInTrailer: statusInternal,
			want:            expectedOutcome{Status: model.CheckCritical, OutputPrefix: "gRPC status 13"},
		},
		{
			name:           "a failure in the header",
			statusInHeader: statusUnimplemented,
			want:           expectedOutcome{Status: model.CheckCritical, OutputPrefix: "gRPC status 12"},
		},
		{
			name: "no status",
			body: servingMessage,
			want: expectedOutcome{Status: model.CheckCritical, OutputPrefix: "no gRPC answer"},
		},
		{
			name:           "no message",
			statusInHeader: statusOK,
			want:           expectedOutcome{Status: model.CheckCritical, OutputPrefix: "a malformed"},
		},
		{
			name:            "a message without its last byte",
			body:            servingMessage[:len(servingMessage)-1],
			statusInTrailer: statusOK,
			want:            expectedOutcome{Status: model.CheckCritical, OutputPrefix: "a malformed"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Grpc-Status", test.statusInHeader)
				_, _ = io.WriteString(w, test.body)
				w.Header().Set(http.TrailerPrefix+"Grpc-Status", test.statusInTrailer)
			}))
			server.EnableHTTP2 = true
			server.StartTLS()
			defer server.Close()
			probe := probeFor(server.Listener.Addr().String())

			outcome := probe.Run(t.Context(), model.Check{Kind: model.GRPCCheck, TLS: true, SkipVerify: true})

			wantOutcome(t, outcome, test.want)
		})
	}
}

// startGRPCHealthServer runs the health server of grpc-go until the test ends. That program prints its address, and
// exits at the end of its input.
func startGRPCHealthServer(t *testing.T) (address string) {
	t.Helper()
	server := exec.Command("go", "-C", "../../internal/test/bench/peers", "run", "./grpchealth")
	server.Stderr = os.Stderr
	input, _ := server.StdinPipe()
	output, _ := server.StdoutPipe()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = input.Close()
		_ = server.Wait()
	})
	if _, err := fmt.Fscanln(output, &address); err != nil {
		t.Fatal(err)
	}
	return address
}
