package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/muster-cloud/muster/internal/phrase"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/cli/internal/yamlfile"
	"github.com/muster-cloud/muster/internal/units"
)

// Formats of -o.
const (
	formatTable = "table"
	formatJSON  = "json"
	formatYAML  = "yaml"
)

type format string

func (f *format) String() string { return string(*f) }
func (f *format) Type() string   { return "FORMAT" }

func (f *format) Set(text string) error {
	word, err := units.Enum[format](text, formatTable, formatJSON, formatYAML)
	if err == nil {
		*f = word
	}
	return err
}

// write prints value as JSON or YAML, or calls table.
func (a *app) write(value any, table func(w io.Writer)) error {
	switch a.format {
	case formatJSON:
		return writeJSON(a.std.Out, value)
	case formatYAML:
		return writeYAML(a.std.Out, value)
	}
	table(a.std.Out)
	return nil
}

func writeJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}

// writeYAML converts via JSON, so that field names and their order are the same.
func writeYAML(w io.Writer, value any) error {
	text, err := yamlfile.Encode(value)
	if err != nil {
		return fmt.Errorf("encode the answer as yaml: %w", err)
	}
	_, err = w.Write(text)
	return err
}

// fields prints the non-empty fields of an object, one per line.
func fields(w io.Writer, paint func(string) string, pairs ...string) {
	width := 0
	for i := 0; i < len(pairs); i += 2 {
		width = max(width, len(pairs[i]))
	}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			_, _ = fmt.Fprintf(w, "%-*s  %s\n", width+1, pairs[i]+":", paint(oneLine(pairs[i+1])))
		}
	}
}

// paint colours a status, including one that is followed by text in brackets. It returns other text unchanged.
func paint(cell string) string {
	const green, yellow, red, plain = "\x1b[32m", "\x1b[33m", "\x1b[31m", "\x1b[0m"
	word, more := cell, ""
	if at := strings.Index(cell, " ("); at > 0 {
		word, more = cell[:at], cell[at:]
	}
	switch word {
	case "HEALTHY", "RUNNING", "CLEAR", "OK", "ACTIVE", "DONE", "CURRENT":
		return green + word + plain + more
	case "PENDING", "PROVISIONING", "STOPPING", "TERMINATING", "DEGRADED",
		"HOLDS", "WARN", "WARNING", "DEPLOYING", "RESTARTING", "REMOVING", "PAUSED", "ROLLING_OUT":
		return yellow + word + plain + more
	case "UNHEALTHY", "CRITICAL", "FAILED", "LOST", "UNKNOWN", "PRUNED",
		"REMOVED", "FAIL", "EXPIRED", "REVOKED", "UNAUTHENTICATED", "FORBIDDEN":
		return red + word + plain + more
	}
	return cell
}

func unpainted(cell string) string { return cell }

// painter returns paint if the output is a terminal and colour is not disabled.
func (a *app) painter() func(string) string {
	quiet, _ := a.std.LookupEnv("NO_COLOR")
	kind, _ := a.std.LookupEnv("TERM")
	if a.noColor || quiet != "" || kind == "dumb" || !isTerminal(a.std.Out) {
		return unpainted
	}
	return paint
}

// isTerminal reports whether a reader or writer is a terminal.
func isTerminal(end any) bool {
	file, ok := end.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(file.Fd()), unix.TCGETS)
	return err == nil
}

// columnsOf returns the width of a terminal, or 80 if it is unknown.
func columnsOf(w io.Writer) int {
	if file, ok := w.(*os.File); ok {
		if size, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ); err == nil && size.Col > 0 {
			return int(size.Col)
		}
	}
	return 80
}

// oneLine replaces all control characters, so that text cannot move the cursor or break the line.
func oneLine(text string) string { return safe(text, "") }

// safe replaces control characters except those in keep.
func safe(text, keep string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && !strings.ContainsRune(keep, r) {
			return '·'
		}
		return r
	}, text)
}

// ago formats the time since t in its largest suitable unit.
func ago(now, t time.Time) string { return phrase.Ago(now, t) }

// collect reads a sequence until its end or first error.
func collect[T any](sequence iter.Seq2[*T, error]) ([]*T, error) {
	list := []*T{}
	for item, err := range sequence {
		if err != nil {
			return nil, err
		}
		list = append(list, item)
	}
	return list, nil
}

// pairs formats a map as sorted k=v pairs.
func pairs(m map[string]string) string {
	list := make([]string, 0, len(m))
	for k, v := range m {
		list = append(list, k+"="+v)
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// moment formats a time; nil is empty.
func moment(t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.Format(time.RFC3339)
}

// number formats a number; nil is empty.
func number(n *int) string {
	if n == nil {
		return ""
	}
	return strconv.Itoa(*n)
}
