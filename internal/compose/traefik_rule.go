package compose

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/lazy"
)

// maxMatches limits the combinations of names and paths in one rule.
const maxMatches = 256

// ruleArgument matches the arguments in any rule, supported or not.
var ruleArgument = lazy.Regexp("[`\"]([^`\"]+)[`\"]")

// match is a name with a prefix of paths. Either may be empty.
type match struct{ name, path string }

// parseRule returns the alternatives of a router's rule, or nil unless it consists of Host, PathPrefix, && and ||.
// Traefik's rules have the syntax of Go expressions.
func parseRule(rule string) []match {
	expression, err := parser.ParseExpr(strings.ReplaceAll(rule, "\n", " "))
	if err != nil {
		return nil
	}
	all := matchesOf(expression)
	for _, m := range all {
		if m.name == "" {
			return nil
		}
	}
	return all
}

func matchesOf(e ast.Expr) []match {
	switch e := ast.Unparen(e).(type) {
	case *ast.CallExpr:
		return matchesOfCall(e)
	case *ast.BinaryExpr:
		switch left, right := matchesOf(e.X), matchesOf(e.Y); {
		case left == nil || right == nil || len(left)*len(right) > maxMatches:
		case e.Op == token.LOR:
			return append(left, right...)
		case e.Op == token.LAND:
			return combineMatches(left, right)
		}
	}
	return nil
}

func combineMatches(left, right []match) (all []match) {
	for _, a := range left {
		for _, b := range right {
			if a.name != "" && b.name != "" || a.path != "" && b.path != "" {
				return nil
			}
			all = append(all, match{cmp.Or(a.name, b.name), cmp.Or(a.path, b.path)})
		}
	}
	return all
}

func matchesOfCall(call *ast.CallExpr) (all []match) {
	function, _ := call.Fun.(*ast.Ident)
	for _, argument := range call.Args {
		literal, _ := argument.(*ast.BasicLit)
		text, err := strconv.Unquote(orZero(literal).Value)
		switch name := strings.ToLower(orZero(function).Name); {
		case err == nil && name == "host":
			all = append(all, match{name: strings.ToLower(text)})
		case err == nil && name == "pathprefix" && strings.HasPrefix(text, "/") && !strings.Contains(text, "{"):
			all = append(all, match{path: strings.TrimRight(text, "/")})
		default:
			return nil
		}
	}
	return all
}
