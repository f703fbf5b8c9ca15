package logs

import (
	"cmp"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/units"
	"github.com/muster-cloud/muster/model"
)

// lineFlags are the flags that only the log of an app supports.
type lineFlags struct {
	since, until, stream, grep string
	release                    int
	timestamps, access         bool
}

func (l *lineFlags) Declare(f *pflag.FlagSet) {
	f.StringVar(&l.since, "since", "", "print only lines from this `TIME` on, such as 10m, 14:30 or 2026-03-01")
	f.StringVar(&l.until, "until", "", "print only lines before this `TIME`")
	f.IntVar(&l.release, "release", 0, "print only lines of the release with this `NUMBER`")
	f.StringVar(&l.stream, "stream", "", "print only lines of this `STREAM`: stdout or stderr")
	f.StringVar(&l.grep, "grep", "", "print only lines that match this regular `EXPRESSION`; (?i) in it ignores case")
	f.BoolVar(&l.access, "access", false, "print the requests to the domains of an app or instance instead of its log")
	f.BoolVarP(&l.timestamps, "timestamps", "t", false, "print the time of each line, in UTC")
}

func (l *lineFlags) filter(now time.Time) (model.LogFilter, error) {
	since, badSince := parseLogTime("--since", l.since, now)
	until, badUntil := parseLogTime("--until", l.until, now)
	f := model.LogFilter{Since: since, Until: until, Release: l.release, Grep: l.grep, Access: l.access}
	if stream, ok := flagvalue.MatchWord(l.stream, []model.LogStream{model.Stdout, model.Stderr}); ok {
		f.Stream = &stream
	} else if l.stream != "" {
		return f, exit.UsageError("--stream %s is not a stream; use stdout or stderr", output.Quote(l.stream))
	}
	return f, cmp.Or(badSince, badUntil, f.Validate())
}

// parseLogTime reads an age, a date with an optional time, or a time of today; for --since, of yesterday if that is
// still to come. A time without a zone uses now.Location(). Empty text gives nil.
func parseLogTime(flag, text string, now time.Time) (*time.Time, error) {
	if text == "" {
		return nil, nil
	}
	if age, err := units.Duration(text); err == nil {
		return new(now.Add(-age.Abs())), nil
	}
	if t, hasDate, isValid := units.Time(text, now); isValid {
		if !hasDate && t.After(now) && flag == "--since" {
			t = t.AddDate(0, 0, -1)
		}
		return &t, nil
	}
	return nil, exit.UsageError("%s %s is not a time; use an age such as 10m or 2d, or 14:30, 2026-03-01 or "+
		"2026-03-01T14:30:00Z", flag, output.Quote(text))
}
