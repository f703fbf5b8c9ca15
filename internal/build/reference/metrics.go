package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// metric describes a metric of the server.
type metric struct{ name, kind, label, help string }

// countsServerWork reports whether the metric counts the server's own work, such as commits, and not that of apps.
func (m metric) countsServerWork() bool {
	return m.kind == "counter" && !strings.HasPrefix(m.name, "muster_app_")
}

// declarations maps the functions of package metrics that declare metrics to the type and label of these metrics.
var declarations = map[string]metric{
	"counter":  {kind: "counter"},
	"gauge":    {kind: "gauge"},
	"byStatus": {kind: "gauge", label: "status"},
	"bySource": {kind: "counter", label: "source"},
	"byApp":    {kind: "gauge", label: "project, app"},
	"byServer": {kind: "gauge", label: "server"},
	"byHost":   {kind: "gauge", label: "host"},
	"byCheck":  {kind: "gauge", label: "service, address, check"},

	"countByCode":    {kind: "counter", label: "project, app, code"},
	"histogramByApp": {kind: "histogram", label: "project, app"},
}

// metricReference returns a Markdown table of the metrics that the Go files in a directory declare. It leaves
// out the counters of the server's own work, which /metrics describes.
func metricReference(dir string) (string, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return "", err
	}
	var found []metric
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return "", err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if m, ok := declared(n); ok {
				found = append(found, m)
			}
			return true
		})
	}
	if len(found) == 0 {
		return "", fmt.Errorf("%s declares no metrics: adapt internal/build/reference", dir)
	}
	found = slices.DeleteFunc(found, metric.countsServerWork)
	slices.SortFunc(found, func(a, b metric) int { return cmp.Compare(a.name, b.name) })
	var b strings.Builder
	b.WriteString("| metric | type | label | meaning |\n|---|---|---|---|\n")
	for _, m := range found {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.name, m.kind, cmp.Or(m.label, "–"), m.help)
	}
	return b.String(), nil
}

// declared returns the metric that a node of the syntax tree declares: in a call such as gauge("muster_x", "Help.", …),
// or in a literal with the fields name and help.
func declared(n ast.Node) (metric, bool) {
	switch n := n.(type) {
	case *ast.CallExpr:
		function, ok := n.Fun.(*ast.Ident)
		m, known := declarations[nameOf(function, ok)]
		if !known || len(n.Args) < 2 {
			return m, false
		}
		m.name, m.help = text(n.Args[0]), text(n.Args[1])
		return m, strings.HasPrefix(m.name, "muster_")
	case *ast.CompositeLit:
		m := metric{kind: "gauge"}
		for _, element := range n.Elts {
			field, ok := element.(*ast.KeyValueExpr)
			if !ok {
				continue
			}
			switch key, ok := field.Key.(*ast.Ident); nameOf(key, ok) {
			case "name":
				m.name = text(field.Value)
			case "help":
				m.help = text(field.Value)
			case "label":
				m.label = text(field.Value)
			}
		}
		return m, strings.HasPrefix(m.name, "muster_") && m.help != ""
	}
	return metric{}, false
}

func nameOf(id *ast.Ident, ok bool) string {
	if !ok {
		return ""
	}
	return id.Name
}

// text returns the value of a string literal, or an empty text for other expressions.
func text(e ast.Expr) string {
	literal, ok := e.(*ast.BasicLit)
	if !ok {
		return ""
	}
	value, err := strconv.Unquote(literal.Value)
	if err != nil {
		return ""
	}
	return value
}
