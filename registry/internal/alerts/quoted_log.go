package alerts

import (
	"regexp"
	"strings"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
)

// quotedLog matches the words that introduce the output of a program, and the rest of the text. Agents of all versions
// report the end of a process and its last lines as one sentence, which other reasons then quote.
var quotedLog = regexp.MustCompile(`(?s)(` +
	`exited with status \d+|killed by signal \d+(?: \(\w+\))?|out of memory(?: \(.*?\))?|` +
	`exit status unknown|this kernel does not report which|its last output|it printed` +
	`):\s.*`)

// withoutLogs removes the output of programs and health checks from a message. It can have rows of a database, and a
// target is often a chat or the service of another company.
func withoutLogs(m notify.Message) notify.Message {
	cutLog := func(text *string) {
		*text, _, _ = strings.Cut(*text, explain.CheckOutputIntro)
		*text = quotedLog.ReplaceAllString(*text, "$1 (see its log)")
	}
	cutLog(&m.Summary)
	m.Because = core.Edited(m.Because, cutLog)
	return m
}
