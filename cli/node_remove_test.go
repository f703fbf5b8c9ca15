package cli_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

// The server refuses to remove a HEALTHY node with the volume of an app. It removes any other node at once, although the
// app may still serve there, so the command has to name that app first.
func TestNodeRemove_NamesTheAppsThatLoseTheirDataWithASilentNode(t *testing.T) {
	for status, wantWarning := range map[model.NodeStatus]bool{model.Healthy: false, model.Unhealthy: true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.Header().Set("Content-Type", "application/json")
			switch {
			case bytes.Contains(body, []byte("PlanDrain")):
				_, _ = fmt.Fprintf(w, `{"data":{"planDrain":[{"instance":"i-1","name":"db-1","app":"shop/db","action":"STAY",`+
					`"reason":"its volume is there","reasonCode":%q}]}}`, model.BecauseVolumeOnNode)
			case bytes.Contains(body, []byte("NodeByID")):
				_, _ = fmt.Fprintf(w, `{"data":{"node":{"id":"b","status":%q}}}`, status)
			default:
				_, _ = fmt.Fprint(w, `{"errors":[{"message":"the test ends here","extensions":{"code":"CONFLICT"}}]}`)
			}
		}))
		defer server.Close()

		_, _, said := run(map[string]string{"MUSTER_SERVER": server.URL, "MUSTER_KEY": someKey}, "node", "remove", "b")

		if got := strings.Contains(said, "shop/db-1 cannot start without b"); got != wantWarning {
			t.Errorf("for a node that is %s, the command has printed: %s", status, said)
		}
	}
}
