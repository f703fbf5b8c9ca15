package phrase

import (
	"slices"
	"strings"
)

// Causes keeps an explanation from stating a cause twice. The zero value is ready to use.
type Causes struct{ stated string }

// shortestCause is the length in bytes below which a reference would be no easier to read than the cause.
const shortestCause = 20

// Shorten returns a line of the form "subject: cause: detail" without the end that an earlier line has too. It returns
// "" if nothing in it is new.
func (c *Causes) Shorten(line string) string {
	earlier := c.stated
	c.stated += line + "\n"
	for rest := line; len(rest) >= shortestCause; _, rest, _ = strings.Cut(rest, ": ") {
		isFollowedBy := func(end string) bool { return strings.Contains(earlier, rest+end) }
		if !slices.ContainsFunc([]string{"\n", ": ", ". ", "; ", ", "}, isFollowedBy) { // status 127 is not status 1
			continue
		}
		if rest == line {
			return ""
		}
		return line[:len(line)-len(rest)] + "as above"
	}
	return line
}

// OutageRemedyTitle is the title of the remedy for a failed external service that an app uses. The server puts that
// remedy and its reason first in an explanation, and commands recognize the outage by this title.
const OutageRemedyTitle = "Look at the external service"
