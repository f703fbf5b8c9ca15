package sender

import "strings"

const zeroWidthSpace = "\u200b"

func verbatim(text string) string { return text }

// breakMentions keeps @name and <tag> from notifying anybody. Some services look for them even in plain text and code.
func breakMentions(text string) string {
	return strings.NewReplacer("@", "@"+zeroWidthSpace, "<", "<"+zeroWidthSpace).Replace(text)
}

// escapeCode prepares text for a block of code, in which backticks have no escape.
func escapeCode(text string) string { return breakMentions(strings.ReplaceAll(text, "`", "'")) }

func escapeSlack(text string) string {
	return escapeCode(strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text))
}

// escapeMarkdown is for services without blocks of code.
func escapeMarkdown(text string) string {
	var pairs []string
	for _, c := range "\\`*_[]~#" {
		pairs = append(pairs, string(c), `\`+string(c))
	}
	return breakMentions(strings.NewReplacer(pairs...).Replace(text))
}
