package nspawn_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/testhost"
)

// TestSystemd_RefusesRestart tries each way to restart a machine's unit. The machine runs on, and can still be stopped.
func TestSystemd_RefusesRestart(t *testing.T) {
	const name, unit = "kept", "musters-kept.service"
	h := bootHost(t, testhost.Options{})
	m := launchInside(t, h, name, "sleep 86400 & trap 'exit 6' TERM; wait")
	for _, verb := range []string{"restart", "try-restart", "reload-or-restart"} {
		_, err := h.Try(t.Context(), "systemctl", verb, unit)
		if err == nil || !strings.Contains(err.Error(), "Operation refused") {
			t.Fatalf("systemctl %s: %v, want a refusal", verb, err)
		}
		h.Run(t, "systemctl", "daemon-reload")
	}
	h.Run(t, "kill", "-0", strconv.Itoa(m.PID))
	awaitOutput(t, h, "TimeoutStopUSec=1min", "systemctl", "show", "--property=TimeoutStopUSec", unit) // covers its grace
	h.Run(t, "systemctl", "stop", unit)
	if e := awaitEnding(t, h, name); e.Reason != "exited with status 6" {
		t.Errorf("ended with %q", e.Reason)
	}
	awaitOutput(t, h, "0 loaded units listed", "systemctl", "list-units", "--all", "*"+unit)
}
