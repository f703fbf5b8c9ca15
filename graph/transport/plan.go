package transport

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/model"
)

// plan has the properties of an operation that are computed once.
type plan struct {
	cost  int
	fixed bool // the cost does not depend on variables

	// For a subscription: its root field, and the variables that are only used for `since` and `initial`.
	root        *ast.Field
	conditional bool // a directive applies to the root field
	personal    []string
	produced    bool // the resolver produces the events, not the change log: see Produce
}

// checkPlan refuses an operation whose response could have too many fields, and a conditional subscription.
func (g *guard) checkPlan(operation *graphql.OperationContext) *gqlerror.Error {
	p := g.planOf(operation)
	cost := p.cost
	if !p.fixed {
		cost, _ = costOf(operation.Operation, operation.Variables)
	}
	if cost > g.limits.Complexity {
		return g.tooCostly(cost)
	}
	if p.conditional {
		return gqlerror.Wrap(model.Errorf(model.Invalid,
			"the field %s of a subscription cannot have directives; remove them", p.root.Name))
	}
	return nil
}

func (g *guard) tooCostly(cost int) *gqlerror.Error {
	amount := strconv.Itoa(cost)
	if cost >= enough {
		amount = "at least " + amount
	}
	e := g.handler.refuse("complexity", "the operation costs %s, and the limit of complexity is %d: a list multiplies "+
		"the cost of its fields by `first`, or without pages by %d (%d after a @backLink); lower `first`, or nest "+
		"fewer lists", amount, g.limits.Complexity, unpagedList, model.MaxPage)
	e.Details["cost"] = cost
	e.Details["maxCost"] = g.limits.Complexity
	return gqlerror.Wrap(e)
}

func (g *guard) planOf(operation *graphql.OperationContext) *plan {
	if known, ok := g.plans.Get(operation.Operation); ok {
		return known
	}
	cost, isFixed := costOf(operation.Operation, operation.Variables)
	p := &plan{cost: cost, fixed: isFixed}
	if operation.Operation.Operation == ast.Subscription {
		p.root, p.conditional = rootField(operation.Operation.SelectionSet)
		p.personal = personalVariables(operation.Doc, operation.Operation, p.root)
		p.produced = p.root != nil && !takesCursor(p.root)
	}
	if len(operation.RawQuery) <= maxCachedText { // the key keeps the whole text in memory
		g.plans.Put(operation.Operation, p, 1)
	}
	return p
}

// coster estimates the number of fields in a response.
type coster struct {
	variables map[string]any
	fragments map[spread]int
	variable  bool // the result depends on a variable
}

// spread is a fragment with the assumed length of its lists without pages.
type spread struct {
	fragment *ast.FragmentDefinition
	unpaged  int
}

// aliasBytes is the length of an alias that costs as much as a field, because the response repeats it for each object.
const aliasBytes = 64

// unpagedList is the assumed length of a list without `first`.
const unpagedList = 10

func costOf(operation *ast.OperationDefinition, variables map[string]any) (total int, isFixed bool) {
	c := coster{variables: variables, fragments: map[spread]int{}}
	total = c.selections(operation.SelectionSet, unpagedList)
	return total, !c.variable
}

func (c *coster) selections(set ast.SelectionSet, unpaged int) (total int) {
	for _, selection := range set {
		switch s := selection.(type) {
		case *ast.Field:
			total += c.field(s, unpaged)
		case *ast.InlineFragment:
			total += c.selections(s.SelectionSet, unpaged)
		case *ast.FragmentSpread:
			part, ok := c.fragments[spread{s.Definition, unpaged}]
			if !ok {
				part = c.selections(s.Definition.SelectionSet, unpaged)
				c.fragments[spread{s.Definition, unpaged}] = part
			}
			total += part
		}
		total = min(total, enough)
	}
	return total
}

// field returns the cost of a field with its children, multiplied by the maximum length of its list. For a connection
// that is the argument `first`.
func (c *coster) field(f *ast.Field, unpaged int) int {
	below := unpagedList
	if f.Definition.Directives.ForName("backLink") != nil {
		below = model.MaxPage
	}
	children := c.selections(f.SelectionSet, below)
	times := 1
	switch {
	case f.Definition.Arguments.ForName("first") != nil:
		times = c.first(f)
	case f.Definition.Type.Elem != nil && !strings.HasSuffix(f.ObjectDefinition.Name, "Connection"):
		times = unpaged
	}
	if children > enough/times {
		return enough
	}
	return 1 + len(f.Alias)/aliasBytes + times*children
}

// first returns the length of a page. Values above MaxPage count as MaxPage, because the resolver refuses them with a
// better message.
func (c *coster) first(f *ast.Field) int {
	var value any
	if argument := f.Arguments.ForName("first"); argument != nil {
		c.variable = c.variable || argument.Value.Kind == ast.Variable
		value, _ = argument.Value.Value(c.variables)
	}
	if value == nil {
		if d := f.Definition.Arguments.ForName("first").DefaultValue; d != nil {
			value, _ = d.Value(nil)
		}
	}
	n, ok := asInt(value)
	if !ok {
		n = model.DefaultPage
	}
	return int(max(1, min(n, model.MaxPage)))
}

func asInt(v any) (int64, bool) {
	switch n := v.(type) {
	case int:
		return int64(n), true
	case int64:
		return n, true
	case float64:
		return int64(n), true
	case json.Number:
		i, err := n.Int64()
		return i, err == nil
	}
	return 0, false
}

// rootField returns the root field of a subscription, and whether a directive applies to it or to a fragment around it.
func rootField(set ast.SelectionSet) (root *ast.Field, conditional bool) {
	for _, selection := range set {
		var directives ast.DirectiveList
		switch s := selection.(type) {
		case *ast.Field:
			root, directives = s, s.Directives
		case *ast.InlineFragment:
			root, conditional = rootField(s.SelectionSet)
			directives = s.Directives
		case *ast.FragmentSpread:
			root, conditional = rootField(s.Definition.SelectionSet)
			directives = s.Directives
		}
		if root != nil {
			return root, conditional || len(directives) > 0
		}
	}
	return nil, false
}

// takesCursor reports whether a subscription follows the change log.
func takesCursor(root *ast.Field) bool {
	since := root.Definition.Arguments.ForName("since")
	return since != nil && since.Type.Name() == "Cursor"
}

// personalVariables returns the variables that are used only for the arguments `since` and `initial` of the root field.
func personalVariables(doc *ast.QueryDocument, operation *ast.OperationDefinition, root *ast.Field) []string {
	if root == nil {
		return nil
	}
	uses := map[string]int{}
	countVariables(uses, operation.SelectionSet)
	for _, directive := range operation.Directives {
		countArguments(uses, directive.Arguments)
	}
	for _, fragment := range doc.Fragments {
		countVariables(uses, fragment.SelectionSet)
	}
	var personal []string
	for _, name := range []string{"since", "initial"} {
		argument := root.Arguments.ForName(name)
		if argument != nil && argument.Value.Kind == ast.Variable && uses[argument.Value.Raw] == 1 {
			personal = append(personal, argument.Value.Raw)
		}
	}
	return personal
}

func countVariables(uses map[string]int, set ast.SelectionSet) {
	for _, selection := range set {
		switch s := selection.(type) {
		case *ast.Field:
			countArguments(uses, s.Arguments)
			countDirectives(uses, s.Directives)
			countVariables(uses, s.SelectionSet)
		case *ast.InlineFragment:
			countDirectives(uses, s.Directives)
			countVariables(uses, s.SelectionSet)
		case *ast.FragmentSpread:
			countDirectives(uses, s.Directives)
		}
	}
}

func countDirectives(uses map[string]int, directives ast.DirectiveList) {
	for _, d := range directives {
		countArguments(uses, d.Arguments)
	}
}

func countArguments(uses map[string]int, arguments ast.ArgumentList) {
	for _, a := range arguments {
		countValue(uses, a.Value)
	}
}

func countValue(uses map[string]int, v *ast.Value) {
	if v.Kind == ast.Variable {
		uses[v.Raw]++
	}
	for _, child := range v.Children {
		countValue(uses, child.Value)
	}
}
