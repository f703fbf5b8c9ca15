package goapi

import (
	"fmt"
	"go/types"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"

	"github.com/muster-cloud/muster/internal/test/compat/promise"
)

// comparison compares a module with its baseline and collects the broken promises.
type comparison struct {
	module *Module
	old    *baseline
	moves  []move
	// renamed has a function for each moved type, which replaces its new full name with the old one.
	renamed []func(string) string
	broken  []promise.Broken
}

// move is a type whose old name is now an alias of another declaration.
type move struct{ old, new *types.TypeName }

// Breaks returns the promises of the baseline in files that the module no longer keeps.
func (m *Module) Breaks(files fs.FS) ([]promise.Broken, error) {
	old, err := m.readBaseline(files)
	if err != nil {
		return nil, err
	}
	c := &comparison{module: m, old: old}
	pairs := map[*types.Package]*types.Package{}
	for _, path := range old.paths() {
		before, err := old.Import(path)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(m.packages, path) {
			c.broken = append(c.broken, removedPackage(path))
			continue
		}
		now, err := m.importer.Import(path)
		if err != nil {
			return nil, err
		}
		pairs[before] = now
		c.findMoves(before, now)
	}
	for _, path := range old.paths() {
		before, _ := old.Import(path) // it was read above
		if now := pairs[before]; now != nil {
			c.compare(before, now, func(name string) bool { return !c.moved(before, name) })
		}
	}
	for _, pair := range c.moves {
		c.compareMoved(pair)
	}
	return c.broken, nil
}

// findMoves records the types of a package whose names now refer to another declaration.
func (c *comparison) findMoves(before, now *types.Package) {
	for _, name := range before.Scope().Names() {
		was, is := target(before.Scope().Lookup(name)), target(now.Scope().Lookup(name))
		if was == nil || is == nil || !c.module.owns(pathOf(was)) || fullName(was) == fullName(is) {
			continue
		}
		pattern := regexp.MustCompile(regexp.QuoteMeta(fullName(is)) + `\b`)
		c.renamed = append(c.renamed,
			func(text string) string { return pattern.ReplaceAllLiteralString(text, fullName(was)) })
		if pathOf(was) != pathOf(is) && !slices.Contains(c.moves, move{was, is}) {
			c.moves = append(c.moves, move{was, is})
		}
	}
}

// target returns the declaration of the named type that an object refers to, also through aliases. It returns nil for
// other objects.
func target(object types.Object) *types.TypeName {
	if name, ok := object.(*types.TypeName); ok {
		if named, ok := types.Unalias(name.Type()).(*types.Named); ok && named.Obj().Pkg() != nil {
			return named.Origin().Obj()
		}
	}
	return nil
}

func fullName(name *types.TypeName) string { return pathOf(name) + "." + name.Name() }

func (c *comparison) moved(from *types.Package, name string) bool {
	return slices.ContainsFunc(c.moves, func(m move) bool { return m.old.Pkg() == from && m.old.Name() == name })
}

// compare records the breaking changes of a package, limited to the objects whose names concern selects.
func (c *comparison) compare(before, now *types.Package, concern func(name string) bool) {
	for _, change := range apidiff.Changes(before, now).Changes {
		what, text, _ := strings.Cut(change.Message, ": ")
		if change.Compatible || !concern(owner(what)) || c.isMove(before, text) || isRaisedLimit(what, text) {
			continue
		}
		if strings.HasPrefix(text, "value changed") && c.module.isOperationText(now.Scope().Lookup(what)) {
			continue
		}
		if c.module.followsSchema(before, what, text) {
			continue
		}
		c.broken = append(c.broken, broken(before, what, text))
	}
}

// isRaisedLimit reports whether a change gives a constant Max… a higher value, which accepts all that it did before.
func isRaisedLimit(name, change string) bool {
	var was, is int64
	_, err := fmt.Sscanf(change, "value changed from %d to %d", &was, &is)
	return err == nil && strings.HasPrefix(name, "Max") && is > was
}

// compareMoved compares a moved type with its new declaration, which must have the same name.
func (c *comparison) compareMoved(m move) {
	if m.old.Name() != m.new.Name() {
		c.broken = append(c.broken, renamedOnMove(m))
		return
	}
	c.compare(m.old.Pkg(), m.new.Pkg(), func(name string) bool { return name == m.old.Name() })
}

// owner returns the package-level name in apidiff's name of an object. It is T for T.Field, for (*T).Method and for
// "T.Method, method set of *U".
func owner(what string) string {
	return regexp.MustCompile(`\w+`).FindString(what)
}

// isMove reports whether a change consists only of new names for moved types.
func (c *comparison) isMove(pkg *types.Package, text string) bool {
	was, is, ok := strings.Cut(strings.TrimPrefix(text, "changed from "), " to ")
	for _, rename := range c.renamed {
		is = rename(is)
	}
	own := pkg.Path() + "."
	return ok && strings.ReplaceAll(was, own, "") == strings.ReplaceAll(is, own, "")
}
