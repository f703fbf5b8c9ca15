package check_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// The exit codes 0, 1 and 2 mean OK, WARNING and CRITICAL. Any other end of the command is UNKNOWN, and the output
// begins with the reason.
func TestExec_StatusFollowsTheExitCode(t *testing.T) {
	for _, test := range []struct {
		name   string
		prints string
		exit   driver.Exit
		err    error
		want   check.Outcome
	}{
		{
			name:   "exit code 0",
			prints: "fine",
			exit:   driver.Exit{Code: exitOK},
			want:   check.Outcome{Status: model.CheckOK, Output: "fine"},
		},
		{
			name:   "exit code 1",
			prints: "slow",
			exit:   driver.Exit{Code: exitWarning},
			want:   check.Outcome{Status: model.CheckWarning, Output: "slow"},
		},
		{
			name:   "exit code 2",
			prints: "down",
			exit:   driver.Exit{Code: exitCritical},
			want:   check.Outcome{Status: model.CheckCritical, Output: "down"},
		},
		{
			name:   "exit code 3",
			prints: "what?",
			exit:   driver.Exit{Code: 3},
			want:   check.Outcome{Status: model.CheckUnknown, Output: "exited with status 3\nwhat?"},
		},
		{
			name:   "a shell does not find the program",
			prints: "sh: x: not found",
			exit:   driver.Exit{Code: 127},
			want:   check.Outcome{Status: model.CheckUnknown, Output: "exited with status 127\nsh: x: not found"},
		},
		{
			name: "a signal kills the command",
			exit: driver.Exit{Code: 137, Signal: 9},
			want: check.Outcome{Status: model.CheckUnknown, Output: "killed by signal 9 (SIGKILL)\n"},
		},
		{
			name: "the command cannot start",
			exit: driver.Exit{Failure: "there is no program"},
			want: check.Outcome{Status: model.CheckUnknown, Output: "could not start: there is no program\n"},
		},
		{
			name: "the container is missing",
			err:  driver.ErrNotFound,
			want: check.Outcome{Status: model.CheckUnknown, Output: "no such container\n"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			probe := check.Probe{Exec: func(_ context.Context, _ []string, output io.Writer) (driver.Exit, error) {
				_, _ = io.WriteString(output, test.prints)
				return test.exit, test.err
			}}

			got := probe.Run(t.Context(), model.Check{Kind: model.ExecCheck})

			if got != test.want {
				t.Errorf("outcome = %q, want %q", got, test.want)
			}
		})
	}
}

// A Probe without the function Exec cannot run commands, and says so.
func TestExec_IsUnknownOnANodeThatCannotRunCommands(t *testing.T) {
	probe := check.Probe{Exec: nil}

	got := probe.Run(t.Context(), model.Check{Kind: model.ExecCheck})

	want := check.Outcome{Status: model.CheckUnknown, Output: "this node cannot run commands in instances"}
	if got != want {
		t.Errorf("outcome = %q, want %q", got, want)
	}
}

// The output of a check is the last MaxOutputBytes of what its command prints, as valid text.
func TestExec_KeepsTheEndOfTheOutputAsText(t *testing.T) {
	const tooMany = model.MaxOutputBytes + 1000
	for _, test := range []struct {
		name       string
		writes     []string
		wantOutput string
	}{
		{
			name:       "a long output in several writes",
			writes:     []string{strings.Repeat("é", tooMany), strings.Repeat("x", tooMany), " the", " end"},
			wantOutput: strings.Repeat("x", model.MaxOutputBytes-len(" the end")) + " the end",
		},
		{
			name:       "a long output of two-byte characters",
			writes:     []string{strings.Repeat("é", tooMany)},
			wantOutput: strings.Repeat("é", model.MaxOutputBytes/len("é")),
		},
		{
			name:       "a NUL and invalid UTF-8",
			writes:     []string{"a\x00b\xffc"},
			wantOutput: "a\uFFFDb\uFFFDc",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			probe := check.Probe{Exec: func(_ context.Context, _ []string, output io.Writer) (driver.Exit, error) {
				for _, text := range test.writes {
					if _, err := io.WriteString(output, text); err != nil {
						return driver.Exit{}, err
					}
				}
				return driver.Exit{Code: exitOK}, nil
			}}

			got := probe.Run(t.Context(), model.Check{Kind: model.ExecCheck})

			if got.Status != model.CheckOK || got.Output != test.wantOutput {
				t.Errorf("outcome = %s with %.80q, want OK with %.80q", got.Status, got.Output, test.wantOutput)
			}
		})
	}
}
