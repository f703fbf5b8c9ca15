package redact

import "strings"

// quoteBytes is the length of the beginning by which a quoted output is found, because reasons are shortened.
const quoteBytes = 16

// SplitAtQuote splits a text where it first quotes one of the outputs, after a colon and a space or line break. quoted
// is all the rest of the text, or empty if it quotes none.
func SplitAtQuote(text string, outputs ...string) (own, quoted string) {
	for at := len(": "); at < len(text); at++ {
		own, quoted = text[:at], text[at:]
		if !strings.HasSuffix(own, ": ") && !strings.HasSuffix(own, ":\n") {
			continue
		}
		for _, output := range outputs {
			if n := min(len(output), len(quoted), quoteBytes); n > 0 && quoted[:n] == output[:n] {
				return own, quoted
			}
		}
	}
	return text, ""
}

// Quoted returns the second result of SplitAtQuote. Store it beside a reason that is made from other reasons.
func Quoted(text string, outputs ...string) string {
	_, quoted := SplitAtQuote(text, outputs...)
	return quoted
}
