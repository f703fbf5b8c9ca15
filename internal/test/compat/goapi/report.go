package goapi

import (
	"go/types"
	"strings"

	"github.com/muster-cloud/muster/internal/test/compat/promise"
)

const (
	insteadOfRemoving  = "keep it, begin its comment with \"Deprecated:\" and have it call what replaces it; a type may move if an alias keeps its old name"
	insteadOfChanging  = "leave it as it is, deprecate it, and add the new form under a new name"
	insteadOfExtending = "leave the interface as it is and declare the method in a second, optional interface that callers ask for by a type assertion"
)

func removedPackage(path string) promise.Broken {
	return promise.Broken{
		What: "Go package " + path, Was: "it can be imported", Now: "there is no such package",
		Instead: "keep the package, with aliases for what moved and the comment \"Deprecated:\"",
	}
}

func renamedOnMove(m move) promise.Broken {
	return promise.Broken{
		What: "Go type " + fullName(m.old), Was: "a type of that name", Now: "an alias of " + fullName(m.new),
		Instead: "give the type the name " + m.old.Name() + " in its new package too, so that both can be compared",
	}
}

func exposedType(internal, user types.Object) promise.Broken {
	return promise.Broken{
		What: "Go type " + pathOf(internal) + "." + internal.Name(),
		Was:  "other modules can't reach it, so it may change",
		Now:  "they reach it through " + pathOf(user) + "." + user.Name(),
		Instead: "use it only in unexported fields and methods, and in functions of internal packages; " +
			"give other packages a method with types of model",
	}
}

// broken converts a message of apidiff to a report with an alternative.
func broken(before *types.Package, what, text string) promise.Broken {
	b := promise.Broken{What: "Go API " + before.Path() + ": " + what, Was: "it exists", Now: text, Instead: insteadOfChanging}
	if object := before.Scope().Lookup(what); object != nil {
		b.Was, _, _ = strings.Cut(types.ObjectString(object, types.RelativeTo(before)), "{")
	}
	if was, is, ok := strings.Cut(strings.TrimPrefix(text, "changed from "), " to "); ok && strings.HasPrefix(text, "changed from ") {
		b.Was, b.Now = was, is
	}
	switch {
	case text == "removed":
		b.Instead = insteadOfRemoving
	case strings.HasPrefix(text, "old is comparable"):
		b.Was, b.Now = "values can be compared with == and be keys of maps", "they can't"
		b.Instead = "put the new slice, map or function behind a pointer"
	case strings.HasPrefix(text, "added"):
		b.Was, b.Now, b.Instead = "an interface without this method", "whoever implements the interface has to add it", insteadOfExtending
	}
	return b
}
