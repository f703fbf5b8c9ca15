package ruleset

import (
	"slices"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// plain is the copy of the tables that has no owner.
type plain struct {
	name    string
	known   bool // the kernel has tables
	tables  []Table
	handles []string // of tables; a table that was loaded from a file has another
}

// writeTables updates the tables, or replaces them if their state is unknown. It reports whether it changed them.
func (p *plain) writeTables(tables []Table) (changed bool, err error) {
	if p.known && sameChains(p.tables, tables) {
		b, err := p.newBatch()
		if err != nil {
			return false, err
		}
		b.queueChanges(p.tables, tables)
		if b.commit() == nil { // fails after a flush
			p.tables = tables
			return b.size > 0, nil
		}
	}
	return p.replaceTables(tables)
}

func (p *plain) replaceTables(tables []Table) (changed bool, err error) {
	p.known = false
	b, err := p.newBatch()
	if err != nil {
		return false, err
	}
	for _, family := range []nftables.TableFamily{nftables.TableFamilyIPv4, nftables.TableFamilyBridge} {
		table := &nftables.Table{Family: family, Name: p.name}
		wanted := slices.ContainsFunc(tables, func(t Table) bool { return t.Family == family })
		if wanted || p.readHandle(family) != "" {
			b.conn.DelTable(b.conn.AddTable(table)) // added first: deleting a missing table would fail
			changed = true
		}
		if wanted {
			b.conn.AddTable(table)
		}
	}
	b.queueChanges(nil, tables)
	if err := b.commit(); err != nil {
		return false, err
	}
	*p = plain{name: p.name, known: true, tables: tables}
	for _, table := range tables {
		p.handles = append(p.handles, p.readHandle(table.Family))
	}
	return changed, nil
}

func (p *plain) newBatch() (*batch, error) {
	conn, err := nftables.New(nftables.WithSockOptions(WidenBuffers))
	return &batch{conn: conn, name: p.name, delay: 1}, err
}

// isIntact reports whether the kernel has the tables that were written, with as many rules. It reads no elements.
func (p *plain) isIntact() bool {
	for i, table := range p.tables {
		rules := 0
		for _, c := range table.Chains {
			rules += len(c.Rules)
		}
		if p.readHandle(table.Family) != p.handles[i] ||
			len(p.query(table.Family, unix.NFT_MSG_GETRULE, unix.NLM_F_DUMP)) != rules {
			return false
		}
	}
	return len(p.tables) > 0 || p.readHandle(nftables.TableFamilyIPv4) == ""
}

// readHandle returns the number that the kernel gave a table; "": the table is missing.
func (p *plain) readHandle(family nftables.TableFamily) string {
	const handle = 4 // NFTA_TABLE_HANDLE
	messages := p.query(family, unix.NFT_MSG_GETTABLE, 0)
	if len(messages) != 1 || len(messages[0]) < nl.SizeofNfgenmsg {
		return ""
	}
	attributes, _ := nl.ParseRouteAttrAsMap(messages[0][nl.SizeofNfgenmsg:])
	return string(attributes[handle].Value)
}

// query returns the kernel's messages about a table or its rules; none after an error.
func (p *plain) query(family nftables.TableFamily, kind, flags int) [][]byte {
	request := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_NFTABLES<<8|kind, flags)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: byte(family), Version: nl.NFNETLINK_V0})
	request.AddData(nl.NewRtAttr(unix.NFTA_TABLE_NAME, nl.ZeroTerminated(p.name))) // equals NFTA_RULE_TABLE
	messages, _ := request.Execute(unix.NETLINK_NETFILTER, 0)
	return messages
}
