package cli

import (
	"log/slog"
	"time"
)

// timestamp formats a time as all output does: RFC 3339 in UTC, in whole seconds.
func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// logInUTC converts the times of a log record to UTC, so that they can be compared with the output of commands.
func logInUTC(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() == slog.KindTime {
		a.Value = slog.TimeValue(a.Value.Time().UTC())
	}
	return a
}
