package goapi

import (
	"go/types"
	"strings"
)

// Executor is the folder of the code that gqlgen generates.
const Executor = "graph/generated"

// followsSchema reports whether gqlgen has to make a change when the schema gains a field or an argument. what and
// change are the two parts of a message of apidiff.
func (m *Module) followsSchema(pkg *types.Package, what, change string) bool {
	if pkg.Path() != m.Path+"/"+Executor {
		return false
	}
	name := owner(what)
	isChanged := name != what && strings.HasPrefix(change, "changed from ")
	switch {
	case strings.HasPrefix(change, "old is comparable"): // it has gained a list or a function
		return true
	case name == "ComplexityRoot":
		return isChanged
	case name == "ResolverRoot", strings.HasSuffix(name, "Resolver"):
		return isChanged || change == "added"
	}
	return false
}
