package companion

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// TakeOver listens in a directory, in place of the process that does so now. restore gets the state from that
// predecessor, or from the disk if it is nil. TakeOver then confirms with an empty message, and returns the open link.
func TakeOver(dir *os.File, restore func(predecessor *Link) error) (*net.UnixListener, *Link, error) {
	// Of two that start together, the second succeeds the first.
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil {
		return nil, nil, fmt.Errorf("lock %s: %w", dir.Name(), err)
	}
	defer func() { _ = unix.Flock(int(dir.Fd()), unix.LOCK_UN) }()
	temporary := PathIn(dir, SocketFile+".new")
	_ = os.Remove(temporary) // left by a crash
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: temporary})
	if err != nil {
		return nil, nil, fmt.Errorf("create a socket in %s: %w", dir.Name(), err)
	}
	listener.SetUnlinkOnClose(false)
	predecessor, _ := Dial(dir.Name()) // nil: none runs
	if err = restore(predecessor); err == nil {
		err = os.Rename(temporary, PathIn(dir, SocketFile))
	}
	if err != nil {
		if predecessor != nil {
			_ = predecessor.Close()
		}
		return nil, nil, errors.Join(fmt.Errorf("take over from the previous process: %w", err), listener.Close())
	}
	if predecessor != nil {
		_ = predecessor.Send(struct{}{}) // it may have ended already
	}
	return listener, predecessor, nil
}

// ServeLinks calls serve for each connection of a user. Reads fail when ctx ends. It returns when the listener is
// closed and all calls have returned.
func ServeLinks(ctx context.Context, listener *net.UnixListener, uid int, serve func(context.Context, *Link)) {
	var links sync.WaitGroup
	defer links.Wait()
	for {
		conn, err := listener.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // such as a lack of descriptors
			time.Sleep(time.Second)
			continue
		}
		links.Go(func() {
			l := &Link{conn}
			defer l.Close()
			defer context.AfterFunc(ctx, func() { _ = l.CloseRead() })()
			if peer, err := l.peer(); err == nil && int(peer.Uid) == uid {
				serve(ctx, l)
			}
		})
	}
}
