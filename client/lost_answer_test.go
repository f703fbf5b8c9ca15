package client_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// If the connection closes after a mutation was sent, the error says that the server may have executed the mutation.
func TestClient_SaysThatAnUnansweredCallMayHaveHappened(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	c, err := client.New(client.Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	_, err = c.LaunchOneOff(t.Context(), "web")

	if model.CodeOf(err) != model.Unavailable || !strings.Contains(err.Error(), "the call may have happened") {
		t.Errorf("error = %v (%s), want UNAVAILABLE for a call that may have happened", err, model.CodeOf(err))
	}
}
