package logfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
	"unicode/utf8"
)

const (
	// MaxLine is the length in bytes at which a line is split.
	MaxLine = 64 << 10
	// batchSize is the number of bytes after which a writer releases the lock.
	batchSize = 32 << 10
	// limitsTTL is the time after which a writer reads the limits again.
	limitsTTL  = 10 * time.Second
	timeLayout = "2006-01-02T15:04:05.000000000Z"
)

// Stream says where a writer's lines belong.
type Stream struct {
	Key   string // names the directory of the log
	Label string // what each record has between its time and its text
}

// Writer appends one stream of a replica to the log of its app. It is not safe for concurrent use.
type Writer struct {
	store      Store
	stream     Stream
	records    []byte // reused by each batch
	unfinished []byte // the beginning of a line
	flushed    bool   // the last line was stored before its line break arrived
	limits     Limits
	limitsRead time.Time
}

// NewWriter returns a writer. It keeps no file open.
func (s Store) NewWriter(stream Stream) *Writer {
	return &Writer{store: s, stream: stream}
}

// Write stores the complete lines with the present time, and holds back the rest. After an error, these lines are lost,
// and the writer remains usable.
func (w *Writer) Write(p []byte) (int, error) {
	text := append(w.unfinished, p...)
	if w.flushed && len(text) > 0 {
		text = bytes.TrimPrefix(text, []byte("\n"))
		w.flushed = false
	}
	lines := make([][]byte, 0, bytes.Count(text, []byte("\n")))
	for {
		line, rest, complete := bytes.Cut(text, []byte("\n"))
		if len(line) > MaxLine {
			cut := MaxLine
			for cut > MaxLine-utf8.UTFMax && !utf8.RuneStart(text[cut]) {
				cut--
			}
			line, rest = text[:cut], text[cut:]
		} else if !complete {
			break
		}
		lines = append(lines, line)
		text = rest
	}
	w.unfinished = bytes.Clone(text)
	return len(p), w.appendLines(lines)
}

// Buffered reports whether the writer holds back an unfinished line.
func (w *Writer) Buffered() bool { return len(w.unfinished) > 0 }

// Flush stores an unfinished line.
func (w *Writer) Flush() error {
	if !w.Buffered() {
		return nil
	}
	line := w.unfinished
	w.unfinished = nil
	w.flushed = true
	return w.appendLines([][]byte{line})
}

func (w *Writer) appendLines(lines [][]byte) error {
	if key := w.stream.Key; key != filepath.Base(key) || key[0] == '.' || key == "/" {
		return fmt.Errorf("%q is not the key of a log", key)
	}
	if time.Since(w.limitsRead) > limitsTTL {
		w.limits = w.store.ReadLimits()
		w.limitsRead = time.Now()
	}
	dir := filepath.Join(w.store.Dir, w.stream.Key)
	for len(lines) > 0 {
		n, rotated, err := w.appendBatch(dir, lines)
		// The directory is missing for a new log, and another process deletes it while it is empty.
		for tries := 0; errors.Is(err, fs.ErrNotExist) && tries < 5; tries++ {
			if err = os.MkdirAll(dir, 0o700); err == nil {
				n, rotated, err = w.appendBatch(dir, lines)
			}
		}
		if rotated {
			_ = w.store.Trim(w.limits, time.Now()) // the agent retries, and reports the error
		}
		if err != nil {
			return err
		}
		lines = lines[n:]
	}
	return nil
}

// appendBatch stores the first n lines. rotated reports that they begin a segment.
func (w *Writer) appendBatch(dir string, lines [][]byte) (n int, rotated bool, err error) {
	lock, err := lockLog(dir)
	if err != nil {
		return 0, false, err
	}
	defer lock.Close()
	now := time.Now() // with the lock, so that the log is in order of time
	header := now.UTC().Format(timeLayout) + " " + w.stream.Label + " "
	records := w.records[:0]
	for ; n < len(lines) && len(records) < batchSize; n++ {
		records = append(append(append(records, header...), lines[n]...), '\n')
	}
	w.records = records
	s, err := w.segmentFor(dir, int64(len(records)), now)
	if err != nil {
		return 0, false, err
	}
	f, err := os.OpenFile(s.Path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return 0, false, err
	}
	last := make([]byte, 1)
	if _, err := f.ReadAt(last, s.Size-1); err == nil && last[0] != '\n' { // after a full disk or a power failure
		records = append([]byte{'\n'}, records...)
	}
	_, err = f.Write(records)
	return n, s.Size == 0 && err == nil, errors.Join(err, f.Close())
}

// segmentFor returns the segment that takes the next bytes. Its file may not exist yet.
func (w *Writer) segmentFor(dir string, size int64, now time.Time) (Segment, error) {
	segments, err := ListSegments(dir)
	if len(segments) == 0 { // not at 0: a reader may have a position in a log that has expired
		return segmentAt(dir, max(now.UnixMicro(), 1)), err
	}
	last, period := segments[len(segments)-1], w.limits.Keep/segmentsPerLimit
	if last.Size+size > w.limits.segmentSize() || now.Truncate(period).After(last.Modified) {
		return segmentAt(dir, last.End()), err
	}
	return last, err
}
