package sender_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/internal/notify/sender"
)

// recorder is a transport that gives every request the same answer, and keeps each request as "METHOD URL BODY".
type recorder struct {
	answer   string
	requests []string
}

func (r *recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	var body []byte
	if request.Body != nil {
		body, _ = io.ReadAll(request.Body)
	}
	r.requests = append(r.requests, request.Method+" "+request.URL.String()+" "+string(body))
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(r.answer))}, nil
}

const workflowURL = "https://a.logic.azure.com:443/workflows/1/triggers/manual/paths/invoke?sp=%2Frun&sig=" + token

// A service can accept a message and still tell nobody.
func TestSend_AsksEachServiceToShowTheMessage(t *testing.T) {
	for name, c := range map[string]struct{ url, want string }{
		"Gotify plays a sound":          {"gotify://a.test/A12345" + token, `"priority":8,`},
		"Gotify keeps a given priority": {"gotify://a.test/A12345" + token + "?Priority=0", `"priority":0,`},
		"ntfy takes a renamed option":   {"ntfy://a.test/" + token + "?scheme=http", "POST http://a.test/" + token},
		"Discord confirms after saving": {"discord://" + token + "@1", "/" + token + "?wait=true"},
		"Matrix joins a room by alias":  {"matrix://:" + token + "@a.test?rooms=#ops:a.test", "/join/%23ops:a.test"},
		"Teams gets a card":             {workflowURL, workflowURL + ` {"type":"message","attachments":[`},
	} {
		t.Run(name, func(t *testing.T) {
			service := &recorder{answer: `{"room_id": "!a:b"}`}
			_, err := sender.Sender{}.Check(c.url)
			check(t, err)

			check(t, sender.Sender{Transport: service}.Send(t.Context(), notify.Address{URL: c.url}, oddMessage()))

			if got := strings.Join(service.requests, "\n"); !strings.Contains(got, c.want) {
				t.Errorf("the requests lack %q: %.600s", c.want, got)
			}
		})
	}
}

func TestSend_KeepsTheJSONOfAWorkflowThatWasAddedAsAWebhook(t *testing.T) {
	service := new(recorder)
	stored := notify.Address{URL: workflowURL, SigningKey: notify.NewSigningKey()}

	check(t, sender.Sender{Transport: service}.Send(t.Context(), stored, oddMessage()))

	if got := service.requests[0]; !strings.Contains(got, `"type":"problem"`) {
		t.Errorf("the request is %.300s", got)
	}
	if scheme, err := (sender.Sender{}).Check(workflowURL); scheme != "teams" {
		t.Errorf("a new target has the service %q (%v), want teams", scheme, err)
	}
}

func TestSend_FailsIfAMatrixUserHasNoRoom(t *testing.T) {
	service := &recorder{answer: `{"joined_rooms": []}`}
	stored := notify.Address{URL: "matrix://:" + token + "@a.test"}

	err := sender.Sender{Transport: service}.Send(t.Context(), stored, oddMessage())

	failsWith(t, err, "lacks a Matrix room to write to")
}
