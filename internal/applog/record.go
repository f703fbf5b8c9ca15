package applog

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/applog/logfile"
	"github.com/muster-cloud/muster/model"
)

// Source identifies the replica that writes. No field contains a space.
type Source struct {
	Key     string // see model.App.LogKey
	Release int
	Replica string
	Service model.ServiceID
}

// Stream describes one output of the replica to a writer.
func (s Source) Stream(stream model.LogStream) logfile.Stream {
	return logfile.Stream{Key: s.Key, Label: fmt.Sprintf("%s %d %s %s", stream, s.Release, s.Replica, s.Service)}
}

// parseRecord returns false for a damaged record.
func parseRecord(record []byte) (model.LogLine, bool) {
	fields := strings.SplitN(strings.TrimSuffix(string(record), "\n"), " ", 6)
	if len(fields) < 6 {
		return model.LogLine{}, false
	}
	at, badTime := time.Parse(time.RFC3339Nano, fields[0])
	release, badRelease := strconv.Atoi(fields[2])
	line := model.LogLine{
		Time:    at,
		Stream:  model.LogStream(fields[1]),
		Release: release,
		Replica: fields[3],
		Service: model.ServiceID(fields[4]),
		Text:    strings.ToValidUTF8(fields[5], "\uFFFD"),
	}
	return line, badTime == nil && badRelease == nil && (line.Stream == model.Stdout || line.Stream == model.Stderr)
}

// Entry is a line with the position after it.
type Entry struct {
	model.LogLine
	Next int64
}

// ParseEntries parses the Records that Store.Read has returned. It skips damaged ones.
func ParseEntries(records []byte) []Entry {
	var entries []Entry
	for text := range bytes.Lines(records) {
		position, record, _ := bytes.Cut(text, []byte(" "))
		next, err := strconv.ParseInt(string(position), 10, 64)
		if line, ok := parseRecord(record); ok && err == nil {
			entries = append(entries, Entry{line, next})
		}
	}
	return entries
}

// matcher applies a filter to records.
type matcher struct {
	model.LogFilter
	pattern *regexp.Regexp
}

func (m matcher) matches(record []byte) bool {
	line, ok := parseRecord(record)
	return ok &&
		(m.Since == nil || !line.Time.Before(*m.Since)) &&
		(m.Until == nil || line.Time.Before(*m.Until)) &&
		(m.Release == 0 || line.Release == m.Release) &&
		(m.Service == "" || line.Service == m.Service) &&
		(m.Stream == nil || line.Stream == *m.Stream) &&
		(m.Grep == "" || m.pattern.MatchString(strings.TrimSuffix(line.Text, "\r")))
}

// excludes reports whether a segment is too old to have a match. The times of files are less exact than those of lines.
func (m matcher) excludes(s logfile.Segment) bool {
	return m.Since != nil && s.Modified.Add(2*time.Second).Before(*m.Since)
}
