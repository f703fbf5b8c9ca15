package nspawn_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

// probeOf looks at what runs in a machine from within it.
func probeOf(d *nspawn.Driver, machine string) check.Probe {
	return check.Probe{
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			return d.DialMachine(ctx, machine, network, address)
		},
		Exec: func(ctx context.Context, command []string, output io.Writer) (driver.Exit, error) {
			return d.Exec(ctx, driver.ExecSpec{Machine: machine, Command: command}, driver.Streams{Stdout: output, Stderr: output})
		},
	}
}

// TestHealth_IsLookedForInside runs checks of a server that listens on the machine's own loopback only.
func TestHealth_IsLookedForInside(t *testing.T) {
	h := newHost(t)
	d := h.open()
	m := run(t, d, h.spec("a", "echo all is well >/index.html; exec httpd -f -p 127.0.0.1:8080 -h /")).Spec.Machine
	probe := probeOf(d, m)
	eventually := func(c model.Check) (o check.Outcome) {
		for deadline := time.Now().Add(grace); o.Status != model.CheckOK && time.Now().Before(deadline); {
			o = probe.Run(t.Context(), c)
		}
		return o
	}
	sh := func(format string, args ...any) model.Check {
		return model.Check{Kind: model.ExecCheck, Command: []string{"sh", "-c", fmt.Sprintf(format, args...)}}
	}
	if o := eventually(model.Check{Kind: model.HTTPCheck, Port: 8080, Path: "/index.html", Body: "is well"}); o.Status != model.CheckOK {
		t.Errorf("HTTP: %+v", o)
	}
	for name, c := range map[string]struct {
		check  model.Check
		status model.CheckStatus
		output string
	}{
		"TCP":            {model.Check{Kind: model.TCPCheck, Port: 8080}, model.CheckOK, "connected"},
		"nobody listens": {model.Check{Kind: model.TCPCheck, Port: 8081}, model.CheckCritical, "refused"},
		"fine":           {sh("echo fine; id -u"), model.CheckOK, "fine\n65534\n"},
		"slow":           {sh("echo slow >&2; exit 1"), model.CheckWarning, "slow\n"},
		"no command":     {model.Check{Kind: model.ExecCheck, Command: []string{"check_nosuch"}}, model.CheckUnknown, "could not start: there is no program"},
		"hanging":        {withTimeout(sh("sleep 615 & setsid sleep 616 & echo began; sleep 617"), 300*time.Millisecond), model.CheckCritical, "timed out after 300ms\ncontext deadline"},
	} {
		if o := probe.Run(t.Context(), c.check); o.Status != c.status || !strings.Contains(o.Output, c.output) {
			t.Errorf("%s: %s with %q, want %s with %q", name, o.Status, o.Output, c.status, c.output)
		}
	}
	if left := append(sleepers("615", "616", "617"), commandsLeft(h)...); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
	if _, err := d.Stop(t.Context(), m, 0); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []model.CheckKind{model.TCPCheck, model.HTTPCheck, model.ExecCheck} {
		if o := probe.Run(t.Context(), model.Check{Kind: kind, Port: 8080, Command: []string{"true"}}); o.Status != model.CheckUnknown || !strings.Contains(o.Output, "does not run") {
			t.Errorf("%s in what does not run: %+v", kind, o)
		}
	}
	if _, err := d.DialMachine(t.Context(), "absent", "tcp", "127.0.0.1:1"); !errors.Is(err, driver.ErrNotFound) {
		t.Errorf("in what is not there: %v", err)
	}
	if _, err := d.DialMachine(t.Context(), m, "tcp", "localhost:1"); model.CodeOf(err) != model.Invalid {
		t.Errorf("a name: %v", err)
	}
	remove(t, d)
}

func withTimeout(c model.Check, d time.Duration) model.Check {
	c.Timeout = d
	return c
}
