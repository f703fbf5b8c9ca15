package cli

import (
	"errors"
	"regexp"
	"strings"
	"syscall"

	"github.com/muster-cloud/muster/model"
)

// listAdvice matches the server's advice to list objects.
var listAdvice = regexp.MustCompile(`see the list of (node|instance|service|image|volume|key|token|app)s\b`)

// inCommandTerms replaces API terms in a message from the server with the matching flags and commands.
func inCommandTerms(text string) string {
	text = strings.NewReplacer(
		"\n", "; ", "queue: true", "--queue",
		"expiresAt: ", "--expires: ",
		"see the list of registrations", "see muster registration query",
	).Replace(text)
	return listAdvice.ReplaceAllString(text, "see muster $1 list")
}

// explainNoServer adds how to start or name a server when the default address refuses the connection.
func (t *endpoint) explainNoServer(err error) error {
	if t.named || t.local != nil || !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	next := "start one with muster server or muster dev, or name another one with --server or muster login"
	var choices []string
	for _, s := range t.here {
		if one := new(endpoint); one.useLocalServer(s) != nil {
			choices = append(choices, "--server "+one.url)
		}
	}
	if len(choices) > 0 {
		next = "choose one of this machine's servers with " + listed(choices, "or")
	}
	return &model.Error{Code: model.Unavailable, Err: err, Message: "no server runs at " + t.url + "; " + next}
}
