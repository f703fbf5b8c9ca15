package composefile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

// The limits of the files of a project. Nodes and bytes are counted with aliases expanded.
const (
	maxDepth         = 32
	maxNodes         = 100_000
	maxMappingKeys   = 4096 // the decoder compares each key with all others
	maxExpandedBytes = 16 << 20
	maxDocuments     = 256
)

// scope has the settings that a file inherits from its parent.
type scope struct {
	dir       string // of relative paths
	lookup    func(string) (string, bool)
	isBase    bool     // read only for extends
	includers []string // files that led to this one
}

// document is a YAML document of a Compose file.
type document struct {
	scope
	path, name string // absolute, and for messages
	root       *yaml.Node
	bases      map[string][]*document // by the service that extends one in another file
	visits     int                    // the work of searches and substitutions, in values
}

// parse returns the documents of a file, or refuses it.
func (f *Files) parse(path string, text []byte, s scope) (documents []*document) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	size, documentLimit := extent{limit: maxNodes}, maxDocuments
	if f.source.Dir == "" {
		size.limit = maxPastedNodes
		documentLimit = maxPastedDocuments
	}
	for {
		var node yaml.Node
		if err := decoder.Decode(&node); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			line, message := explainSyntax(text, err)
			f.refuseFile(path, line, message)
			return nil
		}
		root := node.Content[0]
		line, problem := size.measure(root, 0)
		if f.files++; f.files > documentLimit {
			problem = fmt.Sprintf("the project has more than %d files and documents", documentLimit)
		}
		if problem == "" && root.Tag == "!!null" {
			continue
		}
		if problem != "" || root.Kind != yaml.MappingNode {
			f.refuseFile(path, cmp.Or(line, root.Line), cmp.Or(problem, "this is not a mapping with the key services"))
			return nil
		}
		documents = append(documents, &document{scope: s, path: path, name: f.shorten(path), root: root})
	}
	return documents
}

// explainSyntax returns the line and the text of a syntax error, which quotes nothing of the file.
func explainSyntax(text []byte, err error) (line int, message string) {
	failure, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return 0, "this is not valid YAML"
	}
	// The parser notices an unclosed quote or bracket only later, so the start of that construct is the better hint.
	noticedAt := failure.Mark.Line
	line, message = cmp.Or(failure.ContextMark.Line, noticedAt), failure.Message
	lines := strings.Split(string(text), "\n")
	find := func(is func(string) bool) int { return slices.IndexFunc(lines, is) + 1 }
	tab := find(func(s string) bool { return strings.HasPrefix(strings.TrimLeft(s, " "), "\t") })
	fence := find(func(s string) bool { return strings.HasPrefix(s, "```") })
	space := find(func(s string) bool {
		return strings.HasPrefix(strings.TrimLeft(s, " "), "\u00a0") ||
			strings.Contains(s, ":\u00a0")
	})
	switch {
	case !utf8.Valid(text):
		return find(func(s string) bool { return !utf8.ValidString(s) }), "this is not UTF-8; save the file as UTF-8"
	case strings.Contains(message, "unknown anchor"):
		return line, "this alias has no anchor before it; put a value that begins with * in quotes"
	case strings.Contains(message, "max depth"):
		return line, tooDeep()
	case isLoneDash(lines, failure.Mark):
		return noticedAt, `a lone dash between brackets or braces is not valid YAML; write "-" with the quotes`
	case strings.Contains(message, "comment without preceding whitespace"):
		return noticedAt, "this comment has no blank before it; put a space before the #"
	case strings.Contains(message, "unknown escape character"):
		return noticedAt, `a backslash between double quotes begins an unknown escape; write \\ for a backslash, ` +
			"and an apostrophe without one"
	case fence > 0:
		return fence, "this line is Markdown, not YAML; remove it"
	case space > 0:
		return space, "this line has a no-break space (U+00A0), as text from web pages does; replace it by a space"
	case tab > 0 && (tab == line || strings.Contains(message, "tab character")):
		return tab, "this line is indented with a tab; use spaces"
	case strings.Contains(message, "expected key"), strings.Contains(message, "expected '-'"):
		return noticedAt, "this is not valid YAML: " + message +
			"; check the indentation and the quotes of this line and the one before"
	}
	return line, "this is not valid YAML: " + message + "; check indentation and quotes from here on"
}

// loneDash matches a dash that is a whole element of a list in brackets, or a whole value in braces.
var loneDash = lazy.Regexp(`^- *[,\]}]`)

// isLoneDash reports whether the parser has stopped at a lone dash, as in [wget, -O, -, URL]. Its own message speaks
// only of a character.
func isLoneDash(lines []string, at yaml.Mark) bool {
	if at.Line < 1 || at.Line > len(lines) {
		return false
	}
	characters := []rune(lines[at.Line-1])
	return at.Column >= 1 && at.Column <= len(characters) && loneDash().MatchString(string(characters[at.Column-1:]))
}

func tooDeep() string { return fmt.Sprintf("the file is nested more than %d levels deep", maxDepth) }

// extent is the size of a file with its aliases expanded.
type extent struct{ nodes, bytes, limit int }

// measure returns the first line that is above a limit or has an invalid key.
func (e *extent) measure(n *yaml.Node, depth int) (line int, problem string) {
	line = n.Line
	n = followAlias(n)
	e.nodes++
	e.bytes += len(n.Value)
	switch {
	case depth > maxDepth:
		return line, tooDeep()
	case e.nodes > e.limit || e.bytes > maxExpandedBytes:
		return line, fmt.Sprintf("with its aliases expanded, the file is larger than %d values or %d MiB",
			e.limit, maxExpandedBytes>>20)
	case n.Kind == yaml.MappingNode && len(n.Content) > 2*maxMappingKeys:
		return line, fmt.Sprintf("this mapping has more than %d keys", maxMappingKeys)
	case n.Kind == yaml.ScalarNode && n.Style&yaml.TaggedStyle != 0 && !hasValidTag(n):
		return line, "this value has an unknown or unsuitable tag; put a value that begins with ! in quotes"
	}
	seen := map[string]int{}
	for i, child := range n.Content {
		if key := followAlias(child); n.Kind == yaml.MappingNode && i%2 == 0 {
			if key.Kind != yaml.ScalarNode {
				return child.Line, "this key is not text; put a value that begins with { in quotes"
			}
			if first, repeated := seen[key.Value]; repeated {
				return child.Line, fmt.Sprintf("the key %.80q is in line %d already; keep one", key.Value, first)
			}
			seen[key.Value] = child.Line
		}
		if line, problem := e.measure(child, depth+1); problem != "" {
			return line, problem
		}
	}
	return 0, ""
}

func hasValidTag(n *yaml.Node) bool {
	return n.Tag == "!reset" || n.Tag == "!override" || strings.HasPrefix(n.Tag, "!!") && n.Decode(new(any)) == nil
}

// addDocument adds a document after its included files. compose-go reads these files again, without limits.
func (f *Files) addDocument(d *document) {
	if list, ok := d.top().child("include"); ok && !d.isBase {
		for _, entry := range list.elements() {
			f.addIncluded(entry)
		}
	}
	f.documents = append(f.documents, d)
	d.bases = map[string][]*document{}
	services, _ := d.top().child("services")
	for name, service := range services.entries() {
		if file, ok := service.child("extends", "file"); ok {
			d.bases[name] = f.addBase(file)
		}
	}
}

func (f *Files) addBase(file place) []*document {
	path := resolve(file.in.dir, file.text())
	known := slices.DeleteFunc(slices.Clone(f.documents), func(d *document) bool { return d.path != path })
	if len(known) > 0 && f.source.Dir != "" {
		return known
	}
	return f.addNamedFile(file, scope{dir: filepath.Dir(path), lookup: file.in.lookup, isBase: true})
}

func (f *Files) addIncluded(entry place) {
	d := entry.in
	files := []place{entry}
	if list, ok := entry.child("path"); ok {
		files = list.elements()
	}
	if f.source.Dir == "" {
		f.refuseAt(entry, "%v", ErrNoDisk)
		return
	}
	if len(files) == 0 {
		return
	}
	s := scope{dir: filepath.Dir(resolve(d.dir, files[0].text())), includers: Path(d.includers).To(d.path)}
	if dir, ok := entry.child("project_directory"); ok {
		s.dir = resolve(d.dir, dir.text())
	}
	envFiles := firstExisting(s.dir, ".env")
	if list, ok := entry.child("env_file"); ok {
		envFiles = nil
		for _, name := range list.elements() {
			envFiles = append(envFiles, File{Name: resolve(d.dir, name.text())})
		}
	}
	s.lookup = firstOf(d.lookup, f.readEnvFiles(envFiles, d.lookup).Resolve)
	for _, file := range files {
		f.addNamedFile(file, s)
	}
}

func (f *Files) addNamedFile(file place, s scope) []*document {
	path := resolve(file.in.dir, file.text())
	switch {
	case IsRemote(file.text()):
		f.refuseAt(file, "remote files are not fetched; download the file, and give its path")
		return nil
	case slices.Contains(s.includers, path):
		f.refuseAt(file, "the files include each other in a cycle; remove this entry")
		return nil
	}
	text, err := f.readText(File{Name: path})
	if err != nil {
		f.refuseAt(file, "cannot read %s: %v", file.node.Value, err)
		return nil
	}
	documents := f.parse(path, text, s)
	for _, d := range documents {
		f.addDocument(d)
	}
	return documents
}

// IsRemote reports whether a path is a URL or a Git address.
func IsRemote(path string) bool {
	return strings.Contains(path, "://") || strings.HasPrefix(path, "git@") || strings.HasPrefix(path, "github.com/")
}
