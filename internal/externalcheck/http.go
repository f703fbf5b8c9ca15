package externalcheck

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/muster-cloud/muster/model"
)

const headerLimit = 64 << 10

// answer is a response whose body has been judged.
type answer struct {
	*http.Response
	lack *finding // what is wrong with the body, or nil
}

func (r answer) status() string {
	return strings.TrimSpace(fmt.Sprint(r.StatusCode, " ", http.StatusText(r.StatusCode)))
}

func (r answer) isRedirect() bool {
	return r.StatusCode/100 == 3 && r.StatusCode != http.StatusNotModified && r.Header.Get("Location") != ""
}

// firstURL returns the URL as a visitor would write it: with the check's host, and without a default port.
func (a *attempt) firstURL() (*url.URL, error) {
	scheme, defaultPort := "http", ":80"
	if a.check.TLS {
		scheme, defaultPort = "https", ":443"
	}
	authority := cmp.Or(a.check.Host, strings.TrimSuffix(a.endpoint(a.port()), defaultPort))
	return url.Parse(scheme + "://" + authority + a.check.Path)
}

// newRequest returns a request that has the check's headers only if isTrusted.
func (a *attempt) newRequest(ctx context.Context, target *url.URL, isTrusted bool) *http.Request {
	request := &http.Request{Method: cmp.Or(a.check.Method, http.MethodGet), URL: target, Header: http.Header{}}
	if isTrusted {
		for _, header := range a.check.Headers {
			request.Header.Add(header.Name, header.Value)
		}
	}
	request.Header.Set("User-Agent", cmp.Or(request.UserAgent(), "muster-check"))
	if body := a.check.RequestBody; body != "" {
		contentType := "application/x-www-form-urlencoded"
		if json.Valid([]byte(body)) {
			contentType = "application/json"
		}
		request.Header.Set("Content-Type", cmp.Or(request.Header.Get("Content-Type"), contentType))
		request.Body, request.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
	}
	return request.WithContext(ctx)
}

// exchange sends one request on a connection, and closes that. It reads the body unless the status decides alone.
func (a *attempt) exchange(conn net.Conn, request *http.Request, isHop bool) (answer, *finding) {
	defer conn.Close()
	ctx := request.Context()
	transport := &http.Transport{
		DisableKeepAlives:      true,
		DisableCompression:     true, // a small response could expand to a huge one
		MaxResponseHeaderBytes: headerLimit,
	}
	transport.DialContext = dialOnce(conn)
	if request.URL.Scheme == "https" {
		var protocols []string
		if !a.checks.Service.AsksForEntries() {
			transport.ForceAttemptHTTP2, protocols = true, []string{"h2", "http/1.1"}
		}
		secured, failed := a.shakeHands(ctx, conn, request.URL.Hostname(), protocols...)
		if failed != nil {
			return answer{}, failed
		}
		transport.DialTLSContext = dialOnce(secured)
	}
	response, err := transport.RoundTrip(request)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return answer{}, a.timedOut(model.CauseAnswer, "waiting for the answer")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return answer{}, failure(model.CauseAnswer, "the connection was closed without an answer")
	default:
		return answer{}, failure(model.CauseAnswer, "no HTTP answer: %s", describeError(err, "it is malformed or aborted"))
	}
	defer response.Body.Close()
	got := answer{Response: response}
	isPassedOver := got.isRedirect() && a.followsRedirects() && !a.expectsContent()
	isRejected := !a.check.AcceptsStatus(got.StatusCode) && !(isHop && a.expectsContent())
	if !isPassedOver && !isRejected {
		got.lack = a.judgeBody(ctx, response)
	}
	return got, nil
}

func (a *attempt) followsRedirects() bool {
	return a.check.Status == 0 && len(a.check.Statuses) == 0 && a.check.Method != http.MethodPost
}

func (a *attempt) expectsContent() bool {
	return a.check.Body != "" || a.check.MinBytes > 0 || len(a.check.JSON) > 0
}
