package cli

import (
	"io"
	"log/slog"

	"github.com/spf13/pflag"
)

type logSettings struct {
	level  slog.Level
	format string
}

// declare declares the log flags; standard is the default level.
func (l *logSettings) declare(f *pflag.FlagSet, standard slog.Level) {
	f.TextVar(&l.level, "log-level", standard, "minimum `LEVEL` to log: DEBUG, INFO, WARN or ERROR")
	f.StringVar(&l.format, "log-format", "text", "format of the log: text or json")
}

func (l *logSettings) open(w io.Writer) (*slog.Logger, error) {
	options := &slog.HandlerOptions{Level: l.level, ReplaceAttr: logInUTC}
	switch l.format {
	case "text":
		return slog.New(slog.NewTextHandler(w, options)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, options)), nil
	}
	return nil, usageError("log-format: %s is neither text nor json", quote(l.format))
}
