package ruleset

import (
	"crypto/rand"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// errNoOwners is the error of kernels before 5.12.
var errNoOwners = errors.New("the kernel has no tables with an owner")

// answerTimeout ends the wait for acknowledgements that the kernel omits after some errors.
const answerTimeout = 30 * time.Second

// anchor is the copy of the tables that belongs to a socket.
type anchor struct {
	name   string
	conn   *nftables.Conn
	socket *netlink.Conn
	tables []Table
	stale  bool // it has to be replaced
}

// openAnchor creates the tables under a new name. A saved ruleset cannot be loaded while an anchor that it contains
// exists, so no name is used twice.
func openAnchor(prefix string, tables []Table) (*anchor, error) {
	a := &anchor{name: prefix + strings.ToLower(rand.Text()[:8])}
	var err error
	a.conn, err = nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(socket *netlink.Conn) error {
		a.socket = socket
		return WidenBuffers(socket)
	}))
	if err != nil {
		return nil, err
	}
	for _, table := range tables {
		if err := a.createTable(table.Family); err != nil {
			return nil, errors.Join(err, a.conn.CloseLasting())
		}
	}
	if _, err := a.writeChanges(tables); err != nil {
		return nil, errors.Join(err, a.conn.CloseLasting())
	}
	return a, nil
}

// createTable creates an empty table with an owner. The library cannot set flags of tables.
func (a *anchor) createTable(family nftables.TableFamily) error {
	const owner = 2 // NFT_TABLE_F_OWNER
	attributes, err := netlink.MarshalAttributes([]netlink.Attribute{
		{Type: unix.NFTA_TABLE_NAME, Data: []byte(a.name + "\x00")},
		{Type: unix.NFTA_TABLE_FLAGS, Data: binaryutil.BigEndian.PutUint32(owner)},
	})
	if err != nil {
		return err
	}
	message := func(kind netlink.HeaderType, flags netlink.HeaderFlags, data []byte) netlink.Message {
		return netlink.Message{Header: netlink.Header{Type: kind, Flags: netlink.Request | flags}, Data: data}
	}
	subsystem := []byte{unix.AF_UNSPEC, unix.NFNETLINK_V0, 0, unix.NFNL_SUBSYS_NFTABLES}
	_, err = a.socket.SendMessages([]netlink.Message{
		message(unix.NFNL_MSG_BATCH_BEGIN, 0, subsystem),
		message(unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_NEWTABLE, netlink.Create|netlink.Acknowledge,
			append([]byte{byte(family), unix.NFNETLINK_V0, 0, 0}, attributes...)),
		message(unix.NFNL_MSG_BATCH_END, 0, subsystem),
	})
	if err == nil {
		_, err = a.socket.Receive()
	}
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) {
		return errNoOwners
	}
	return err
}

// writeChanges updates the tables, and reports whether that took a transaction.
func (a *anchor) writeChanges(tables []Table) (changed bool, err error) {
	b := batch{conn: a.conn, name: a.name}
	b.queueChanges(a.tables, tables)
	_ = a.socket.SetDeadline(time.Now().Add(answerTimeout)) // fails only for a closed socket, as commit will
	if err := b.commit(); err != nil {
		return false, err
	}
	a.tables = tables
	return b.size > 0, nil
}

// duplicateSocket returns another descriptor of the socket.
func (a *anchor) duplicateSocket() (*os.File, error) {
	raw, err := a.socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	var duplicate int
	failed := raw.Control(func(fd uintptr) { duplicate, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if err := errors.Join(failed, err); err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(duplicate), a.name), nil
}

// deleteTables ends the anchor at once. If that fails, it ends when the other processes close the socket.
func (a *anchor) deleteTables() {
	for _, table := range a.tables {
		a.conn.DelTable(&nftables.Table{Family: table.Family, Name: a.name})
	}
	_ = a.socket.SetDeadline(time.Now().Add(answerTimeout))
	_ = a.conn.Flush()
	_ = a.conn.CloseLasting()
}
