package output

import (
	"regexp"

	"github.com/muster-cloud/muster/model"
)

// urlPassword matches a URL up to the end of its password.
var urlPassword = regexp.MustCompile(`(://[^/\s:@]*):[^/\s]+@`)

// Redact hides access keys, tokens and the passwords of URLs. Users paste them into the wrong flag or line, and
// messages end up in logs.
func Redact(text string) string {
	return urlPassword.ReplaceAllString(model.Redacted(text), "$1:xxxxx@")
}
