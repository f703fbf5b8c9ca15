package ruleset

import (
	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// Table is the desired content of the table of one family.
type Table struct {
	Family nftables.TableFamily
	Sets   []*Set
	Chains []Chain
}

// Chain is a chain with its rules. Its policy is to accept.
type Chain struct {
	Name     string
	Type     nftables.ChainType
	Hook     *nftables.ChainHook // nil: only other chains lead to it
	Priority nftables.ChainPriority
	Rules    []Rule
}

// Rule is a rule or a part of one. It refers to sets by name.
type Rule = []expr.Any

// Set is a set or a map that tracks its changes. Keys and values are in the kernel's encoding. Text after a value is
// the comment of its element.
type Set struct {
	definition nftables.Set
	elements   map[string]string
	written    map[string]element // of each changed key, the state at the last write; nil: never written
}

type element struct {
	value   string
	present bool
}

// NewSet returns an empty set. The table and the ID of the definition are ignored.
func NewSet(definition nftables.Set) *Set {
	return &Set{definition: definition, elements: map[string]string{}}
}

// Name returns the name of the set.
func (s *Set) Name() string { return s.definition.Name }

// Put adds a key to a map, or replaces its value.
func (s *Set) Put(key, value string) { s.setElement(key, element{value, true}) }

// Include adds a key without a value, or removes a key.
func (s *Set) Include(key string, present bool) { s.setElement(key, element{present: present}) }

// Replace makes these keys the only ones.
func (s *Set) Replace(keys []string) {
	wanted := make(map[string]string, len(keys))
	for _, key := range keys {
		wanted[key] = ""
	}
	s.ReplaceMap(wanted)
}

// ReplaceMap makes these keys the only ones, with these values.
func (s *Set) ReplaceMap(wanted map[string]string) {
	for key := range s.elements {
		if _, keep := wanted[key]; !keep {
			s.Include(key, false)
		}
	}
	for key, value := range wanted {
		s.Put(key, value)
	}
}

func (s *Set) setElement(key string, next element) {
	value, present := s.elements[key]
	now := element{value, present}
	if now == next {
		return
	}
	if written, changed := s.written[key]; changed && written == next {
		delete(s.written, key)
	} else if !changed && s.written != nil {
		s.written[key] = now
	}
	if next.present {
		s.elements[key] = next.value
	} else {
		delete(s.elements, key)
	}
}

func (s *Set) allElements() (all []nftables.SetElement) {
	for key, value := range s.elements {
		all = append(all, s.encode(key, value))
	}
	return all
}

func (s *Set) changedElements() (deleted, added []nftables.SetElement) {
	for key, written := range s.written {
		if written.present {
			deleted = append(deleted, nftables.SetElement{Key: []byte(key)})
		}
		if value, present := s.elements[key]; present {
			added = append(added, s.encode(key, value))
		}
	}
	return deleted, added
}

// in returns the definition of the set in a table.
func (s *Set) in(table *nftables.Table) *nftables.Set {
	set := s.definition
	set.Table = table
	return &set
}

func (s *Set) encode(key, value string) nftables.SetElement {
	size := s.definition.DataType.Bytes
	return nftables.SetElement{Key: []byte(key), Val: []byte(value[:size]), Comment: value[size:]}
}
