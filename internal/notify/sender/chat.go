package sender

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/matrix"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"github.com/muster-cloud/muster/internal/notify"
)

// errNotSent is all that a driver learns of a failure. With a status or a network error, some would sleep and retry.
var errNotSent = errors.New("not sent")

type httpClient func(*http.Request) (*http.Response, error)

func (c httpClient) Do(request *http.Request) (*http.Response, error) { return c(request) }

// checkChat runs a driver up to its first request, because some check their tokens only then.
func checkChat(u *url.URL) error {
	valid := false
	_ = runDriver(u, &notify.Message{Type: notify.Test}, func(request *http.Request) (*http.Response, error) {
		valid = request.URL.Hostname() != ""
		return nil, errNotSent
	})
	form := chatServices()[u.Scheme].form
	// With a password, each message would register another Matrix device.
	hasMatrixPassword := u.Scheme == "matrix" && u.User.Username() != ""
	if !valid || hasMatrixPassword {
		return fmt.Errorf("a part or an option of it is not valid; write it as %s", form)
	}
	if u.Scheme == "matrix" && notify.Recipients(notify.Address{URL: u.String()})[0].Name == "" {
		return fmt.Errorf("it lacks a Matrix room; write it as %s", form)
	}
	return nil
}

func (s Sender) sendChat(ctx context.Context, u *url.URL, m *notify.Message) error {
	var failure error
	err := runDriver(u, m, func(request *http.Request) (*http.Response, error) {
		request.URL = withDefaults(request.URL, chatServices()[u.Scheme].query)
		answer, err := s.sendRequest(request.WithContext(ctx))
		if err != nil {
			failure = err
			return nil, errNotSent
		}
		return answer, nil
	})
	switch {
	case failure != nil:
		return failure
	case errors.Is(err, matrix.ErrNoJoinedRooms): // a stored Matrix URL may lack rooms
		return fmt.Errorf("it lacks a Matrix room to write to; add the target again as %s", chatServices()[u.Scheme].form)
	case err != nil:
		return fmt.Errorf("%w; check the token and the channel", notify.ErrRejected)
	}
	return nil
}

// withDefaults returns a copy of a URL with the options that it lacks. Like the drivers, it ignores the case of names.
func withDefaults(u *url.URL, defaults url.Values) *url.URL {
	missing := maps.Clone(defaults)
	for name := range u.Query() {
		missing.Del(strings.ToLower(name))
	}
	completed := *u
	if len(missing) > 0 {
		completed.RawQuery = strings.TrimPrefix(u.RawQuery+"&"+missing.Encode(), "&")
	}
	return &completed
}

// runDriver sends a message with the library. Its error may contain tokens.
func runDriver(u *url.URL, m *notify.Message, client httpClient) (err error) {
	defer func() {
		if recover() != nil { // an odd URL or answer must not end the server
			err = errNotSent
		}
	}()
	service := chatServices()[u.Scheme]
	// Initialize uses the client in one driver, and replaces it in others.
	service.driver.SetHTTPClient(client)
	if err := service.driver.Initialize(withDefaults(u, service.defaults), log.New(io.Discard, "", 0)); err != nil {
		return err
	}
	service.driver.SetHTTPClient(client)
	text := m.Text(cmp.Or(service.limit, defaultChatBytes), service.escape)
	if service.asCode {
		text = "```\n" + text + "\n```"
	}
	if u.Scheme == "slack" { // its driver makes an attachment of each line, and passes only the title whole
		return service.driver.Send("", &types.Params{"title": text})
	}
	return service.driver.Send(text, &service.params)
}
