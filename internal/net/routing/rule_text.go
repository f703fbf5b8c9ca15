package routing

import (
	"cmp"
	"errors"
	"fmt"
	"net/textproto"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

const (
	maxRules       = 32 // of each kind, for one host
	maxRuleBytes   = 1024
	maxHeaderBytes = 8192
	maxRequests    = 100_000
	maxPeriod      = 24 * time.Hour
)

var appAddress = lazy.Regexp(`^([\w-]+)(?:(?:\.([\w-]+))?\.internal)?$`)

// RuleTexts are Rules as users write them.
type RuleTexts struct {
	Headers     []string
	Redirects   []string
	RateLimit   string
	RateBurst   int
	ForwardAuth string
	AuthHeaders []string
}

// Check returns the error of Parse, or of a regular expression.
func (t RuleTexts) Check() error {
	rules, err := t.Parse()
	for _, r := range rules.Redirects {
		if _, err := regexp.Compile(r.Pattern); err != nil {
			return fmt.Errorf("the pattern %.80q is not a regular expression in the syntax of RE2", r.Pattern)
		}
	}
	return err
}

// Parse returns the rules, without the id of the app in Auth. It compiles no regular expression.
func (t RuleTexts) Parse() (Rules, error) {
	headers, headerErr := parseEach("headers", t.Headers, parseHeader)
	redirects, redirectErr := parseEach("redirects", t.Redirects, parseRedirect)
	copied, copiedErr := parseEach("headers of the authentication", t.AuthHeaders, parseHeaderName)
	rate, rateErr := parseRate(t.RateLimit, t.RateBurst)
	auth, authErr := parseAuth(t.ForwardAuth, copied)
	return Rules{headers, redirects, rate, auth}, cmp.Or(headerErr, redirectErr, copiedErr, rateErr, authErr)
}

func parseEach[T any](kind string, texts []string, parse func(string) (T, error)) (all []T, err error) {
	if len(texts) > maxRules {
		return nil, fmt.Errorf("a domain has %d %s, at most %d are allowed", len(texts), kind, maxRules)
	}
	for _, text := range texts {
		one, err := parse(text)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// IsTransportHeader reports whether a header, in canonical form, describes the connection or the form of the body.
func IsTransportHeader(name string) bool {
	return slices.Contains([]string{
		"Connection", "Content-Encoding", "Content-Length", "Expect", "Host", "Keep-Alive", "Proxy-Connection", "Te",
		"Trailer", "Transfer-Encoding", "Upgrade",
	}, name)
}

func parseHeaderName(text string) (string, error) {
	name := textproto.CanonicalMIMEHeaderKey(text)
	switch {
	case !httpguts.ValidHeaderFieldName(name) || len(name) > maxRuleBytes:
		return "", fmt.Errorf("%.80q is not the name of a header", text)
	case IsTransportHeader(name):
		return "", fmt.Errorf("the header %s belongs to the connection, and cannot be set", name)
	}
	return name, nil
}

func parseHeader(text string) (Header, error) {
	name, value, ok := strings.Cut(strings.TrimSpace(text), ":")
	if !ok || !httpguts.ValidHeaderFieldValue(value) || len(text) > maxHeaderBytes {
		return Header{}, fmt.Errorf("the header %.80q is not one line NAME: VALUE of at most %d bytes",
			text, maxHeaderBytes)
	}
	name, err := parseHeaderName(name)
	return Header{name, strings.TrimSpace(value)}, err
}

func parseRedirect(text string) (Redirect, error) {
	words := strings.Fields(text)
	permanent := len(words) == 3 && words[2] == "permanent"
	if len(words) != 2 && !permanent || len(text) > maxRuleBytes || !httpguts.ValidHeaderFieldValue(text) {
		return Redirect{}, fmt.Errorf("the redirect %.80q is not PATTERN TARGET [permanent] in at most %d bytes",
			text, maxRuleBytes)
	}
	return Redirect{words[0], words[1], permanent}, nil
}

func parseRate(text string, burst int) (*Rate, error) {
	if burst < 0 || burst > maxRequests {
		return nil, fmt.Errorf("the burst %d is not between 1 and %d", burst, maxRequests)
	}
	if text == "" {
		return nil, nil
	}
	count, unit, _ := strings.Cut(text, "/")
	if slices.Contains([]string{"s", "m", "h"}, unit) {
		unit = "1" + unit
	}
	requests, _ := strconv.Atoi(count)
	period, _ := time.ParseDuration(unit)
	if requests < 1 || requests > maxRequests || period < time.Millisecond || period > maxPeriod ||
		len(text) > maxRuleBytes {
		return nil, fmt.Errorf("%.80q is not a rate such as 100/1m, of up to %d requests in up to 24h",
			text, maxRequests)
	}
	return &Rate{period / time.Duration(requests), cmp.Or(burst, requests)}, nil
}

func parseAuth(text string, headers []string) (*Auth, error) {
	if text == "" {
		return nil, nil
	}
	invalid := errors.New("forward authentication needs the URL of an app, such as http://auth:9091/check; " +
		"an app of another project is APP.PROJECT.internal")
	u, err := url.Parse(text)
	if err != nil || len(text) > maxRuleBytes || u.User != nil || !appAddress().MatchString(u.Hostname()) {
		return nil, invalid
	}
	usual, known := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	port, err := strconv.ParseUint(cmp.Or(u.Port(), usual), 10, 16)
	if !known || err != nil || port == 0 {
		return nil, invalid
	}
	auth := &Auth{URL: text, Route: Route{Port: int(port)}, Headers: headers}
	if u.Scheme == "https" {
		auth.Route.Protocol = HTTPS
	}
	return auth, nil
}

// AppOfURL returns the app that a URL names, or "". The project is empty unless the URL has one.
func AppOfURL(text string) (project, app string) {
	if u, err := url.Parse(text); err == nil {
		if parts := appAddress().FindStringSubmatch(u.Hostname()); parts != nil {
			return parts[2], parts[1]
		}
	}
	return "", ""
}
