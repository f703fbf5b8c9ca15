package replay

import (
	"errors"
	"io"
	"math"
	"os"
	"sync"
	"sync/atomic"
)

var errNoCopy = errors.New("the transfer was interrupted, and its data could not be kept in TMPDIR: try again")

// Content is a stream with what has been read of it. It is safe for concurrent use.
type Content struct {
	random io.ReaderAt // nil: the stream has no random access
	start  int64       // in random
	copy   *os.File    // nil: there is none
	room   int64       // for the copy, in bytes
	broken atomic.Bool // the stream has failed, or the copy is incomplete

	mu     sync.Mutex
	stream io.Reader
	read   int64
	end    error // of the stream
}

var _ interface {
	io.ReaderAt
	io.Seeker
} = (*os.File)(nil)

// New takes over the rest of a stream. The caller must call Close, which does not close the stream.
func New(stream io.Reader) *Content {
	if file, ok := stream.(interface {
		io.ReaderAt
		io.Seeker
	}); ok {
		if start, err := file.Seek(0, io.SeekCurrent); err == nil { // it fails for a pipe
			return &Content{random: file, start: start}
		}
	}
	c := &Content{stream: stream}
	c.copy, c.room = createCopy()
	return c
}

// NewReader returns a reader from the beginning. Earlier readers may still be in use.
func (c *Content) NewReader() io.Reader {
	if c.random != nil {
		return io.NewSectionReader(c.random, c.start, math.MaxInt64-c.start)
	}
	return &reader{content: c}
}

// IsIntact reports whether a new reader can get all data.
func (c *Content) IsIntact() bool { return !c.broken.Load() }

// Close deletes the copy. It does not wait for a reader that is blocked.
func (c *Content) Close() {
	if c.copy != nil {
		_ = c.copy.Close() // nothing in it is needed
	}
}

func (c *Content) readFrom(offset int64, p []byte) (n int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case offset < c.read && c.broken.Load():
		return 0, errNoCopy
	case offset < c.read:
		return c.copy.ReadAt(p[:min(int64(len(p)), c.read-offset)], offset)
	case c.end != nil:
		return 0, c.end
	}
	n, c.end = c.stream.Read(p)
	c.read += int64(n)
	if c.end != nil && !errors.Is(c.end, io.EOF) || !c.appendToCopy(p[:n]) {
		c.broken.Store(true)
		c.Close()
	}
	return n, c.end
}

func (c *Content) appendToCopy(p []byte) bool {
	if c.copy == nil || c.read > c.room {
		return false
	}
	_, err := c.copy.Write(p)
	return err == nil
}

type reader struct {
	content *Content
	offset  int64
}

func (r *reader) Read(p []byte) (int, error) {
	n, err := r.content.readFrom(r.offset, p)
	r.offset += int64(n)
	return n, err
}
