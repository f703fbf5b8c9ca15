package sender_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/internal/notify/sender"
	"github.com/muster-cloud/muster/internal/test/inbox"
)

// answeringWith is a transport whose answers have a status, and no Retry-After.
type answeringWith int

func (status answeringWith) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: int(status), Body: io.NopCloser(strings.NewReader(""))}, nil
}

// Other messages overtake a rejected one, so a temporary failure must not count as a rejection.
func TestSend_ATemporaryFailureIsNoRejection(t *testing.T) {
	for status, wantRejected := range map[int]bool{400: true, 404: true, 408: false, 429: false, 503: false} {
		for _, url := range []string{"http://127.0.0.1/hook", "ntfy://127.0.0.1/topic"} {
			err := sender.Sender{Transport: answeringWith(status)}.Send(t.Context(), notify.Address{URL: url}, oddMessage())
			if err == nil || errors.Is(err, notify.ErrRejected) != wantRejected {
				t.Errorf("status %d at %s: got %v; want a rejection: %v", status, url, err, wantRejected)
			}
		}
	}
	box := inbox.SMTP(t)
	for code, wantRejected := range map[int]bool{450: false, 452: false, 550: true} {
		box.Refuse(func(inbox.Item) int { return code })
		err := sender.Sender{}.Send(t.Context(), notify.Address{URL: box.URL}, oddMessage())
		if err == nil || errors.Is(err, notify.ErrRejected) != wantRejected {
			t.Errorf("SMTP code %d: got %v; want a rejection: %v", code, err, wantRejected)
		}
	}
}
