package nspawn

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Watch sends the names of machines that may have changed without a call. A supervisor keeps the lock file open while
// it lives. So the closing of that file reports its end, whatever the cause, and whichever agent started it.
// Only while Watch runs does the driver read the results of user data.
func (d *Driver) Watch(ctx context.Context) <-chan string {
	closedLocks := d.watchLocks(ctx, filepath.Join(d.opts.StateDir, "locks"), d.names)
	changed := make(chan string)
	go func() {
		defer close(changed)
		var work sync.WaitGroup
		defer work.Wait()
		work.Go(func() { d.followUserData(ctx, changed) })
		for name := range closedLocks {
			sendName(ctx, changed, name)
		}
	}()
	return changed
}

// sendName reports false if ctx has ended first.
func sendName(ctx context.Context, to chan<- string, name string) bool {
	select {
	case to <- name:
		return true
	case <-ctx.Done():
		return false
	}
}

// watchLocks sends the name of each lock file in a directory that is closed. If events were lost, it sends all names.
func (d *Driver) watchLocks(ctx context.Context, dir string, all func() ([]string, error)) <-chan string {
	out := make(chan string)
	events, err := watchCloses(dir)
	if err != nil {
		d.opts.Logger.Error("cannot watch running instances; their ends are only detected when listed", "err", err)
	}
	go func() {
		defer close(out)
		if events == nil {
			<-ctx.Done()
			return
		}
		defer events.Close()
		stop := context.AfterFunc(ctx, func() { _ = events.Close() })
		defer stop()
		if err := d.relay(ctx, events, out, all); err != nil && ctx.Err() == nil {
			d.opts.Logger.Error("no longer watching instances; their ends are only detected when listed", "err", err)
			<-ctx.Done()
		}
	}()
	return out
}

// watchCloses returns an inotify file with an event for each closing of a writer in a directory.
func watchCloses(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("inotify: %w", err)
	}
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_CLOSE_WRITE); err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("inotify %s: %w", dir, err)
	}
	return os.NewFile(uintptr(fd), "inotify"), nil
}

// echo is the delay after which a name is sent again. The kernel reports the closing before it releases the lock, so a
// caller that checks at once may still find the lock held.
const echo = 100 * time.Millisecond

// relay sends each name in the events twice. If the kernel has dropped events, it sends all names.
func (d *Driver) relay(ctx context.Context, events *os.File, out chan<- string, all func() ([]string, error)) error {
	send := func(names []string) bool {
		for _, name := range names {
			if d.unrecovered.isRecent(name) {
				continue
			}
			if !sendName(ctx, out, name) {
				return false
			}
		}
		return true
	}
	buf := make([]byte, 16<<10)
	again := map[string]bool{} // names to send again
	for {
		n, err := events.Read(buf)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			names := slices.Collect(maps.Keys(again))
			clear(again)
			if err := events.SetReadDeadline(time.Time{}); err != nil {
				return err
			}
			if !send(names) {
				return nil
			}
			continue
		}
		if err != nil {
			return err
		}
		names, overflow := closed(buf[:n])
		if overflow {
			if names, err = all(); err != nil {
				return err
			}
		}
		if !send(names) {
			return nil
		}
		if len(again) == 0 { // otherwise the deadline is already set
			if err := events.SetReadDeadline(time.Now().Add(echo)); err != nil {
				return err
			}
		}
		for _, name := range names {
			again[name] = true
		}
	}
}

// closed returns the names in a read of inotify events, and whether the kernel has dropped some.
func closed(events []byte) (names []string, overflow bool) {
	for len(events) >= unix.SizeofInotifyEvent {
		mask := binary.NativeEndian.Uint32(events[4:])
		length := int(binary.NativeEndian.Uint32(events[12:]))
		name := events[unix.SizeofInotifyEvent : unix.SizeofInotifyEvent+length]
		if text := string(bytes.TrimRight(name, "\x00")); text != "" {
			names = append(names, text)
		}
		overflow = overflow || mask&unix.IN_Q_OVERFLOW != 0
		events = events[unix.SizeofInotifyEvent+length:]
	}
	return names, overflow
}
