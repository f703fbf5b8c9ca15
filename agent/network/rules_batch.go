package network

import (
	"slices"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// elementsPerMessage keeps a list of elements with the longest comments below 64 KiB, the size of a netlink attribute.
const elementsPerMessage = 400

// addElements queues any number of new elements.
func (t *transaction) addElements(set *nftables.Set, all []nftables.SetElement) error {
	return t.queueInParts(t.SetAddElements, set, all)
}

// deleteElements queues the removal of any number of elements.
func (t *transaction) deleteElements(set *nftables.Set, all []nftables.SetElement) error {
	return t.queueInParts(t.SetDeleteElements, set, keys(all))
}

func (t *transaction) queueInParts(
	queue func(*nftables.Set, []nftables.SetElement) error, set *nftables.Set, all []nftables.SetElement,
) error {
	for part := range slices.Chunk(all, elementsPerMessage) {
		t.changed = true
		if err := queue(set, part); err != nil {
			return err
		}
	}
	return nil
}

// widenBuffers raises the limits of a socket, because a transaction is sent as one datagram, and all of its
// acknowledgements are queued before the first is read. The limits reserve no memory.
func widenBuffers(conn *netlink.Conn) error {
	const size = 256 << 20
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) {
		// In a user namespace only the first two options are allowed, which the host's settings cap.
		for _, option := range []int{unix.SO_SNDBUF, unix.SO_RCVBUF, unix.SO_SNDBUFFORCE, unix.SO_RCVBUFFORCE} {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, option, size)
		}
	})
}
