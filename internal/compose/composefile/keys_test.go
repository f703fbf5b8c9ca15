package composefile_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/schema"

	"github.com/muster-cloud/muster/internal/compose/composefile"
)

var update = flag.Bool("update", false, "write the table of keys into the manual")

type jsonSchema struct {
	Ref                           string                 `json:"$ref"`
	Defs                          map[string]*jsonSchema `json:"$defs"`
	Properties, PatternProperties map[string]*jsonSchema
	OneOf, AnyOf, AllOf           []*jsonSchema
	Items                         *jsonSchema
}

// walk calls visit with the path of each key. It enters a key if visit returns true.
func (s *jsonSchema) walk(root *jsonSchema, at string, visit func(string) bool) {
	if s == nil {
		return
	}
	for _, forms := range [][]*jsonSchema{s.OneOf, s.AnyOf, s.AllOf, {s.Items, root.Defs[path.Base(s.Ref)]}} {
		for _, form := range forms {
			form.walk(root, at, visit)
		}
	}
	for key, below := range s.Properties {
		if visit(at + key) {
			below.walk(root, at+key+".", visit)
		}
	}
	for _, below := range s.PatternProperties {
		below.walk(root, at+"*.", visit)
	}
}

func TestRules_AreTheKeysOfTheSpecification(t *testing.T) {
	verdicts := map[string]composefile.Verdict{}
	for _, rule := range composefile.Rules() {
		needsAdvice := rule.Verdict == composefile.Noted || rule.Verdict == composefile.Refused
		if needsAdvice && rule.Text == "" {
			t.Errorf("%v has no advice", rule)
		}
		for _, key := range rule.Keys {
			key, _, _ = strings.Cut(strings.TrimPrefix(rule.Parent+"."+key, "."), "=")
			if verdicts[key] != "" {
				t.Errorf("%s has two rules", key)
			}
			verdicts[key] = rule.Verdict
		}
	}
	var root jsonSchema
	if err := json.Unmarshal([]byte(schema.Schema), &root); err != nil {
		t.Fatal(err)
	}
	specified := map[string]bool{}
	root.walk(&root, "", func(key string) bool {
		if specified[key] = true; verdicts[key] == "" {
			t.Errorf("keys.txt lacks %s", key)
		}
		return verdicts[key] == composefile.Honoured || key == "services.*.logging"
	})
	for key := range verdicts {
		if !specified[key] && !strings.Contains(key, "x-muster") {
			t.Errorf("the specification has no %s", key)
		}
	}
	t.Logf("%d keys", len(specified))
}

func TestRules_AreInTheManual(t *testing.T) {
	const page, mark = "../../../docs/reference/compose-keys.md", "-update. -->\n"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, _, _ := strings.Cut(string(text), mark)
	want := before + mark + formatRules(composefile.Rules())
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(text) != want {
		t.Error("the manual is out of date; run go test ./internal/compose/composefile -update")
	}
}

// formatRules returns a table for each parent key.
func formatRules(rules []composefile.Rule) string {
	var parents []string
	rulesOf := map[string][]composefile.Rule{}
	for _, rule := range rules {
		if rulesOf[rule.Parent] == nil {
			parents = append(parents, rule.Parent)
		}
		rulesOf[rule.Parent] = append(rulesOf[rule.Parent], rule)
	}
	var page strings.Builder
	for _, parent := range parents {
		title := "Top level"
		if parent != "" {
			title = "`" + parent + "`"
		}
		fmt.Fprintf(&page, "\n### %s\n\n| keys | verdict | remarks |\n|---|---|---|\n%s", title, formatRows(rulesOf[parent]))
	}
	return page.String()
}

// formatRows returns the rows of one table. Only a rule with a remark has its own row, and the other keys share a row
// for each verdict. The advice of a note or a refusal is no remark, because muster up prints that advice.
func formatRows(rules []composefile.Rule) string {
	var rows []composefile.Rule
	for _, rule := range rules {
		row := rule
		row.Keys = slices.DeleteFunc(slices.Clone(rule.Keys), func(key string) bool { return isImplied(rule, key) })
		if row.Verdict == composefile.Noted || row.Verdict == composefile.Refused {
			row.Text = ""
		}
		shared := slices.IndexFunc(rows, func(r composefile.Rule) bool { return r.Verdict == row.Verdict && r.Text == "" })
		if row.Text == "" && shared >= 0 {
			rows[shared].Keys = append(rows[shared].Keys, row.Keys...)
		} else if len(row.Keys) > 0 {
			rows = append(rows, row)
		}
	}
	slices.SortStableFunc(rows, func(a, b composefile.Rule) int { return cmp.Compare(a.Verdict, b.Verdict) })
	var table strings.Builder
	for _, row := range rows {
		fmt.Fprintf(&table, "| %s | %s | %s |\n", formatKeys(row.Keys), row.Verdict, row.Text)
	}
	return table.String()
}

// isImplied reports whether the page leaves a key of a rule out, because a nested key has the verdict of its parent
// unless it is listed. muster's own keys are always listed, because the Compose specification doesn't describe them.
func isImplied(rule composefile.Rule, key string) bool {
	if rule.Verdict != composefile.Honoured || strings.Contains(rule.Parent+key, "x-muster") {
		return false
	}
	if rule.Text == "" {
		return strings.Contains(key, ".")
	}
	// A remark may be about a nested key alone.
	return slices.ContainsFunc(rule.Keys, func(parent string) bool { return strings.HasPrefix(key, parent+".") })
}

// formatKeys formats keys as code, each with the values that need no note or refusal.
func formatKeys(keys []string) string {
	var formatted []string
	for _, key := range keys {
		if name, values, has := strings.Cut(key, "="); has {
			formatted = append(formatted, fmt.Sprintf("`%s` (unless %s)", name, strings.ReplaceAll(values, ",", " or ")))
		} else {
			formatted = append(formatted, "`"+name+"`")
		}
	}
	return strings.Join(formatted, ", ")
}
