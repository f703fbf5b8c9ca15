package check

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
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
	request, err := p.newRequest(ctx, c, http.MethodGet, nil)
	if err != nil {
		return unknown(err.Error())
	}
	began := time.Now()
	response, body, err := p.exchange(c, request)
	if err != nil {
		return failed(err)
	}
	return p.judge(c, response, string(body), time.Since(began).Round(time.Microsecond))
}

// mayQuote reports whether the output may have text from the service, which could repeat a secret in any encoding.
func (p *Probe) mayQuote(c model.Check) bool {
	return !p.OmitsAnswers && len(model.SecretsOfChecks(c)) == 0
}

func (p *Probe) newRequest(ctx context.Context, c model.Check, method string, body io.Reader) (*http.Request, error) {
	scheme, defaultPort := "http", ":80"
	if c.TLS {
		scheme, defaultPort = "https", ":443"
	}
	request, err := http.NewRequestWithContext(ctx, method, scheme+"://"+p.address(c)+c.Path, body)
	if err != nil {
		return nil, p.withoutQuotes(c, err) // it has the URL, whose query may be secret
	}
	for _, header := range c.Headers {
		request.Header.Add(header.Name, header.Value)
	}
	request.Header.Set("User-Agent", cmp.Or(request.UserAgent(), "muster-check"))
	if p.HostName != "" {
		request.Host = strings.TrimSuffix(request.Host, defaultPort)
	}
	request.Host = cmp.Or(c.Host, request.Host)
	return request, nil
}

// exchange sends a request on a connection of its own, and reads the beginning of the body.
func (p *Probe) exchange(c model.Check, request *http.Request) (*http.Response, []byte, error) {
	response, err := p.newTransport(request.Context(), c).RoundTrip(request)
	if err != nil {
		return nil, nil, p.withoutQuotes(c, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, bodyLimit))
	if err != nil {
		return nil, nil, fmt.Errorf("%s, but its body cannot be read: %w", plainStatus(response), p.withoutQuotes(c, err))
	}
	return response, body, nil
}

// newTransport ties dialling and handshakes to ctx, because package http lets them outlive their request.
func (p *Probe) newTransport(ctx context.Context, c model.Check) *http.Transport {
	name, _, _ := strings.Cut(c.Host, ":")
	transport := &http.Transport{
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			conn, err := p.dial(ctx, network, address)
			if err == nil {
				context.AfterFunc(ctx, func() { _ = conn.Close() })
			}
			return conn, err
		},
		TLSClientConfig:        &tls.Config{ServerName: name, InsecureSkipVerify: c.SkipVerify},
		DisableKeepAlives:      true,
		DisableCompression:     true, // a small response could expand to a huge one
		MaxResponseHeaderBytes: headerLimit,
	}
	if p.OnHandshake != nil {
		transport.TLSClientConfig.VerifyConnection = func(state tls.ConnectionState) error {
			p.OnHandshake(state)
			return nil
		}
	}
	if c.Kind == model.GRPCCheck {
		transport.Protocols = new(http.Protocols)
		transport.Protocols.SetHTTP2(true)
		transport.Protocols.SetUnencryptedHTTP2(true)
	}
	return transport
}

// withoutQuotes cuts off the malformed answer that package http quotes in an error, unless the output may have it.
func (p *Probe) withoutQuotes(c model.Check, err error) error {
	if named, ok := errors.AsType[*url.Error](err); ok {
		err = named.Err
	}
	if p.mayQuote(c) || failed(err).Status == model.CheckUnknown {
		return err
	}
	own, _, _ := strings.Cut(err.Error(), `"`)
	return errors.New(strings.TrimRight(own, ": "))
}

func plainStatus(response *http.Response) string {
	return strings.TrimSpace(fmt.Sprint(response.StatusCode, " ", http.StatusText(response.StatusCode)))
}

// judge compares a response with the expected status and body.
func (p *Probe) judge(c model.Check, response *http.Response, body string, took time.Duration) Outcome {
	code, status := response.StatusCode, model.Printable(response.Status, 100)
	if to, _, _ := strings.Cut(response.Header.Get("Location"), "?"); to != "" && code/100 == 3 {
		status += " (redirect to " + model.Printable(to, 200) + ")" // without the query, which can hold secrets
	}
	advice := ""
	if c.Host == "" && code != c.Status && (code == http.StatusBadRequest || code == http.StatusForbidden) {
		advice = "; the check was refused: if the app answers only under its own name, give the check host=NAME"
	}
	output := fmt.Sprintf("%s in %s%s\n%s", status, took, advice, model.Printable(body, shownBody))
	if !p.mayQuote(c) {
		output = fmt.Sprintf("%s in %s%s", plainStatus(response), took, advice)
	}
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
