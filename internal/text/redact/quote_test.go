package redact_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/text/redact"
)

func TestSplitAtQuote(t *testing.T) {
	const output = "row 7: eve owes twelve euros"
	for name, c := range map[string]struct{ own, quoted string }{
		"whole":                 {"web-1: it has ended: ", output},
		"on its own line":       {"its last output:\n", output},
		"shortened":             {"it has ended: ", "row 7: e"},
		"shortened before more": {"it has ended: ", "row 7: eve owes tw; see why"},
		"after another output":  {"it has ended: ", "bye; it printed: " + output},
		"absent":                {"it has ended: row 8", ""},
		"a word of the reason":  {"goodbye: ", ""},
	} {
		if own, quoted := redact.SplitAtQuote(c.own+c.quoted, "", output, "bye"); own != c.own || quoted != c.quoted {
			t.Errorf("%s: %q and %q", name, own, quoted)
		}
	}
}
