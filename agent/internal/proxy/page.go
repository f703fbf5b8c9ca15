package proxy

import (
	_ "embed"
	"fmt"
	"html"
	"net/http"
	"strconv"
	"strings"
)

//go:embed page.html
var pageHTML string

// describeStatus returns the texts of an error page. They are for visitors, and reveal nothing about the cluster.
func describeStatus(status int) (title, text string) {
	switch status {
	case http.StatusUnauthorized:
		return "Password required", "This site needs a user name and a password. Reload the page to enter them."
	case http.StatusForbidden:
		return "Access denied", "This site is closed, or does not accept requests from your network."
	case http.StatusNotFound:
		return "No site at this address", "Check the address for typing errors."
	case http.StatusTooManyRequests:
		return "Too many attempts", "Try again in a moment."
	case http.StatusBadGateway:
		return "The site did not answer", "The connection to it ended unexpectedly. Try again in a moment."
	case http.StatusServiceUnavailable:
		return "The site is unavailable", "It may be starting or under maintenance. Try again in a moment."
	case http.StatusGatewayTimeout:
		return "The site took too long", "It has received the request, but did not answer in time."
	}
	return "Invalid request", "The request is incomplete or not supported."
}

// writePage answers with an error: a page for browsers, a line for other clients.
func (x *exchange) writePage(status int) {
	title, text := describeStatus(status)
	kind, body := "text/plain", fmt.Sprintf("%d %s. %s\n", status, title, text)
	if strings.Contains(x.request.Header.Get("Accept"), "text/html") {
		kind = "text/html"
		body = strings.NewReplacer("{status}", strconv.Itoa(status), "{title}", title, "{text}", text,
			"{host}", html.EscapeString(x.host)).Replace(pageHTML)
	}
	isTemporary := status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
	if isTemporary && x.Header().Get("Retry-After") == "" {
		x.Header().Set("Retry-After", "5")
	}
	x.writeText(status, kind, body)
}

func (x *exchange) writeText(status int, kind, body string) {
	x.Header().Set("Content-Type", kind+"; charset=utf-8")
	x.Header().Set("Cache-Control", "no-store")
	x.Header().Set("X-Content-Type-Options", "nosniff")
	x.WriteHeader(status)
	_, _ = x.Write([]byte(body)) // the client may be gone
}
