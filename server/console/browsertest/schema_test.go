package browsertest_test

import (
	"context"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/server"
)

func TestPlayground_BeginsWithTheCore(t *testing.T) {
	site := serve(t, server.Options{Keyless: true})
	ctx, _ := open(t)
	const docs, core = ".graphiql-doc-explorer", ".muster-core-types"
	do(t, ctx, chromedp.Navigate("http://"+site.addr+"/playground/"), shows(".graphiql-query-editor", "Welcome"),
		chromedp.Click(`[aria-label="Show Documentation Explorer"]`), shows(core, "Node"))
	want := []string{
		"Node", "NodeFilter", "Instance", "LaunchInstanceInput", "Service", "RegisterServiceInput", "CheckInput",
		"ReportCheckInput", "HealthChange", "HealthFilter",
	}
	const visibleLinks = `[...document.querySelectorAll("` + core + ` a")]
		.filter(link => link.getBoundingClientRect().bottom < innerHeight).map(link => link.innerText)`
	if got := value[[]string](t, ctx, visibleLinks); !slices.Equal(got, want) {
		t.Errorf("the first screen of the documentation links %q, want %q", got, want)
	}
	do(t, ctx, chromedp.Click(`//a[text()="LaunchInstanceInput"]`), shows(docs, "memLimitMb"))

	do(t, ctx, chromedp.Click(".graphiql-tab-add"), chromedp.Click(".graphiql-query-editor .view-lines"),
		chromedp.KeyEvent("a", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
	for _, step := range []struct{ typed, awaited, typeName string }{
		{"mutation { ", "launchInstance", "Mutation"},
		{"launchInstance(input: { ", "cpuLimit", "LaunchInstanceInput"},
	} {
		got, fields := suggestionsAfter(t, ctx, step.typed, step.awaited), fieldsOf(step.typeName)
		if want := fields[:len(got)]; !slices.Equal(got, want) {
			t.Errorf("after %q the editor suggests %q, want %q", step.typed, got, want)
		}
	}
}

// fieldsOf returns the names of a type's fields in the order of the schema, with those of its extensions.
func fieldsOf(typeName string) (names []string) {
	for _, field := range apischema.Load().Types[typeName].Fields {
		names = append(names, field.Name)
	}
	return names
}

// suggestionsAfter types a text, waits until the editor suggests a name, and returns the visible suggestions.
func suggestionsAfter(t *testing.T, ctx context.Context, text, name string) []string {
	t.Helper()
	do(t, ctx, chromedp.KeyEvent(text), chromedp.KeyEvent(" ", chromedp.KeyModifiers(chromedp.ModifierCtrl)),
		shows(".suggest-widget", name))
	return value[[]string](t, ctx, `[...document.querySelectorAll(".suggest-widget .monaco-list-row")]
		.sort((a, b) => a.offsetTop - b.offsetTop).map(row => row.querySelector(".label-name").textContent)`)
}
