package check

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

const (
	bodyLimit   = 64 << 10 // maximum length of a body that is read, in bytes
	shownBody   = 1 << 10  // maximum length of a body in the output
	headerLimit = 64 << 10
)

// http sends one request. It does not follow redirects, because they may lead to other services.
func (p *Probe) http(ctx context.Context, c model.Check) Outcome {
	scheme := "http"
	if c.TLS {
		scheme = "https"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+p.address(c)+c.Path, nil)
	if err != nil {
		return unknown(err.Error())
	}
	request.Header.Set("User-Agent", "muster-check")
	request.Host = cmp.Or(c.Host, request.Host)
	name, _, _ := strings.Cut(c.Host, ":")
	transport := &http.Transport{
		DialContext:            p.dial,
		TLSClientConfig:        &tls.Config{ServerName: name, InsecureSkipVerify: c.SkipVerify},
		DisableKeepAlives:      true,
		DisableCompression:     true, // a small response could expand to a huge one
		MaxResponseHeaderBytes: headerLimit,
	}
	began := time.Now()
	response, err := transport.RoundTrip(request)
	if err != nil {
		if named, ok := errors.AsType[*url.Error](err); ok {
			err = named.Err
		}
		return failed(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, bodyLimit))
	if err != nil {
		return failed(fmt.Errorf("%s, but its body cannot be read: %w", response.Status, err))
	}
	took := time.Since(began).Round(time.Microsecond)
	return judge(c, response, string(body), took)
}

// judge compares a response with the expected status and body.
func judge(c model.Check, response *http.Response, body string, took time.Duration) Outcome {
	code, status := response.StatusCode, model.Printable(response.Status, 100)
	if to, _, _ := strings.Cut(response.Header.Get("Location"), "?"); to != "" && code/100 == 3 {
		status += " (redirect to " + model.Printable(to, 200) + ")" // without the query, which can hold secrets
	}
	advice := ""
	if c.Host == "" && code != c.Status && (code == http.StatusBadRequest || code == http.StatusForbidden) {
		advice = "; the check was refused: if the app answers only under its own name, give the check host=NAME"
	}
	output := fmt.Sprintf("%s in %s%s\n%s", status, took, advice, model.Printable(body, shownBody))
	switch {
	case c.Status != 0 && code != c.Status:
		return Outcome{model.CheckCritical, fmt.Sprintf("expected status %d, got %s", c.Status, output)}
	case c.Status == 0 && (code < 200 || code > 399):
		return Outcome{model.CheckCritical, output}
	case !strings.Contains(body, c.Body):
		return Outcome{model.CheckCritical, fmt.Sprintf("the body does not contain %.100q: %s", c.Body, output)}
	}
	return Outcome{model.CheckOK, output}
}
