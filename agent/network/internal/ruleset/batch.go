package ruleset

import (
	"errors"
	"reflect"
	"slices"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// batch queues one transaction for one copy of the tables.
type batch struct {
	conn  *nftables.Conn
	name  string
	delay nftables.ChainPriority // added to the priority of each chain
	size  int                    // number of queued rules and elements
	err   error
}

// sameChains reports whether two lists have the same tables and chains, so that queueChanges can turn one into the
// other.
func sameChains(a, b []Table) bool {
	return slices.EqualFunc(a, b, func(a, b Table) bool {
		return a.Family == b.Family &&
			slices.EqualFunc(a.Chains, b.Chains, func(a, b Chain) bool { return a.Name == b.Name })
	})
}

// queueChanges queues the difference between two states of existing tables. before is nil if they are empty.
func (b *batch) queueChanges(before, after []Table) {
	for i, want := range after {
		table := &nftables.Table{Family: want.Family, Name: b.name}
		var have Table
		if before != nil {
			have = before[i]
		} else {
			b.queueChains(table, want.Chains)
		}
		rewrite := !slices.Equal(have.Sets, want.Sets) || !reflect.DeepEqual(have.Chains, want.Chains)
		if rewrite {
			b.conn.FlushTable(table) // only rules
		}
		b.queueSets(table, have.Sets, want.Sets)
		if rewrite {
			b.queueRules(table, want.Chains)
		}
	}
}

func (b *batch) queueChains(table *nftables.Table, chains []Chain) {
	for _, c := range chains {
		chain := &nftables.Chain{Name: c.Name, Table: table, Type: c.Type}
		if c.Hook != nil {
			chain.Hooknum = c.Hook
			chain.Priority = new(c.Priority + b.delay)
		}
		b.conn.AddChain(chain)
	}
}

func (b *batch) queueRules(table *nftables.Table, chains []Chain) {
	for _, c := range chains {
		for _, rule := range c.Rules {
			b.conn.AddRule(&nftables.Rule{Table: table, Chain: &nftables.Chain{Name: c.Name}, Exprs: rule})
			b.size++
		}
	}
}

func (b *batch) queueSets(table *nftables.Table, have, want []*Set) {
	for _, s := range have {
		if !slices.Contains(want, s) {
			b.conn.DelSet(s.in(table))
		}
	}
	for _, s := range want {
		set := s.in(table)
		if !slices.Contains(have, s) {
			b.err = errors.Join(b.err, b.conn.AddSet(set, nil))
			b.queueElements(b.conn.SetAddElements, set, s.allElements())
			continue
		}
		deleted, added := s.changedElements()
		b.queueElements(b.conn.SetDeleteElements, set, deleted)
		b.queueElements(b.conn.SetAddElements, set, added)
	}
}

func (b *batch) queueElements(
	queue func(*nftables.Set, []nftables.SetElement) error, set *nftables.Set, all []nftables.SetElement,
) {
	b.size += len(all)
	b.err = errors.Join(b.err, queue(set, all))
}

// commit sends the transaction. Of the kernel's errors it returns the first, which causes the others.
func (b *batch) commit() error {
	if b.err != nil {
		return b.err
	}
	err := b.conn.Flush()
	if first, ok := errors.AsType[unix.Errno](err); ok {
		return first
	}
	return err
}

// WidenBuffers raises the limits of a socket, because a transaction is sent as one datagram, and all of its
// acknowledgements are queued before the first is read. The limits reserve no memory.
func WidenBuffers(conn *netlink.Conn) error {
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
