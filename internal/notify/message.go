package notify

import (
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// The types of messages.
const (
	Problem  = "problem"
	Resolved = "resolved"
	Test     = "test"
	Update   = "update" // the result of following image tags
)

const maxSummaryBytes = 200

// Message is an alert, an all-clear, a test or the result of an update. Its JSON is both stored and sent.
type Message struct {
	ID       string         `json:"id"`    // the same in each attempt
	Alert    string         `json:"alert"` // shared by a problem and its all-clear
	Type     string         `json:"type"`
	Cluster  string         `json:"cluster"`
	Subject  string         `json:"subject"`
	Labels   model.Map      `json:"labels,omitempty"` // of the subject
	Code     string         `json:"code,omitempty"`   // of the problem
	Severity model.Severity `json:"severity"`
	Summary  string         `json:"summary"`
	Because  []string       `json:"because,omitempty"`
	Remedies []string       `json:"remedies,omitempty"`
	Affected []string       `json:"affected,omitempty"`
	Since    time.Time      `json:"since"`
	At       time.Time      `json:"timestamp"`
	// Removed marks a message of the type Resolved whose subject did not recover, but was removed.
	Removed bool `json:"removed,omitempty"`
}

// Title returns the message in one line.
func (m *Message) Title() string {
	label := strings.ToUpper(m.Type)
	if m.Type == Problem {
		label = string(m.Severity)
	}
	if m.Removed {
		label = "REMOVED"
	}
	return "[muster] " + label + ": " + model.Printable(m.Summary, maxSummaryBytes)
}

// Text returns the message in at most limit bytes. Long reasons displace neither the first remedies nor the id.
func (m *Message) Text(limit int, escape func(string) string) string {
	head := escape(m.Title()) + "\n"
	foot := escape("since " + m.Since.UTC().Format(time.RFC3339) + ", cluster " + m.Cluster + ", message " + m.ID)
	room := limit - len(head) - len(foot)
	reasons := escape(section("Why:", m.Because))
	remedies := shorten(escape(section("What to do:", m.Remedies)), max(room/2, room-len(reasons)))
	return head + shorten(reasons, room-len(remedies)) + remedies + foot
}

func section(heading string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	lines := []string{heading}
	for _, item := range items {
		indent := "- "
		for line := range strings.SplitSeq(item, "\n") {
			lines = append(lines, indent+model.Printable(line, model.MaxReasonBytes))
			indent = "  "
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

func shorten(lines string, limit int) string {
	const mark = "…\n"
	if len(lines) <= limit {
		return lines
	}
	return strings.ToValidUTF8(lines[:max(limit-len(mark), 0)], "") + mark
}
