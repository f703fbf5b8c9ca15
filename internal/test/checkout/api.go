package checkout

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/muster-cloud/muster/internal/test/ssetest"
)

const api = "http://127.0.0.1:9000/graphql"

// Key returns the first access key of the checkout's server.
func (c *Checkout) Key() string {
	return strings.TrimSpace(c.AwaitText("cat .muster/server/admin.key", "muster_"))
}

// post sends an operation that must succeed, and returns the answer.
func (c *Checkout) post(document string) string {
	request, err := json.Marshal(map[string]string{"query": document})
	mustSucceed(c.t, err)
	answer := c.Playground().post(string(request))
	if !isSuccess(answer) {
		c.t.Fatalf("%s: %s", document, answer)
	}
	return answer
}

func isSuccess(answer string) bool {
	return strings.HasPrefix(answer, `{"data":`) && !strings.Contains(answer, `"errors":`)
}

func (c *Checkout) subscribe(document string) {
	c.events = ssetest.Open(c.t, http.DefaultClient, api, document, "Authorization", "Bearer "+c.Key())
	c.events.Await("SYNCED")
}
