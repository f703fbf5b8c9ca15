package network

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// settled records when the rules were last found correct: the generation of the kernel's ruleset, which each change
// increments, and the networks of the bridge.
type settled struct {
	generation uint32 // 0: check again
	beside     string
	repairs    int // number of transactions so far
}

// confirmedPorts are the ports that the kernel forwards at a generation of its ruleset. They save reading the maps,
// which takes seconds for a thousand shared ports.
type confirmedPorts struct {
	generation uint32 // 0: unknown
	ports      []Publication
}

// confirmPorts records the desired ports after a transaction, unless another program has changed rules since before.
func (n *Network) confirmPorts(before uint32, changed bool) {
	expected := before
	if changed {
		expected++
	}
	if before != 0 && n.want.knowsPorts && dump.Generation() == expected {
		n.confirmed = confirmedPorts{expected, n.want.ports}
	}
}

// presentPorts returns the ports in the existing table, and a function for the buckets of each.
func (n *Network) presentPorts(t *transaction) ([]Publication, func(Publication) []nftables.SetElement, error) {
	if c := n.confirmed; c.generation != 0 && c.generation == dump.Generation() {
		return c.ports, sharedElements, nil
	}
	shared := n.sharedIn(t.Conn)
	ports, err := n.ledIn(t.Conn, shared)
	return ports, func(p Publication) []nftables.SetElement { return shared[p.gate()] }, err
}

// settleRules brings both tables of nftables into the desired state, in one transaction. They exist as long as the
// bridge does.
func (n *Network) settleRules() error {
	masquerading, forwarding := n.settleTables()
	return errors.Join(masquerading, forwarding)
}

// settleTables is settleRules with separate errors for masquerading and published ports.
func (n *Network) settleTables() (masquerading, forwarding error) {
	beside, there, err := n.beside()
	if err != nil {
		return err, err
	}
	now := settled{generation: dump.Generation(), beside: fmt.Sprint(there, beside), repairs: n.done.repairs}
	if now.generation != 0 && now == n.done {
		return nil, nil
	}
	n.done.generation = 0
	masquerade := func(t *transaction) error { return n.queueMasquerade(t, there) }
	forward := func(t *transaction) error { return n.queuePorts(t, there, beside) }
	changed, err := transact(masquerade, forward)
	if err != nil { // apply each alone: one may work without the other, as on kernels that cannot masquerade
		_, masquerading = transact(masquerade)
		_, forwarding = transact(forward)
		return masquerading, forwarding
	}
	n.confirmPorts(now.generation, changed)
	if changed {
		n.done.repairs++ // the next call checks the result
		return nil, nil
	}
	n.done = now
	return nil, nil
}

// transaction collects changes of nftables.
type transaction struct {
	*nftables.Conn
	tables  map[string]bool // the existing ones, by name
	changed bool
	missed  []netlink.CustomConntrackFilter // flows to remove, because a rule for them is new
}

// transact calls parts, which queue changes, and applies all of the changes in one transaction.
func transact(parts ...func(*transaction) error) (changed bool, err error) {
	conn, err := nftables.New(nftables.WithSockOptions(ruleset.WidenBuffers))
	if err != nil {
		return false, fmt.Errorf("connect to nftables: %w", err)
	}
	t := &transaction{Conn: conn, tables: map[string]bool{}}
	tables, err := dump.Tables(conn, nftables.TableFamilyIPv4)
	if err := ifSupported(err); err != nil { // without support, adding a table returns an error
		return false, err
	}
	for _, table := range tables {
		t.tables[table.Name] = true
	}
	for _, part := range parts {
		if err := part(t); err != nil {
			return false, err
		}
	}
	if !t.changed {
		return false, nil
	}
	if err := conn.Flush(); err != nil {
		return false, fmt.Errorf("change the nftables rules: %w", err)
	}
	forgetFlows(t.missed...)
	return true, nil
}

// remove deletes a table if it exists.
func (t *transaction) remove(table *nftables.Table) {
	if t.tables[table.Name] {
		t.changed = true
		t.DelTable(t.AddTable(table)) // added first: deleting a missing table would fail the transaction
	}
}

// renew replaces a table by an empty one, or creates it.
func (t *transaction) renew(table *nftables.Table) *nftables.Table {
	t.changed = true
	t.DelTable(t.AddTable(table))
	return t.AddTable(table)
}

// queueMasquerade queues the changes of the masquerading table. there: the bridge exists.
func (n *Network) queueMasquerade(t *transaction, there bool) error {
	want := n.want.masquerade
	switch {
	case !n.want.knowsMasquerade:
		return nil
	case want == nil || !there:
		t.remove(n.table())
		return nil
	}
	table, rules, note := n.table(), want.rules(), want.note()
	chain := &nftables.Chain{
		Name: postrouting, Table: table, Type: nftables.ChainTypeNAT,
		Hooknum: nftables.ChainHookPostrouting, Priority: nftables.ChainPriorityNATSource,
	}
	if t.tables[table.Name] {
		if now, err := dump.Rules(t.Conn, table, chain); err == nil && len(now) == len(rules) && allHave(now, note) {
			return nil
		}
	}
	t.renew(table)
	t.AddChain(chain)
	for _, exprs := range rules {
		t.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: exprs, UserData: note})
	}
	t.missed = append(t.missed, openFlows(*want))
	return nil
}

// queuePorts queues the changes of the table of published ports. Correct elements stay unchanged.
func (n *Network) queuePorts(t *transaction, there bool, beside []netip.Prefix) error {
	switch {
	case !n.want.knowsPorts:
		return nil
	case len(n.want.ports) == 0 || !there:
		t.remove(n.ports())
		return nil
	}
	ports, shared := n.portMap(), n.sharedMap()
	if !t.tables[ports.Table.Name] || !n.portsFit(t.Conn, beside) {
		t.changed, t.missed = true, append(t.missed, missedBy(n.want.ports)...)
		if err := n.addPorts(t, ports, shared, beside); err != nil {
			return err
		}
		return errors.Join(t.addElements(ports, elements(n.want.ports)),
			t.addElements(shared, collectBuckets(n.want.ports, sharedElements)))
	}
	now, bucketsOf, err := n.presentPorts(t)
	if err != nil {
		return err
	}
	missing, gone := without(n.want.ports, now), without(now, n.want.ports)
	t.missed = append(t.missed, missedBy(missing)...)
	return errors.Join(
		t.deleteElements(shared, collectBuckets(gone, bucketsOf)),
		t.addElements(shared, collectBuckets(missing, sharedElements)),
		t.deleteElements(ports, elements(gone)),
		t.addElements(ports, elements(missing)),
	)
}

// without returns the publications of all that are not in others.
func without(all, others []Publication) (rest []Publication) {
	there := map[Publication]bool{}
	for _, p := range others {
		there[p] = true
	}
	for _, p := range all {
		if !there[p] {
			rest = append(rest, p)
		}
	}
	return rest
}

// addElements queues any number of new elements.
func (t *transaction) addElements(set *nftables.Set, all []nftables.SetElement) error {
	t.changed = t.changed || len(all) > 0
	return t.SetAddElements(set, all)
}

// deleteElements queues the removal of any number of elements.
func (t *transaction) deleteElements(set *nftables.Set, all []nftables.SetElement) error {
	t.changed = t.changed || len(all) > 0
	return t.SetDeleteElements(set, keys(all))
}
