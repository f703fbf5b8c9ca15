package reflink

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Files are compared in pieces, and the blocks that differ are written. Both sizes are in bytes.
const (
	pieceSize = 256 << 10
	blockSize = 8 << 10
	// A file gets a worker for each workerShare bytes, up to maxWorkers.
	workerShare = 16 << 20
	maxWorkers  = 4
)

// plain is the state of a copy without reflinks.
type plain struct {
	earlier Index
	buffers [maxWorkers][]byte
}

// NewPlain is New for any file system: it copies bytes, and an update writes only the blocks that differ.
//
// A file that is unchanged since an earlier index gets only a stand-in, which has its size and attributes but no
// content. The caller must take these files from the earlier copy; see CountUnchanged. earlier may be nil.
func NewPlain(from, to string, earlier Index) *Copy {
	return &Copy{from: from, to: to, plain: &plain{earlier: earlier}}
}

// NoteSettled tells a copy a time after which each write has changed the ctime of its file at least once. Newer
// files are compared in each update, because a write to a dirty page of a mapped file changes no time.
func (c *Copy) NoteSettled(since time.Time) {
	c.settled = since
}

// settledVersion returns the zero version for a file that may change without a trace.
func settledVersion(stat *unix.Stat_t, settled time.Time) version {
	if !time.Unix(stat.Ctim.Unix()).Before(settled) {
		return version{}
	}
	return versionOf(stat)
}

// plainVersion is settledVersion, but also trusts a recent version that had settled for the earlier index, as those of a
// restore have. Without a settled time, it trusts none.
func (c *Copy) plainVersion(o *original, to string) version {
	settled := settledVersion(&o.stat, c.settled)
	isRecent := settled == version{} && !c.settled.IsZero()
	if isRecent && c.plain.earlier.hasUnchanged(strings.TrimPrefix(to, c.to+"/"), entryOf(o)) {
		return o.version
	}
	return settled
}

// mayStandIn reports whether the content of a file is known from an earlier copy. Backup programs alter times that are
// far off, and would then read the stand-in.
func (earlier Index) mayStandIn(path string, e *entry) bool {
	const year2242 = 1 << 33
	isOrdinaryTime := e.modified.Sec >= 0 && int64(e.modified.Sec) < year2242
	return e.single && isOrdinaryTime && earlier.hasUnchanged(path, e)
}

func (c *Copy) createPlainFile(ctx context.Context, o *original, e *entry, to string) error {
	file, err := os.OpenFile(to, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if c.plain.earlier.mayStandIn(strings.TrimPrefix(to, c.to+"/"), e) {
		err = file.Truncate(o.stat.Size)
	} else {
		err = c.plain.writeDifferences(ctx, o, file, 0)
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return o.copyAttributes(to)
}

// patchFile makes an existing copy or stand-in equal to its original.
func (c *Copy) patchFile(ctx context.Context, o *original, to string) error {
	if err := os.Chmod(to, 0o600); err != nil {
		return err
	}
	file, err := os.OpenFile(to, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	size, err := file.Seek(0, io.SeekEnd)
	if err == nil {
		err = c.plain.writeDifferences(ctx, o, file, size)
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return o.copyAttributes(to)
}

// writeDifferences gives a file of some size the content of an original. Blocks of zeros stay holes.
func (p *plain) writeDifferences(ctx context.Context, o *original, to *os.File, size int64) error {
	fd, err := unix.Open(o.path(), unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0) // a lease must not block it
	if err != nil {
		return &fs.PathError{Op: "read the original of", Path: to.Name(), Err: err}
	}
	from := os.NewFile(uintptr(fd), to.Name())
	defer from.Close()
	if err := to.Truncate(o.stat.Size); err != nil {
		return err
	}
	job := &comparison{from: from, to: to, size: o.stat.Size, written: size}
	failures := make([]error, min(1+int(o.stat.Size/workerShare), maxWorkers, runtime.GOMAXPROCS(0)))
	var workers sync.WaitGroup
	for k := range failures {
		if p.buffers[k] == nil {
			p.buffers[k] = make([]byte, 2*pieceSize)
		}
		if k > 0 {
			workers.Go(func() { failures[k] = job.comparePieces(ctx, p.buffers[k]) })
		}
	}
	failures[0] = job.comparePieces(ctx, p.buffers[0])
	workers.Wait()
	return errors.Join(failures...)
}

// comparison is the work on one file, which several workers share.
type comparison struct {
	from, to *os.File
	size     int64
	written  int64        // the copy has only zeros from here on
	next     atomic.Int64 // the end of the last piece that a worker has taken
}

func (c *comparison) comparePieces(ctx context.Context, buffer []byte) error {
	for {
		offset := c.next.Add(pieceSize) - pieceSize
		if offset >= c.size {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		length := min(pieceSize, c.size-offset)
		if err := c.comparePiece(offset, buffer[:length], buffer[pieceSize:][:length]); err != nil {
			return err
		}
	}
}

func (c *comparison) comparePiece(offset int64, wanted, present []byte) error {
	n, err := c.from.ReadAt(wanted, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	clear(wanted[n:]) // the original has shrunk, so the next update looks at it again
	if offset >= c.written {
		clear(present)
	} else if _, err := c.to.ReadAt(present, offset); err != nil {
		return err
	}
	differs := func(start int) bool {
		end := min(start+blockSize, len(wanted))
		return !bytes.Equal(wanted[start:end], present[start:end])
	}
	for start := 0; start < len(wanted); {
		end := start
		for end < len(wanted) && differs(end) {
			end += blockSize
		}
		if _, err := c.to.WriteAt(wanted[start:min(end, len(wanted))], offset+int64(start)); err != nil {
			return err
		}
		start = end + blockSize
	}
	return nil
}
