package exit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Exit codes. Scripts rely on them.
const (
	OK           = 0
	Failure      = 1
	Usage        = 2
	NotFound     = 3
	Conflict     = 4
	NoCapacity   = 5
	Unavailable  = 6
	Wait         = 7
	Degraded     = 8
	Refused      = 9 // muster render and muster registration prometheus
	CheckFailed  = 10
	ReloadFailed = 11
	ExecFailed   = 125 // muster exec; the same as in docker and env
	CannotRun    = 126
	Interrupted  = 130 // 128 + SIGINT, as in shells
	BrokenPipe   = 141 // 128 + SIGPIPE
)

// WaitError reports that --wait did not reach its goal.
type WaitError struct{ Text string }

func (e *WaitError) Error() string { return e.Text }

// UsageError returns an INVALID error, which ends with the code Usage.
func UsageError(format string, args ...any) *model.Error {
	return model.Errorf(model.Invalid, format, args...)
}

// CodeOf returns the exit code for err.
func CodeOf(err error) int {
	var wait *WaitError
	switch {
	case err == nil:
		return OK
	case errors.As(err, &wait):
		return Wait
	case errors.Is(err, context.DeadlineExceeded):
		return Unavailable
	}
	switch model.CodeOf(err) {
	case model.Invalid:
		return Usage
	case model.NotFound, model.UnknownNode:
		return NotFound
	case model.AlreadyExists, model.Conflict, model.DuplicateIdentity, model.Superseded:
		return Conflict
	case model.NoCapacity:
		return NoCapacity
	case model.Unavailable:
		return Unavailable
	}
	return Failure
}

// FormatError returns the printed form of err: one line, and for NO_CAPACITY one more line for each node.
func FormatError(err error) string {
	var b strings.Builder
	text := inCommandTerms(err.Error())
	isUnknownToServer := model.ServerLacks(err) || model.ServerLacksArgument(err.Error())
	if model.CodeOf(err) == model.Invalid && isUnknownToServer {
		text = "the server is too old for this command; upgrade the server: " + text
	}
	fmt.Fprintf(&b, "muster: %s\n", output.OneLine(output.Redact(text)))
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != model.NoCapacity {
		return b.String()
	}
	for _, line := range nodeReasons(e.Details["nodes"]) {
		fmt.Fprintf(&b, "  %s\n", output.OneLine(line))
	}
	return b.String()
}

// nodeReasons returns the reason of each node from the details of NO_CAPACITY, which are a list or an object.
func nodeReasons(nodes any) []string {
	var lines []string
	switch nodes := nodes.(type) {
	case []any:
		for _, item := range nodes {
			if object, ok := item.(map[string]any); ok {
				lines = append(lines, fmt.Sprintf("%v: %v", first(object, "node", "id", "nodeId"), object["reason"]))
			}
		}
	case map[string]any:
		for node, reason := range nodes {
			lines = append(lines, fmt.Sprintf("%s: %v", node, reason))
		}
		slices.Sort(lines)
	}
	return lines
}

func first(object map[string]any, keys ...string) any {
	for _, key := range keys {
		if value, ok := object[key]; ok {
			return value
		}
	}
	return "?"
}

// Status ends the process with an exit code and prints nothing, because the command has already printed its error.
type Status int

func (e Status) Error() string { return fmt.Sprintf("exit status %d", int(e)) }
