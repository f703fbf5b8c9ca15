package composefile

import (
	"iter"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// place is a value in a document.
type place struct {
	in    *document
	node  *yaml.Node
	line  int  // of its key
	keys  Path // without elements of lists
	depth int  // the number of steps of a Path that led here
}

func (d *document) top() place { return place{in: d, node: d.root} }

func (p place) finding(verdict Verdict, message string) Finding {
	return Finding{File: p.in.name, Line: p.line, Key: strings.Join(p.keys, "."), Verdict: verdict, Message: message}
}

func followAlias(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// text returns a scalar after substitution.
func (p place) text() string {
	text, _, _ := p.in.substitute(p.node.Value) // checkVariables reports errors
	return text
}

// entries returns the keys of a mapping, and then its merged keys.
func (p place) entries() iter.Seq2[string, place] {
	return func(yield func(string, place) bool) { p.yieldEntries(p.node, map[string]bool{}, yield) }
}

func (p place) yieldEntries(n *yaml.Node, seen map[string]bool, yield func(string, place) bool) bool {
	if n == nil || n.Kind != yaml.MappingNode {
		return true
	}
	var merged []place
	for pair := range slices.Chunk(n.Content, 2) {
		p.in.visits++
		key := followAlias(pair[0]).Value
		child := place{p.in, followAlias(pair[1]), pair[0].Line, p.keys.To(key), p.depth + 1}
		if pair[0].Tag == "!!merge" {
			merged = child.elements()
		} else if !seen[key] && !yield(key, child) {
			return false
		}
		seen[key] = true
	}
	return !slices.ContainsFunc(merged, func(m place) bool { return !p.yieldEntries(m.node, seen, yield) })
}

// elements returns the elements of a list. Another value is a list of one, and null a list of none.
func (p place) elements() (all []place) {
	if p.node.Kind != yaml.SequenceNode && p.node.Tag != "!!null" {
		return []place{p}
	}
	for _, n := range p.node.Content {
		all = append(all, place{p.in, followAlias(n), n.Line, p.keys, p.depth})
	}
	return all
}

func (p place) child(keys ...string) (place, bool) {
	if len(keys) == 0 {
		return p, true
	}
	for key, child := range p.entries() {
		if key == keys[0] {
			return child.child(keys[1:]...)
		}
	}
	return place{}, false
}

// scalars returns all scalar values at or below p.
func (p place) scalars() (all []place) {
	switch {
	case p.node.Tag == "!reset":
	case p.node.Kind == yaml.ScalarNode:
		return []place{p}
	case p.node.Kind == yaml.SequenceNode:
		for _, element := range p.elements() {
			all = append(all, element.scalars()...)
		}
	default:
		for _, child := range p.entries() {
			all = append(all, child.scalars()...)
		}
	}
	return all
}

// descend follows a path as far as the document has it.
func (p place) descend(path Path) place {
	if len(path) == 0 {
		return p
	}
	if child, ok := p.child(path[0]); ok {
		return child.descend(path[1:])
	}
	if p.node.Kind != yaml.SequenceNode {
		return p
	}
	best := p
	for _, element := range p.elements() {
		found := element.descend(path)
		if found.depth == p.depth && element.hasWord(path[0]) {
			element.depth++
			found = element.descend(path[1:])
		}
		if found.depth > best.depth {
			best = found
		}
	}
	return best
}

// hasWord reports whether a value is the word, or has it as a field of a short form.
func (p place) hasWord(word string) bool {
	return slices.ContainsFunc(p.scalars(), func(s place) bool {
		text := s.text()
		p.in.visits += 4 * (weightOf(text) + weightOf(word))
		return strings.Contains(delimitFields(text), delimitFields(word))
	})
}

// delimitFields puts each field of a short form between colons.
func delimitFields(text string) string {
	text = ":" + text + ":"
	for _, end := range []string{"/:", "/tcp:", "/udp:", "="} {
		text = strings.ReplaceAll(text, end, ":")
	}
	return text
}

// candidates returns the nearest place to a path in each document and extended service, the prevailing one first.
func (f *Files) candidates(at Path) (all []place) {
	if f.isExhausted() {
		return nil
	}
	for _, d := range slices.Backward(f.documents) {
		if !d.isBase {
			all = append(all, d.candidates(at, map[*yaml.Node]bool{})...)
		}
	}
	return all
}

func (d *document) candidates(at Path, seen map[*yaml.Node]bool) []place {
	all := []place{d.top().descend(at)}
	if len(at) < 2 || at[0] != "services" {
		return all
	}
	base, ok := d.top().child("services", at[1], "extends")
	if !ok || seen[base.node] {
		return all
	}
	seen[base.node] = true
	documents, inOtherFile := d.bases[at[1]]
	if !inOtherFile {
		documents = []*document{d}
	}
	inBase := Path{"services", base.descend(Path{"service"}).text()}.To(at[2:]...)
	for _, other := range documents {
		all = append(all, other.candidates(inBase, seen)...)
	}
	return all
}

// locate returns the place of a key, or of its nearest parent that is written.
func (f *Files) locate(at Path) place {
	all := f.candidates(at)
	if len(all) > 0 {
		return slices.MaxFunc(all, func(a, b place) int { return a.depth - b.depth })
	}
	empty := &document{root: &yaml.Node{}}
	if len(f.source.Files) > 0 {
		empty.name = f.shorten(f.source.Files[0].Name)
	}
	return empty.top()
}

// Has reports whether a key is written in one of the files.
func (f *Files) Has(at Path) bool { return f.locate(at).depth == len(at) }
