package ruleset

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/google/nftables"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// Writer keeps both copies of a list of tables.
type Writer struct {
	// Keep passes the anchor's socket to a process that outlives this one, in place of the previous socket. It gets nil
	// if there is no anchor. Default: no anchor is created.
	Keep func(socket *os.File) error

	plain    plain
	prefix   string // of the names of anchors
	anchor   *anchor
	kept     bool // Keep has the present anchor
	noOwners bool
}

// NewWriter returns a writer of the tables PREFIX-apps and PREFIX-anchor-RANDOM. It changes nothing in the kernel.
func NewWriter(prefix string) *Writer {
	return &Writer{plain: plain{name: prefix + "-apps"}, prefix: prefix + "-anchor-"}
}

// NewPlainWriter returns a writer of tables with a name, which have no anchor.
func NewPlainWriter(name string) *Writer { return &Writer{plain: plain{name: name}} }

// Write brings both copies into the desired state. An empty list removes a copy. It returns a lower bound of the number
// of its transactions. After an error, the next call writes the failed copy in full.
func (w *Writer) Write(anchored, plain []Table) (transactions uint32, err error) {
	changed, anchorErr := w.writeAnchor(anchored)
	if changed {
		transactions++
	}
	if changed, err = w.plain.writeTables(plain); changed {
		transactions++
	}
	for _, tables := range [][]Table{anchored, plain} {
		for _, table := range tables {
			for _, s := range table.Sets {
				s.written = map[string]element{}
			}
		}
	}
	if err != nil {
		err = fmt.Errorf("write the nftables table %s: %w", w.plain.name, err)
	}
	if anchorErr != nil {
		err = errors.Join(err, fmt.Errorf("protect the rules from firewall reloads: %w", anchorErr))
	}
	return transactions, err
}

func (w *Writer) writeAnchor(tables []Table) (changed bool, err error) {
	if w.Keep == nil || w.noOwners {
		return false, nil
	}
	old := w.anchor
	if old != nil {
		if !old.stale && sameChains(old.tables, tables) {
			if changed, err := old.writeChanges(tables); err == nil {
				return changed, w.passSocket()
			}
		}
		old.stale = true
	}
	var next *anchor
	if len(tables) > 0 {
		next, err = openAnchor(w.prefix, tables)
		if errors.Is(err, errNoOwners) && old == nil {
			w.noOwners = true
			return false, nil
		}
		if err != nil {
			return false, err
		}
	}
	w.anchor = next
	w.kept = w.kept && next == old
	err = w.passSocket()
	if old != nil {
		old.deleteTables()
	}
	return next != old, err
}

func (w *Writer) passSocket() (err error) {
	if w.kept {
		return nil
	}
	var socket *os.File
	if w.anchor != nil {
		if socket, err = w.anchor.duplicateSocket(); err != nil {
			return err
		}
		defer socket.Close()
	}
	err = w.Keep(socket)
	w.kept = err == nil
	return err
}

// DetectDamage reports whether another program has removed or replaced the plain copy. The next Write repairs it.
func (w *Writer) DetectDamage() bool {
	if !w.plain.known || w.plain.isIntact() {
		return false
	}
	w.plain.known = false
	return true
}

// AvoidName makes the next Write rename the anchor if it has this name.
func (w *Writer) AvoidName(name string) {
	if w.anchor != nil && w.anchor.name == name {
		w.anchor.stale = true
	}
}

// FindCopies returns the name of a family's anchor or "", and whether its plain copy exists. Another process may have
// written them.
func (w *Writer) FindCopies(family nftables.TableFamily) (anchor string, plain bool) {
	tables, _ := dump.Tables(new(nftables.Conn), family) // Write reports a kernel without nftables
	for _, table := range tables {
		if strings.HasPrefix(table.Name, w.prefix) {
			anchor = table.Name
		}
		plain = plain || table.Name == w.plain.name
	}
	return anchor, plain
}

// ReadElements returns the kernel's elements of a set, from the copy that packets pass first.
func (w *Writer) ReadElements(family nftables.TableFamily, s *Set) ([]nftables.SetElement, error) {
	anchor, _ := w.FindCopies(family)
	table := &nftables.Table{Family: family, Name: cmp.Or(anchor, w.plain.name)}
	return dump.Elements(new(nftables.Conn), s.in(table))
}

// Close closes the anchor's socket in this process. Later calls of Write change only the plain copy.
func (w *Writer) Close() error {
	last := w.anchor
	w.anchor = nil
	w.Keep = nil
	if last == nil {
		return nil
	}
	return last.conn.CloseLasting()
}

// IsCurrent reports whether the last Write has updated at least the plain copy.
func (w *Writer) IsCurrent() bool { return w.plain.known }
