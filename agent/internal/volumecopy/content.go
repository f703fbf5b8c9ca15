package volumecopy

import (
	"context"
	"crypto/sha256"
	"errors"
	"iter"
	"os"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const (
	parallelBatches = 6   // some use the disk while the others are in transit
	partOverhead    = 256 // bytes of a part in a message, without its path
)

// file is a regular file whose content is fetched.
type file struct {
	*entry
	had     *entry      // in the copy; nil: it is new
	changed atomic.Bool // since it was listed
}

// piece is a range of a file that fits into a batch.
type piece struct {
	file *file
	extent
}

func (p *pass) fetchContent(ctx context.Context, files []*file) error {
	for _, f := range files {
		if err := errors.Join(ctx.Err(), p.root.visitContent(f.Path, os.O_WRONLY, f.setShape)); err != nil {
			return atPath(f.Path, err)
		}
	}
	work, working := errgroup.WithContext(ctx)
	work.SetLimit(parallelBatches)
	for batch := range batchesOf(files) {
		if working.Err() != nil {
			break
		}
		work.Go(func() error { return p.fetchBatch(working, batch) })
	}
	return errors.Join(work.Wait(), ctx.Err())
}

// setShape gives the copy of a file its size and its holes.
func (f *file) setShape(to *os.File) error {
	if err := to.Truncate(f.Stamp.Size); err != nil || f.had == nil {
		return err
	}
	var end int64
	for _, x := range append(slices.Clip(f.Data), extent{Offset: f.Stamp.Size}) {
		if x.Offset > end {
			err := unix.Fallocate(int(to.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, end, x.Offset-end)
			if err != nil { // not all file systems can
				f.had = nil
				return errors.Join(to.Truncate(0), to.Truncate(f.Stamp.Size))
			}
		}
		end = x.Offset + x.Length
	}
	return nil
}

// batchesOf splits large files and joins small ones.
func batchesOf(files []*file) iter.Seq[[]piece] {
	return func(yield func([]piece) bool) {
		var batch []piece
		var weight int64
		for _, f := range files {
			for _, x := range f.Data {
				for done := int64(0); done < x.Length; done += batchBytes {
					length := min(x.Length-done, batchBytes)
					if weight+length > batchBytes {
						if !yield(batch) {
							return
						}
						batch, weight = nil, 0
					}
					batch = append(batch, piece{f, extent{x.Offset + done, length}})
					weight += length + partOverhead + int64(len(f.Path))
				}
			}
		}
		if len(batch) > 0 {
			yield(batch)
		}
	}
}

func (p *pass) fetchBatch(ctx context.Context, batch []piece) error {
	parts := make([]part, len(batch))
	for k, x := range batch {
		parts[k] = part{Path: x.file.Path, Range: x.extent}
		if x.file.had == nil || x.Offset >= x.file.had.Stamp.Size {
			continue
		}
		if err := p.root.visitContent(x.file.Path, os.O_RDONLY, parts[k].addSums); err != nil {
			return atPath(x.file.Path, err)
		}
	}
	a, err := p.ask(ctx, request{Parts: parts})
	if err != nil {
		return err
	}
	if len(a.Parts) != len(batch) {
		return errors.New("the answer of the other node is incomplete")
	}
	for k, x := range batch {
		if a.Parts[k].Stamp != x.file.Stamp {
			x.file.changed.Store(true)
		}
		if err := p.writeBlocks(x, a.Parts[k].Blocks); err != nil {
			return atPath(x.file.Path, err)
		}
	}
	return nil
}

func (p *part) addSums(f *os.File) error {
	blocks, err := readBlocks(f, p.Range)
	for _, block := range blocks {
		p.Sums = append(p.Sums, sha256.Sum256(block))
	}
	return err
}

func (p *pass) writeBlocks(x piece, blocks [][]byte) error {
	return p.root.visitContent(x.file.Path, os.O_WRONLY, func(f *os.File) error {
		for k, block := range blocks {
			if _, err := f.WriteAt(block, x.Offset+int64(k)*blockBytes); err != nil {
				return err
			}
			p.received.Add(int64(len(block)))
		}
		return nil
	})
}
