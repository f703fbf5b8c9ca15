package machine

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
)

// aroundDot matches a dot with the dots and hyphens next to it.
var aroundDot = regexp.MustCompile(`[.-]*\.[.-]*`)

// Hostname returns the host name of a machine. It has no underscores, and each label starts and ends with a letter or
// digit.
func Hostname(spec driver.Spec) string {
	name := cmp.Or(OrZero(spec.Runtime.Hostname), spec.Hostname)
	return aroundDot.ReplaceAllString(strings.ReplaceAll(name, "_", "-"), ".")
}

var validHostname = regexp.MustCompile(`^[A-Za-z0-9][\w.-]*$`)

// IsHostname reports whether a text from inside a machine can be a name in /etc/hosts.
func IsHostname(text string) bool { return len(text) <= 253 && validHostname.MatchString(text) }
