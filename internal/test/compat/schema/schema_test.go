package schema_test

import (
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/test/compat/schema"
)

const released = `
directive @auth(requires: Access!) on FIELD_DEFINITION
enum Access { ANY_KEY VIEWER OPERATOR ADMIN NODE }
enum ErrorCode { INVALID NOT_FOUND }
enum Status { HEALTHY LOST }
enum Order { OLDEST NEWEST }
scalar Size
input Filter { status: Status, order: Order = OLDEST }
interface Named { name: String! }
type Node implements Named { name: String!, status: Status!, addr: String, cpus: Int! }
type Instance { name: String! }
union Found = Node | Instance
type Query {
  nodes(first: Int = 20, filter: Filter): [Node!]! @auth(requires: VIEWER)
  find(id: ID!): Found @auth(requires: ANY_KEY)
}
`

func load(t *testing.T, text string) *ast.Schema {
	t.Helper()
	s, err := gqlparser.LoadSchema(&ast.Source{Name: "test", Input: text})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// changed returns the released schema with each second text in place of the one before.
func changed(t *testing.T, pairs ...string) string {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if strings.Count(released, pairs[i]) != 1 {
			t.Fatalf("%q is not once in the schema", pairs[i])
		}
	}
	return strings.NewReplacer(pairs...).Replace(released)
}

func TestBreaks_FindsWhatClientsLose(t *testing.T) {
	for _, tc := range []struct {
		name, want string
		pairs      []string
	}{
		{"a field is removed", "Node.addr was removed", []string{", addr: String", ""}},
		{"a field may be null", "Node.cpus changed type from Int! to Int.", []string{"cpus: Int!", "cpus: Int"}},
		{"a field has another type", "Node.cpus changed type from Int! to String!", []string{"cpus: Int!", "cpus: String!"}},
		{"a root field is removed", "Query.find was removed", []string{"find(id: ID!): Found @auth(requires: ANY_KEY)", "other(id: ID!): Found"}},
		{"a type is removed", "Size was removed", []string{"scalar Size", ""}},
		{"a type of another kind", "Size changed from a Scalar type to an Enum type", []string{"scalar Size", "enum Size { SMALL }"}},
		{"an argument is removed", "Query.nodes(first:) was removed", []string{"first: Int = 20, ", ""}},
		{"a required argument", "A required argument Query.nodes(zone:) was added", []string{"(first:", "(zone: String!, first:"}},
		{"an argument becomes required", "Query.nodes(filter:) has changed type from Filter to Filter!", []string{"filter: Filter)", "filter: Filter!)"}},
		{"another default", "Query.nodes(first:) has changed defaultValue from 20 to 10", []string{"= 20", "= 10"}},
		{"no default any more", "Query.nodes(first:) defaultValue was removed", []string{" = 20", ""}},
		{"a required input field", "A required field Filter.zone was added", []string{"{ status: Status,", "{ zone: String!, status: Status,"}},
		{"an input field is removed", "Filter.status was removed", []string{"{ status: Status, order", "{ order"}},
		{"another default of an input field", "Filter.order has changed defaultValue from OLDEST to NEWEST", []string{"= OLDEST", "= NEWEST"}},
		{"an enum value is removed", "Enum value Status.LOST was removed", []string{"HEALTHY LOST", "HEALTHY"}},
		{"an error code is added", "BUSY was added to ErrorCode", []string{"INVALID NOT_FOUND", "INVALID NOT_FOUND BUSY"}},
		{"a type leaves a union", "Instance was removed from union type Found", []string{"Node | Instance", "Node"}},
		{"a type leaves an interface", "Node no longer implements interface Named", []string{" implements Named", ""}},
		{"a directive is removed", "auth was removed", []string{"directive @auth(requires: Access!) on FIELD_DEFINITION", "", " @auth(requires: VIEWER)", "", " @auth(requires: ANY_KEY)", ""}},
		{"fewer may use it", "Query.nodes can no longer be used by VIEWER", []string{"@auth(requires: VIEWER)", "@auth(requires: OPERATOR)"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			broken, _ := schema.Breaks(load(t, released), load(t, changed(t, tc.pairs...)))
			if len(broken) != 1 || !strings.Contains(broken[0].What, tc.want) || broken[0].Was == "" || broken[0].Instead == "" {
				t.Errorf("got %v, want one with %q, what was promised and what to do instead", broken, tc.want)
			}
		})
	}
}

func TestBreaks_LetsAdditionsPass(t *testing.T) {
	for _, tc := range []struct {
		name, note string
		pairs      []string
	}{
		{"nothing", "", nil},
		{"a field", "", []string{"cpus: Int!", "cpus: Int!, gpus: Int!"}},
		{"a field is never null now", "", []string{"addr: String", "addr: String!"}},
		{"a field is deprecated", "", []string{"addr: String", `addr: String @deprecated(reason: "use address; may go from 2030-01-01")`}},
		{"an optional argument", "", []string{"(first:", "(zone: String, first:"}},
		{"a required argument with a default", "", []string{"(first:", `(zone: String! = "a", first:`}},
		{"an argument is optional now", "", []string{"find(id: ID!)", "find(id: ID)"}},
		{"an optional input field", "", []string{"{ status: Status,", "{ zone: String, status: Status,"}},
		{"more may use it", "", []string{"@auth(requires: VIEWER)", "@auth(requires: ANY_KEY)"}},
		{"an enum value", "Enum value Status.DRAINED was added.", []string{"HEALTHY LOST", "HEALTHY LOST DRAINED"}},
		{"a type joins a union", "Volume was added to union type Found.", []string{"Node | Instance", "Node | Instance | Volume", "type Query {", "type Volume { name: String! }\ntype Query {"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			broken, notes := schema.Breaks(load(t, released), load(t, changed(t, tc.pairs...)))
			if len(broken) != 0 || strings.Join(notes, "\n") != tc.note {
				t.Errorf("got %v and the notes %q, want nothing broken and the note %q", broken, notes, tc.note)
			}
		})
	}
}

func TestOperations_FindsThoseThatAreRefused(t *testing.T) {
	s := load(t, released)
	if broken := schema.Operations(s, "a client", `{ nodes(first: 3) { name cpus } }`); broken != nil {
		t.Error(broken)
	}
	if broken := schema.Operations(s, "a client", `{ nodes { name gpus } }`); len(broken) != 1 || !strings.Contains(broken[0].Now, "gpus") {
		t.Errorf("got %v, want an error about gpus", broken)
	}
}
