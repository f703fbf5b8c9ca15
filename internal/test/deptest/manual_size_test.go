package deptest_test

import (
	"regexp"
	"strings"
	"testing"
)

// Words are counted as by wc -w. The decisions count, and so does the introduction of a generated page.
// The upgrade notes of old versions don't, because they only grow, and few people need them.
func TestDocs_StayWithinTheWordLimit(t *testing.T) {
	const maxWords = 66_000
	generatedPart := regexp.MustCompile(`(?ms)^<!-- (Generated from here on|The rest is written from).*`)
	words := 0
	eachPage(t, func(path, text string) {
		if strings.HasPrefix(path, "docs/") && path != "docs/upgrade-older.md" {
			words += len(strings.Fields(generatedPart.ReplaceAllString(text, "")))
		}
	})
	t.Logf("docs has %d hand-written words", words)
	if words == 0 || words > maxWords {
		t.Errorf("want 1 to %d words: leave things out, and don't write denser sentences", maxWords)
	}
}
