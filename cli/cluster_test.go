package cli_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cli/internal/exit"
)

func TestClusterHealth_SaysWhyItIsDegraded(t *testing.T) {
	const health = `{"clusterHealth": {
		"status": "DEGRADED", "brake": {"state": "CLEAR", "reason": "it has never been active"},
		"degradedBecause": [
			{"code": "DISK_LOW", "objects": [], "count": 0, "message": "condition DISK_LOW"},
			{"code": "FAILED", "objects": ["i-3", "i-4"], "count": 2, "message": "instances i-3, i-4 are FAILED"}
		]}}`
	data := map[string]string{"ReadClusterHealth": health, "ReadLastBackup": `{"clusterHealth": {}}`, "ListServers": `{}`, "ListApps": `{}`}
	data["GetForwarding"] = `{"forwarding": {"mode": "ALL", "notice": "it is open"}}`
	code, out, said := answers(t, data, "cluster", "health")
	const want = "because:      condition DISK_LOW\nbecause:      instances i-3, i-4 are FAILED; see muster why i-3\n"
	if !strings.Contains(out, "notice:       it is open\n") {
		t.Errorf("the notice is missing in %q", out)
	}
	if code != exit.Degraded || said != "" || !strings.Contains(out, want) {
		t.Errorf("it ended with %d, said %q and printed %q, want %q in it", code, said, out, want)
	}
}
