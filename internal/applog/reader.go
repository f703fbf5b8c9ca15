package applog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/muster-cloud/muster/internal/applog/logfile"
	"github.com/muster-cloud/muster/model"
)

const (
	// window is the number of bytes that are read at once. It is larger than a record.
	window = 2 * MaxLine
	// A call of Read returns after it has examined maxWindows, or has maxRecords bytes.
	maxWindows = 16
	maxRecords = 64 << 10
)

// Read returns a part of a log. It does not wait, and its work is limited: while More is set, continue at Next. A log
// that does not exist is empty. INVALID: the key or the filter is wrong.
func (s Store) Read(r model.AppLogRequest) (*model.AppLogAnswerInput, error) {
	if err := cmp.Or(model.CheckName("key", r.Key), r.Filter.Validate()); err != nil {
		return nil, err
	}
	segments, err := logfile.ListSegments(filepath.Join(s.Dir, r.Key))
	if err != nil || len(segments) == 0 {
		return &model.AppLogAnswerInput{}, err
	}
	c := scan{matcher: matcher{r.Filter, regexp.MustCompile(r.Filter.Grep)}}
	c.Next = r.From
	c.End = segments[len(segments)-1].End()
	if r.From < 0 || r.From > c.End {
		c.Next = c.End
	}
	if r.Back > 0 {
		err = c.countBackward(segments, r.Back)
	} else {
		err = c.collectForward(segments)
	}
	if errors.Is(err, fs.ErrNotExist) { // a segment was deleted meanwhile
		c.More = true
		err = nil
	}
	return &c.AppLogAnswerInput, err
}

// scan is the state of one call of Read.
type scan struct {
	model.AppLogAnswerInput
	matcher
	windows int
}

func (c *scan) readWindow(s logfile.Segment, from, to int64) ([]byte, error) {
	c.windows++
	f, err := os.Open(s.Path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text := make([]byte, to-from)
	if _, err := f.ReadAt(text, from-s.Base); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return text, nil
}

func (c *scan) collectForward(segments []logfile.Segment) error {
	for _, s := range segments {
		if c.Next < s.Base {
			c.Dropped = c.Dropped || c.Next > 0
			c.Next = s.Base
		}
		if c.excludes(s) {
			c.Next = max(c.Next, s.End())
		}
		for c.Next < s.End() {
			if c.windows >= maxWindows || len(c.Records) >= maxRecords {
				c.More = true
				return nil
			}
			to := min(c.Next+window, s.End())
			text, err := c.readWindow(s, c.Next, to)
			if err != nil {
				return err
			}
			switch complete := bytes.LastIndexByte(text, '\n') + 1; {
			case complete > 0:
				c.collectRecords(text[:complete])
			case to == c.End: // the record is being written
				return nil
			default: // damaged
				c.Next = to
			}
		}
	}
	return nil
}

func (c *scan) collectRecords(text []byte) {
	for record := range bytes.Lines(text) {
		if len(c.Records) >= maxRecords {
			return
		}
		c.Next += int64(len(record))
		if c.matches(record) {
			c.Records = fmt.Appendf(c.Records, "%d %s", c.Next, record)
		}
	}
}

func (c *scan) countBackward(segments []logfile.Segment, lines int) error {
	for _, s := range slices.Backward(segments) {
		for c.Next > s.Base && c.Count < lines && !c.excludes(s) {
			if c.windows >= maxWindows {
				c.More = true
				return nil
			}
			c.Next = min(c.Next, s.End())
			from := max(c.Next-window, s.Base)
			text, err := c.readWindow(s, from, c.Next)
			if err != nil {
				return err
			}
			records := slices.Collect(bytes.Lines(text))
			if from > s.Base && len(records) > 1 { // the next window has all of the first one
				records = records[1:]
			}
			for _, record := range slices.Backward(records) {
				if c.Count == lines {
					break
				}
				c.Next -= int64(len(record))
				if bytes.HasSuffix(record, []byte("\n")) && c.matches(record) {
					c.Count++
				}
			}
		}
	}
	return nil
}
