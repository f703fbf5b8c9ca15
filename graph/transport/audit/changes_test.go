package audit_test

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/internal/test/compat/schema"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestAudit_SchemaChanges compares the rules of `make compat` with those of graphql-js, on
// the schema with up to three changes at random places.
func TestAudit_SchemaChanges(t *testing.T) {
	tier.Require(t, tier.All, "node")
	original, err := apischema.ReadText(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	// Without descriptions both are several times as fast. The rest has rules of its own.
	text := regexp.MustCompile(`(?ms)^"""$.*?^"""$|^ *"[^"\n]*"\n`).ReplaceAllLiteralString(original, "") + `
interface Named { name(short: Boolean = false, in: [Text!] = [{ b: "2", a: 1 }]): String! }
interface Old implements Named { name(short: Boolean = false, in: [Text!] = [{ b: "2", a: 1 }]): String! }
type First implements Old & Named { name(short: Boolean = false, in: [Text!] = [{ b: "2", a: 1 }]): String!  size: Float }
type Second { name: String! }
type Third { name: String! }
union Any = First | Second | Third
union Lone = Second
input Text { a: Int = 3  b: String }
directive @mark(level: Int = 1, text: String) repeatable on FIELD | QUERY | FRAGMENT_SPREAD
`
	// Which kinds of changes a round draws depends on the schema, so rounds continue until all have occurred.
	const wantKinds, maxRounds = 22, 10
	random, kinds := rand.New(rand.NewPCG(1, 2)), map[string]int{}
	for round := 0; round < maxRounds && len(kinds) < wantKinds; round++ {
		compareChanges(t, random, text, kinds)
	}
	if len(kinds) < wantKinds {
		t.Errorf("only %d kinds of changes were tried: %v", len(kinds), kinds)
	}
	t.Log(kinds)
}

// compareChanges compares the findings for random changes of a schema, and counts their kinds.
func compareChanges(t *testing.T, random *rand.Rand, text string, kinds map[string]int) {
	t.Helper()
	var pairs [][2]string
	for n := random.IntN(100); len(pairs) < load.Size(56, 160); n++ {
		after := mutate(random, n, text)
		if _, err := gqlparser.LoadSchema(&ast.Source{Input: after}); err == nil && after != text {
			pairs = append(pairs, [2]string{text, after}, [2]string{after, text})
		}
	}
	input, err := json.Marshal(pairs)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "pairs.json")
	if err := os.WriteFile(file, input, 0o600); err != nil {
		t.Fatal(err)
	}
	var reference [][]struct{ Type, Description string }
	if err := json.Unmarshal([]byte(node(t, "changes.mjs", file)), &reference); err != nil {
		t.Fatal(err)
	}
	schemas := map[string]*ast.Schema{}
	for _, pair := range pairs {
		if schemas[pair[0]] == nil {
			schemas[pair[0]] = parsed(t, pair[0])
		}
	}
	for n, pair := range pairs {
		var want, got []string
		for _, c := range reference[n] {
			want = append(want, c.Type+" "+c.Description)
			kinds[c.Type]++
		}
		for _, c := range schema.Changes(schemas[pair[0]], schemas[pair[1]]) {
			got = append(got, c.Type+" "+c.Description)
		}
		slices.Sort(want)
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("got\n%s\ngraphql-js has\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

func parsed(t *testing.T, text string) *ast.Schema {
	t.Helper()
	s, err := gqlparser.LoadSchema(&ast.Source{Input: text})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// mutate returns a schema with the nth kind of change and up to two others. Not every result
// is valid.
func mutate(random *rand.Rand, n int, text string) string {
	changes := []struct{ pattern, to string }{
		{`\n  \w+: [\w!\[\]]+( = \w+)?( @auth\(requires: \w+\))?\n`, "\n"},   // a field is gone
		{`\n  (\w+: [\w\[\]!]+)!`, "\n  $1"},                                 // a field may be null
		{`\n  (\w+: [\w\[\]]+)\n`, "\n  $1!\n"},                              // a field is required
		{`\n  (\w+): (Int|String)`, "\n  $1: Boolean"},                       // a field of another type
		{`\n  (\w+): (\w+)!`, "\n  $1: [$2]!"},                               // a field that is a list now
		{`\n(extend type|type|input) (\w+) \{`, "\n$1 $2 {\n  added: Int"},   // an optional field
		{`\ninput (\w+) \{`, "\ninput $1 {\n  added: Int!"},                  // a required one
		{`\n  [A-Z_]+\n`, "\n"},                                              // an enum value is gone
		{`\nenum (\w+) \{`, "\nenum $1 {\n  ADDED"},                          // and one is new
		{` = (20|false|true)`, " = null"},                                    // another default
		{`(first: Int) = 20`, "$1"},                                          // none
		{`\n    first: Int = 20`, "\n    added: Int!\n    first: Int = 20"},  // a required argument
		{`\n    first: Int = 20`, "\n    added: Int! = 3\n    first: Int"},   // an optional one
		{`\n    \w+: \w+( = \w+)?\n`, "\n"},                                  // an argument is gone
		{`\n    (\w+): (\w+)!`, "\n    $1: $2"},                              // or optional
		{`\n    (\w+): (\w+)\n`, "\n    $1: $2!\n"},                          // or required
		{` \| (First|Second|Third|FIELD|QUERY)\b`, ""},                       // a union, a directive's locations
		{`type First implements Old & Named`, "type First implements Named"}, // interfaces
		{`interface Old implements Named`, "interface Old"},
		{` repeatable`, ""},
		{`directive @mark.*`, ""},
		{`level: Int = 1, `, "added: Int!, "},
		{`b: "2", a: 1`, `a: 1, b: "2"`}, // the same default
		{`b: "2", a: 1`, `a: 2`},
		{`\nunion Lone.*`, ""},
		{`size: Float`, ""}, // a standard scalar that nothing uses any more
		{`\nscalar (Map|Bytes)\n`, "\nenum $1 { A }\n"},
		{`\nunion Any = .*`, "\ninput Any { a: Int }"},
	}
	for range 1 + random.IntN(3) {
		change := changes[n%len(changes)]
		n = random.IntN(len(changes))
		pattern := regexp.MustCompile(change.pattern)
		found := pattern.FindAllStringSubmatchIndex(text, -1)
		if len(found) == 0 {
			continue
		}
		at := found[random.IntN(len(found))]
		text = text[:at[0]] + string(pattern.ExpandString(nil, change.to, text, at)) + text[at[1]:]
	}
	return text
}
