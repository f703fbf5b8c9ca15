package check_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
)

// A TCP check passes if its port accepts a connection. That is the port of the service, unless the check has its own.
func TestTCP_PassesIfItsPortAcceptsAConnection(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	probe := check.Probe{Port: listener.Addr().(*net.TCPAddr).Port}
	closedPort := probeFor(testport.Address(t)).Port // a free port, on which nothing listens

	outcome := probe.Run(t.Context(), model.Check{Kind: model.TCPCheck})
	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckOK, OutputContains: "connected to 127.0.0.1:"})

	outcome = probe.Run(t.Context(), model.Check{Kind: model.TCPCheck, Port: closedPort})
	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckCritical, OutputContains: "connection refused"})
}

// A connection that is neither accepted nor refused fails the check at its timeout.
func TestTCP_FailsAtItsTimeout(t *testing.T) {
	neverAnswer := func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	probe := check.Probe{Port: 80, Dial: neverAnswer}

	outcome := probe.Run(t.Context(), model.Check{Kind: model.TCPCheck, Timeout: 50 * time.Millisecond})

	wantOutcome(t, outcome, expectedOutcome{Status: model.CheckCritical, OutputContains: "timed out after 50ms"})
}

// If the agent cannot dial from inside the instance, it has learned nothing about the service.
func TestTCP_IsUnknownIfTheInstanceCannotBeEntered(t *testing.T) {
	for _, test := range []struct {
		name       string
		dialError  error
		wantOutput string
	}{
		{
			name:       "the container is missing",
			dialError:  fmt.Errorf("%w: web-1", driver.ErrNotFound),
			wantOutput: "no such container: web-1",
		},
		{
			name:       "the instance is stopped",
			dialError:  model.Errorf(model.Conflict, "the instance does not run"),
			wantOutput: "the instance does not run",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			failToDial := func(context.Context, string, string) (net.Conn, error) { return nil, test.dialError }
			probe := check.Probe{Port: 80, Dial: failToDial}

			outcome := probe.Run(t.Context(), model.Check{Kind: model.TCPCheck})

			wantOutcome(t, outcome, expectedOutcome{Status: model.CheckUnknown, OutputContains: test.wantOutput})
		})
	}
}
