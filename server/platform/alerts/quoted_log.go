package alerts

import (
	"regexp"
	"strings"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/internal/text/redact"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/health/explain"
)

// seeLog stands in the place of a program's output.
const seeLog = " (see its log)"

// withoutOutput removes the output of programs and health checks from a message. It can have rows of a database, and a
// target is often a chat or the service of another company.
func withoutOutput(m notify.Message, outputs []string) notify.Message {
	m.Summary = cutOutput(m.Summary, outputs)
	m.Because = base.Edited(m.Because, func(text *string) { *text = cutOutput(*text, outputs) })
	return m
}

func cutOutput(text string, outputs []string) string {
	own, quoted := redact.SplitAtQuote(text, outputs...)
	if quoted == "" {
		return text
	}
	if status, isOfCheck := strings.CutSuffix(own, explain.CheckOutputIntro+"\n"); isOfCheck {
		return status
	}
	return strings.TrimRight(own, ": \n") + seeLog
}

// olderOutput matches the words after which agents and servers up to 0.5.0 quote a program, and the rest of the text.
// Their stored records and queued alerts have no field for the output. Their wording is history, so add nothing here.
var olderOutput = regexp.MustCompile(`(?s)(` +
	`exited with status \d+|killed by signal \d+(?: \(\w+\))?|out of memory(?: \(.*?\))?|` +
	`exit status unknown|this kernel does not report which|it printed|stayed CRITICAL|could not start: .*?` +
	`):\s.*`)

// withoutOlderOutput is withoutOutput for stored records, and for third-party agents that don't mark the output.
func withoutOlderOutput(m notify.Message) notify.Message {
	cut := func(text *string) { *text = olderOutput.ReplaceAllString(*text, "$1"+seeLog) }
	cut(&m.Summary)
	m.Because = base.Edited(m.Because, cut)
	return m
}
