package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// The headings of codes.md.
const (
	problems          = "Problems"
	clusterConditions = "Cluster conditions"
	nodeConditions    = "Node conditions"
	warnings          = "Warnings"
	confirmations     = "Confirmations"
	reasons           = "Reasons"
)

var (
	// codeOfKind finds the kind in a comment such as "The codes of the problems of updates".
	codeOfKind = regexp.MustCompile(`(?i)\bcodes? of (?:\w+ )?(problem|notice|condition|warning|question|confirmation)`)
	// commentLead matches the words between the name of a constant and its meaning.
	commentLead = regexp.MustCompile(`^(:| says that| is the code of the \w+ that| is the code of| is)? `)
)

// confirmationList is a function whose body names codes that need a confirmation.
type confirmationList struct {
	function string
	also     string // what confirms its codes besides --acknowledge
}

// confirmationLists returns the lists of `muster up`. The first one that names a code says how to confirm it.
func confirmationLists() []confirmationList {
	return []confirmationList{
		{"model.RiskCodes", "input field"},
		{"stack.codesOfYes", "`--yes`"},
		{"stack.askedWarnings", ""},
		{"kit.SendInterrupting", ""},
		{"localpath.DeclareConsent", ""},
		{"compose.AccessRiskCodes", ""},
	}
}

// codeReference returns Markdown tables of the codes that the repository at root declares.
func codeReference(root string) (string, error) {
	source, err := readDeclarations(root,
		"model", "server/base", "server/health", "server/resources", "server/core", "server/platform", "server/insight",
		"cmd/muster/internal", "internal/compose", "internal/net/routing")
	if err != nil {
		return "", err
	}
	for _, list := range confirmationLists() {
		if source.functions[list.function] == nil {
			return "", fmt.Errorf("the function %s is gone: adapt confirmationLists", list.function)
		}
	}
	return source.codeTables()
}

func (d *declarationSet) codeTables() (string, error) {
	rows := map[string]map[string]string{} // by heading and code
	for _, c := range d.constants {
		heading, cells := c.heading(), c.meaning()
		if heading == "" {
			continue
		}
		if cells == "" {
			return "", fmt.Errorf("the code %s needs a comment that says what it means", c.name)
		}
		if list, isListed := d.findConfirmationList(c); isListed || heading == confirmations {
			heading = confirmations
			cells += " | " + cmp.Or(list.also, "–")
		}
		if rows[heading] == nil {
			rows[heading] = map[string]string{}
		}
		if _, found := rows[heading][c.value]; found {
			return "", fmt.Errorf("%s declares the code %s a second time", c.name, c.value)
		}
		rows[heading][c.value] = cells
	}
	var b strings.Builder
	for _, heading := range []string{problems, clusterConditions, nodeConditions, warnings, confirmations, reasons} {
		header := "| code | meaning |\n|---|---|"
		if heading == confirmations {
			header = "| code | meaning | also |\n|---|---|---|"
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n", heading, header)
		for _, code := range slices.Sorted(maps.Keys(rows[heading])) {
			fmt.Fprintf(&b, "| `%s` | %s |\n", code, rows[heading][code])
		}
	}
	return strings.TrimPrefix(b.String(), "\n"), nil
}

// findConfirmationList returns the first list of confirmations that names a code.
func (d *declarationSet) findConfirmationList(c constant) (confirmationList, bool) {
	for _, list := range confirmationLists() {
		function := d.functions[list.function]
		if function == nil {
			continue
		}
		for node := range ast.Preorder(function) {
			if id, ok := node.(*ast.Ident); ok && id.Name == c.name {
				return list, true
			}
		}
	}
	return confirmationList{}, false
}

// heading returns the table of a constant, by its type, its comments or its name. It is "" if that is no code.
func (c constant) heading() string {
	if c.typeName != "" {
		return map[string]string{"ConditionName": clusterConditions, "ReasonCode": reasons}[c.typeName]
	}
	if strings.Contains(c.comment, "needs a confirmation") {
		return confirmations
	}
	if found := codeOfKind.FindStringSubmatch(c.comment + " " + c.groupComment); found != nil {
		return map[string]string{
			"problem":      problems,
			"notice":       problems,
			"condition":    nodeConditions,
			"warning":      warnings,
			"question":     confirmations,
			"confirmation": confirmations,
		}[strings.ToLower(found[1])]
	}
	switch name := strings.ToLower(c.name); {
	case strings.HasPrefix(name, "warn"):
		return warnings
	case strings.HasPrefix(name, "confirm"):
		return confirmations
	case strings.HasPrefix(name, "code"), strings.HasSuffix(name, "code"):
		return problems
	}
	return ""
}

// meaning returns the comment of a constant without its name, as the text of a table cell.
func (c constant) meaning() string {
	meaning := commentLead.ReplaceAllString(strings.TrimPrefix(c.comment, c.name), "")
	meaning = strings.TrimSuffix(meaning, ".")
	if strings.HasPrefix(c.comment, c.name+" is the code of the notice that") {
		meaning += " (notice)"
	}
	return strings.ReplaceAll(meaning, "|", `\|`)
}
