package compose

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

// maxMatches limits the combinations of names and paths in one rule.
const maxMatches = 256

// match is a name with a prefix of paths. Either may be empty, which stands for all.
type match struct {
	name, path string
	// isOpenEnded reports that the prefix also matches within a segment, as /admin does in /admin.php.
	isOpenEnded bool
	// isPartial reports that the rule matches only some of these requests.
	isPartial bool
}

// parseRule returns alternatives that cover all requests of a router's rule. They are exact as far as it consists of
// Host, PathPrefix, && and ||. Traefik's rules have the syntax of Go expressions.
func parseRule(rule string) []match {
	expression, err := parser.ParseExpr(strings.ReplaceAll(rule, "\n", " "))
	if err != nil {
		return []match{{isPartial: true}}
	}
	return matchesOf(expression)
}

func matchesOf(e ast.Expr) []match {
	switch e := ast.Unparen(e).(type) {
	case *ast.CallExpr:
		if len(e.Args) <= maxMatches {
			return matchesOfCall(e)
		}
	case *ast.BinaryExpr:
		switch left, right := matchesOf(e.X), matchesOf(e.Y); {
		case len(left)*len(right) > maxMatches:
		case e.Op == token.LOR:
			return append(left, right...)
		case e.Op == token.LAND:
			return combineMatches(left, right)
		}
	}
	return []match{{isPartial: true}}
}

func combineMatches(left, right []match) (all []match) {
	for _, a := range left {
		for _, b := range right {
			all = append(all, match{
				name:        cmp.Or(a.name, b.name),
				path:        cmp.Or(a.path, b.path),
				isOpenEnded: a.isOpenEnded || b.isOpenEnded,
				isPartial:   a.isPartial || b.isPartial || a.name != "" && b.name != "" || a.path != "" && b.path != "",
			})
		}
	}
	return all
}

// matchesOfCall leaves out the names that no host can have.
func matchesOfCall(call *ast.CallExpr) (all []match) {
	identifier, _ := call.Fun.(*ast.Ident)
	function := strings.ToLower(orZero(identifier).Name)
	for _, argument := range call.Args {
		literal, _ := argument.(*ast.BasicLit)
		text, _ := strconv.Unquote(orZero(literal).Value)
		_, path, err := routing.ParseHost("localhost" + text)
		isPath := err == nil && strings.HasPrefix(text, "/")
		switch {
		case function == "host" && text != "*":
			if name, err := routing.ParseName(text); err == nil {
				all = append(all, match{name: name})
			}
		case function == "pathprefix" && isPath:
			all = append(all, match{path: path, isOpenEnded: path == text})
		case function == "path" && isPath:
			all = append(all, match{path: path, isPartial: true})
		default:
			return []match{{isPartial: true}}
		}
	}
	return all
}

// covers reports whether the ingress would give m all requests of other, if other had no route.
func (m match) covers(other match) bool {
	return m.name == other.name && model.Within(other.path, m.path)
}
