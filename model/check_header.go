package model

import (
	"regexp"
	"slices"
	"strings"
)

// The limits of the headers of a check.
const (
	MaxCheckHeaders     = 16
	MaxCheckHeaderBytes = 8 << 10 // of a value from a secret
)

// CheckHeader is a header in the request of a health check. It has either a value or a secret.
type CheckHeader struct {
	Name   string `json:"name"`
	Value  string `json:"value,omitempty"`
	Secret string `json:"secret,omitempty"` // the name of a secret in the service's project
}

// SecretsOfChecks returns the names of the secrets in the headers of checks, each once.
func SecretsOfChecks(checks ...Check) (names []string) {
	for _, check := range checks {
		for _, header := range check.Headers {
			if header.Secret != "" && !slices.Contains(names, header.Secret) {
				names = append(names, header.Secret)
			}
		}
	}
	return names
}

func (c *Check) validateHeaders(prefix string) error {
	return checkList(prefix+".headers", c.Headers, MaxCheckHeaders, func(field string, h CheckHeader) error {
		return first(h.validateName(field), h.validateValue(field))
	})
}

var checkHeaderPattern = regexp.MustCompile(`^[\w.-]{1,128}$`)

func (h CheckHeader) validateName(field string) error {
	if !checkHeaderPattern.MatchString(h.Name) {
		return InvalidField(field, "a name is not valid; use letters, digits and hyphens, as in X-Probe")
	}
	switch strings.ToLower(h.Name) {
	case "host":
		return InvalidField(field, "Host has its own setting; use the host of the check")
	case "connection", "content-length", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade":
		return InvalidField(field, "%s belongs to the connection; omit it", h.Name)
	case "authorization", "proxy-authorization", "cookie":
		if h.Secret == "" {
			return InvalidField(field, "everyone who can read services would see the value of %[1]s; store it with "+
				"muster secret set NAME, and name that secret, as in secret-header.%[1]s=NAME", h.Name)
		}
	}
	return nil
}

func (h CheckHeader) validateValue(field string) error {
	switch {
	case h.Secret == "":
		return CheckText(field, h.Value, MaxReasonBytes)
	case h.Value != "":
		return InvalidField(field, "%s has both a value and a secret; remove one", h.Name)
	case strings.Contains(h.Secret, "/"):
		return InvalidField(field, "a check uses only secrets of its own project; name the secret without a project")
	}
	return CheckSecretName(field, h.Secret)
}
