package hollow_test

import (
	"net/http/httptest"
	"testing"

	"github.com/muster-cloud/muster/agent/hollow"
)

func TestDialMachine_ReachesNoRealServer(t *testing.T) {
	server := httptest.NewServer(nil)
	defer server.Close()
	d := hollow.New(hollow.Options{})
	machine := launch(t, d, spec("a", 1)).Spec.Machine
	if conn, err := d.DialMachine(t.Context(), machine, "tcp", server.Listener.Addr().String()); err == nil {
		_ = conn.Close()
		t.Error("a simulated machine has connected to a real port")
	}
}
