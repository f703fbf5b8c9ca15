package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/model"
)

// Exit codes. Scripts rely on them.
const (
	exitOK           = 0
	exitFailure      = 1
	exitUsage        = 2
	exitNotFound     = 3
	exitConflict     = 4
	exitNoCapacity   = 5
	exitUnavailable  = 6
	exitWait         = 7
	exitDegraded     = 8
	exitRefused      = 9 // muster render and muster registration prometheus
	exitCheckFailed  = 10
	exitReloadFailed = 11
	exitExecFailed   = 125 // muster exec; the same as in docker and env
	exitCannotRun    = 126
	exitInterrupted  = 130 // 128 + SIGINT, as in shells
)

const exitCodesText = `muster's exit codes, for scripts:

    0  success
    1  other failure
    2  invalid command line, setting or input
    3  the node, instance, service or other object does not exist
    4  conflict with the current state, or the object exists already
    5  no node has enough free resources
    6  the server cannot be reached or is temporarily unavailable: try again
    7  --wait: another status was reached, or the time ran out
    8  muster cluster health: the cluster is DEGRADED; muster doctor: a check is FAIL
    9  muster render: the guard kept the old file
   10  muster render: the check of the new text failed
   11  muster render: the reload failed; the old file was restored
  130  interrupted, for example by Ctrl-C

muster exec ends with the exit code of the command, or with 128 plus the signal number
if a signal ended it. Otherwise:

  125  muster failed: for example, the instance does not exist or the connection was lost
  126  the command could not be run
  127  the command was not found

Errors are one line on standard error: muster: PROBLEM; NEXT STEP.
`

// waitError reports that --wait did not reach its goal.
type waitError struct{ text string }

func (e *waitError) Error() string { return e.text }

// usageError returns an INVALID error, which ends with exitUsage.
func usageError(format string, args ...any) *model.Error {
	return model.Errorf(model.Invalid, format, args...)
}

// exitCode returns the exit code for err.
func exitCode(err error) int {
	var wait *waitError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &wait):
		return exitWait
	case errors.Is(err, context.DeadlineExceeded):
		return exitUnavailable
	}
	switch model.CodeOf(err) {
	case model.Invalid:
		return exitUsage
	case model.NotFound, model.UnknownNode:
		return exitNotFound
	case model.AlreadyExists, model.Conflict, model.DuplicateIdentity, model.Superseded:
		return exitConflict
	case model.NoCapacity:
		return exitNoCapacity
	case model.Unavailable:
		return exitUnavailable
	}
	return exitFailure
}

// describe returns the printed form of err: one line, and for NO_CAPACITY one more line for each node.
func describe(err error) string {
	var b strings.Builder
	fmt.Fprintf(&b, "muster: %s\n", oneLine(redacted(inCommandTerms(err.Error()))))
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != model.NoCapacity {
		return b.String()
	}
	for _, line := range nodeReasons(e.Details["nodes"]) {
		fmt.Fprintf(&b, "  %s\n", oneLine(line))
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

// exitCodesTopic is the help topic `muster help exit-codes`.
func exitCodesTopic() *cobra.Command {
	return &cobra.Command{Use: "exit-codes", Short: "Meaning of the exit codes", Long: strings.TrimSpace(exitCodesText)}
}
