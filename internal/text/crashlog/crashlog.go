// Package crashlog finds the error in the last output of a program.
//
// Many runtimes print the error first and a long stack trace after it, so that the last lines say nothing. The package
// goes by the shape of lines. If it finds no error near the end, its functions return the last lines.
package crashlog

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

// gap stands for omitted lines.
const gap = "..."

// maxMessageLines is the number of other lines that may follow an error beside its trace. After more of them, the
// program has carried on.
const maxMessageLines = 5

var (
	errorLine = lazy.Regexp(`^(panic: |fatal error: |Caused by: |Exception in thread |thread '.*' .*panicked)|` +
		`^[\w.$]*(?i:error|exception)( \[\w+\])?(:|$)|\[emerg\]|\bFATAL\b`)
	traceLine = lazy.Regexp(`^(\s|$|[\]})]+$|\.\.\.$|- /|Require stack:|Node\.js v\d|npm (error|ERR!|notice)|` +
		`goroutine \d+ |created by |\[signal |exit status \d+$|[\w./*()\[\]-]+\(.*\)$)`)
	// stamp matches the time of a line, and the process id as nginx and PostgreSQL print it.
	stamp = lazy.Regexp(`\d\d:\d\d:\d\d([.,]\d+)?| \d+#\d+: | \[\d+\] `)
)

// messageOf returns a line without what differs from one start to the next.
func messageOf(line string) string { return stamp().ReplaceAllString(line, "") }

func splitLines(text string) []string {
	text = strings.TrimRight(strings.ReplaceAll(text, "\r\n", "\n"), " \t\r\n")
	if text == "" {
		return nil
	}
	return strings.Split(text, "\n")
}

func isTrace(line string) bool { return traceLine().MatchString(line) }

// findError returns the index of the line with the last error, or -1.
func findError(lines []string) int {
	others := 0
	for k, line := range slices.Backward(lines) {
		switch {
		case isTrace(line):
		case errorLine().MatchString(line):
			return k
		case others == maxMessageLines:
			return -1
		default:
			others++
		}
	}
	return -1
}

// Cause returns at most three lines that say why a program has ended, as one line.
func Cause(text string) string {
	const most = 3
	lines := withoutGunicornEnd(splitLines(strings.TrimSpace(text)))
	chosen := lines[max(len(lines)-most, 0):]
	if at := findError(lines); at >= 0 && slices.ContainsFunc(chosen, isTrace) {
		chosen = slices.DeleteFunc(lines[at:], isTrace)
		if len(chosen) > most {
			chosen = slices.Delete(chosen, most-1, len(chosen)-1)
		}
	}
	var distinct []string // the output also has the lines of earlier starts
	for _, line := range chosen {
		line = strings.TrimSpace(line)
		isRepeated := func(earlier string) bool { return messageOf(earlier) == messageOf(line) }
		distinct = append(slices.DeleteFunc(distinct, isRepeated), line)
	}
	return strings.Join(distinct, " | ")
}

// Excerpt returns at most limit lines, which must be 3 or more: the last ones or, if these lack the error, the error
// with the beginning of its trace and the last line.
func Excerpt(text string, limit int) []string {
	lines := withoutGunicornEnd(splitLines(text))
	first := max(len(lines)-limit, 0)
	at := findError(lines)
	if at < 0 || at >= first {
		return lines[first:]
	}
	return slices.Concat(lines[at:at+limit-2], []string{gap, lines[len(lines)-1]})
}
