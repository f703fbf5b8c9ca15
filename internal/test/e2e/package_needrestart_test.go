package e2e_test

import (
	"strings"
	"testing"
)

const needrestartRule = "/etc/needrestart/conf.d/muster.conf"

// instanceUnit returns the unit of the host's only instance.
func (h packaged) instanceUnit(t *testing.T) string {
	t.Helper()
	unit, _, _ := strings.Cut(h.Run(t, "systemctl", "list-units", "--plain", "--no-legend", "muster-*-i-*.service"), " ")
	if unit == "" {
		t.Fatal("no instance runs")
	}
	return unit
}

func (h packaged) mainProcess(t *testing.T, unit string) string {
	t.Helper()
	return h.Run(t, "systemctl", "show", "--value", "--property=MainPID", unit)
}

// keepsInstance checks that the instance of the first service outlasts an event.
func (h packaged) keepsInstance(t *testing.T, what string, event func()) {
	t.Helper()
	unit := h.instanceUnit(t)
	before := h.mainProcess(t, unit)
	event()
	if h.mainProcess(t, unit) != before {
		t.Fatalf("%s has ended %s", what, unit)
	}
	if out := h.Run(t, "curl", "-sS", "http://127.0.0.1:30080/"); out != "hello\n" {
		t.Errorf("after %s the service answers %q", what, out)
	}
}

// checkNeedrestartRule evaluates the installed rule, which has to exempt instances and nothing else.
func (h packaged) checkNeedrestartRule(t *testing.T, unit string) {
	t.Helper()
	instances := []string{unit, "other-prefix-k3f9-i-12-7a0c-3.service"}
	args := []string{"perl", "-", needrestartRule, "muster-agent.service", "muster-server.service", "ssh.service"}
	perl := h.Command(t.Context(), nil, append(args, instances...)...)
	perl.Stdin = strings.NewReader(`do(shift); $rules = $nrconf{override_rc};
		print join " ", grep { $unit = $_; grep { $unit =~ $_ && !$rules->{$_} } keys %$rules } @ARGV`)
	if out, err := perl.CombinedOutput(); err != nil || string(out) != strings.Join(instances, " ") {
		t.Errorf("the rule exempts %q, %v, want %q", out, err, instances)
	}
}

// updateLibrary replaces the C library as dpkg does, and lets needrestart restart what uses it.
func (h packaged) updateLibrary(t *testing.T) {
	t.Helper()
	unit := h.instanceUnit(t)
	agent := h.mainProcess(t, "muster-agent")
	// It must spare the unit in which this command runs.
	h.Run(t, "sh", "-ec", `echo '$nrconf{override_rc}{qr(^run-)} = 0' >/etc/needrestart/conf.d/test.conf
		library=$(ls /usr/lib/*/libc.so.6)
		cp -p $library $library.new
		mv $library.new $library`)
	out := h.Run(t, "sh", "-c", "needrestart -l -r a 2>&1")
	_, deferred, _ := strings.Cut(out, "being deferred")
	if !strings.Contains(deferred, unit) || h.mainProcess(t, "muster-agent") == agent {
		t.Errorf("needrestart has to restart the agent and defer %s:\n%s", unit, out)
	}
}
