package loop

import (
	"context"
	"log/slog"
	"time"
)

// FailureLog logs failures of a repeated operation, and when it works again.
type FailureLog struct {
	logger *slog.Logger
	text   string
	last   string // the last error; empty: none
}

// NewFailureLog returns a FailureLog whose warnings have the message text.
func NewFailureLog(logger *slog.Logger, text string) *FailureLog {
	return &FailureLog{logger: logger, text: text}
}

// LogFailure logs a new error as a warning, and repetitions for debugging only: a server can be down for days.
func (l *FailureLog) LogFailure(ctx context.Context, err error, pause time.Duration) {
	level := slog.LevelWarn
	if err.Error() == l.last {
		level = slog.LevelDebug
	}
	l.last = err.Error()
	l.logger.Log(ctx, level, l.text, "err", err, "again_in", pause)
}

// LogRecovery logs that the operation works again, if it has failed before.
func (l *FailureLog) LogRecovery() {
	if l.last != "" {
		l.logger.Info("the server answers again", "over", l.text)
	}
	l.last = ""
}
