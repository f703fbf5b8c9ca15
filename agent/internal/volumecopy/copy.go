package volumecopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
)

// Copy is the copy of one volume. It is not safe for concurrent use, and nothing else may change its directory.
type Copy struct {
	Volume string
	Dir    string // must exist
	// Call passes a request to Source.Answer. It is called concurrently.
	Call func(ctx context.Context, request []byte) ([]byte, error)

	exact map[string]stamp // the settled versions that the last pass has left, by path
}

// Stats counts the work of a pass.
type Stats struct {
	Compared int   // files whose content was read
	Received int64 // bytes of content
}

// pass is one run of Update.
type pass struct {
	*Copy
	root     handle
	wanted   []*entry
	kept     map[string]*entry // what the copy had before, and still has
	received atomic.Int64
}

// Update makes a pass, whose result is on the disk when it returns. If the volume is in use, files that change
// meanwhile may be incomplete. With final, it must be unused, and the copy is exact.
func (c *Copy) Update(ctx context.Context, final bool) (stats Stats, err error) {
	p, exact := &pass{Copy: c}, c.exact
	c.exact = nil // after a failure, any file may be half written
	if p.root, err = openRoot(c.Dir); err != nil {
		return stats, err
	}
	defer p.root.close()
	if p.wanted, err = c.fetchList(ctx, final); err != nil {
		return stats, err
	}
	if err := p.updateNames(ctx); err != nil {
		return stats, err
	}
	var outdated []*file
	for _, e := range p.wanted {
		if e.kind() == unix.S_IFREG && e.LinkTo == "" && (p.kept[e.Path] == nil || exact[e.Path] != e.Stamp) {
			outdated = append(outdated, &file{entry: e, had: p.kept[e.Path]})
			delete(p.kept, e.Path)
		}
	}
	if err := p.fetchContent(ctx, outdated); err != nil {
		return stats, err
	}
	for _, f := range outdated {
		if f.changed.Load() && final {
			return stats, fmt.Errorf("%s has changed although its apps are stopped: stop what writes to it", f.Path)
		}
		f.Settled = f.Settled && !f.changed.Load()
	}
	return Stats{Compared: len(outdated), Received: p.received.Load()}, p.finish(ctx)
}

func (c *Copy) ask(ctx context.Context, q request) (a answer, err error) {
	q.Volume = c.Volume
	message, err := c.Call(ctx, encode(q))
	if err == nil {
		err = decode(message, &a)
	}
	if a.Failure != "" {
		err = errors.New("at the source: " + a.Failure)
	}
	return a, err
}

func (c *Copy) fetchList(ctx context.Context, final bool) (entries []*entry, err error) {
	for list := ""; ; {
		a, err := c.ask(ctx, request{Final: final, List: list, From: len(entries)})
		if err != nil {
			return nil, err
		}
		list = a.List
		entries = append(entries, a.Entries...)
		if list == "" { // the source has restarted
			entries = nil
		} else if !a.More {
			return entries, nil
		}
	}
}

// updateNames deletes what the volume no longer has, and creates what is new, without content.
func (p *pass) updateNames(ctx context.Context) error {
	present, err := scan(ctx, p.root)
	if err != nil {
		return err
	}
	if err := p.checkRoom(present); err != nil {
		return err
	}
	p.kept = usableEntries(present, p.wanted)
	for _, e := range slices.Backward(present) {
		if p.kept[e.Path] != nil {
			continue
		}
		if err := errors.Join(ctx.Err(), p.root.visitParent(e.Path, e.remove)); err != nil {
			return atPath(e.Path, err)
		}
	}
	for _, e := range p.wanted {
		if p.kept[e.Path] != nil {
			continue
		}
		if err := errors.Join(ctx.Err(), p.create(e)); err != nil {
			return atPath(e.Path, err)
		}
	}
	return nil
}

// usableEntries returns the present files that can become the wanted ones in place, by path.
func usableEntries(present, wanted []*entry) map[string]*entry {
	byPath, usable := make(map[string]*entry, len(wanted)), make(map[string]*entry, len(present))
	for _, e := range wanted {
		byPath[e.Path] = e
	}
	for _, e := range present {
		w := byPath[e.Path]
		alike := w != nil && w.kind() == e.kind() && w.Target == e.Target && w.Device == e.Device
		if alike && w.LinkTo == e.LinkTo && (e.LinkTo == "" || usable[e.LinkTo] != nil) {
			usable[e.Path] = e
		}
	}
	return usable
}

func dataBytes(entries []*entry) (n int64) {
	for _, e := range entries {
		for _, x := range e.Data {
			n += x.Length
		}
	}
	return n
}

func countInodes(entries []*entry) (n int64) {
	for _, e := range entries {
		if e.LinkTo == "" {
			n++
		}
	}
	return n
}

// checkRoom returns an error if the wanted files do not fit in the place of the present ones.
func (p *pass) checkRoom(present []*entry) error {
	needed := dataBytes(p.wanted) - dataBytes(present)
	disk, err := diskreserve.MeasureFile(int(p.root))
	if err != nil {
		return err
	}
	if needed > 0 && disk.Free < needed+diskreserve.MoveMargin {
		return fmt.Errorf("%w: the disk has %d MiB free, and the copy needs %d MiB with a reserve: free disk space",
			unix.ENOSPC, disk.Free>>20, (needed+diskreserve.MoveMargin)>>20+1)
	}
	return diskreserve.CheckInodes(disk, countInodes(p.wanted)-countInodes(present))
}

func (e *entry) remove(dir int, name string) error {
	if e.kind() == unix.S_IFDIR {
		return unix.Unlinkat(dir, name, unix.AT_REMOVEDIR)
	}
	return unix.Unlinkat(dir, name, 0)
}

func (p *pass) create(e *entry) error {
	return p.root.visitParent(e.Path, func(dir int, name string) error {
		switch {
		case e.LinkTo != "":
			return p.root.visitParent(e.LinkTo, func(firstDir int, first string) error {
				return unix.Linkat(firstDir, first, dir, name, 0)
			})
		case e.kind() == unix.S_IFDIR:
			return unix.Mkdirat(dir, name, 0o700)
		case e.kind() == unix.S_IFLNK:
			return unix.Symlinkat(e.Target, dir, name)
		}
		return unix.Mknodat(dir, name, e.kind()|0o600, int(e.Device))
	})
}

// finish sets the metadata, writes everything to the disk, and remembers which files the next pass can skip.
func (p *pass) finish(ctx context.Context) error {
	exact := map[string]stamp{}
	for _, e := range slices.Backward(p.wanted) {
		if e.Settled && e.LinkTo == "" {
			exact[e.Path] = e.Stamp
		}
		had := p.kept[e.Path]
		if e.LinkTo != "" || had != nil && e.kind() != unix.S_IFDIR && had.hasMetadataOf(e) {
			continue
		}
		if err := errors.Join(ctx.Err(), p.root.visit(e.Path, e.applyMetadata)); err != nil {
			return atPath(e.Path, err)
		}
	}
	if err := p.root.syncDisk(); err != nil {
		return fmt.Errorf("write the copy to the disk: %w", err)
	}
	p.exact = exact
	return nil
}
