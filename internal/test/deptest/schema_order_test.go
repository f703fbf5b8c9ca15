package deptest_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"
)

const coreSection, agentsSection = "the core", "the protocol of agents"

// coreOperations and coreTypes are what a newcomer reads first. Everything else belongs into the section of its subject.
const (
	coreOperations = `nodes node instances instance services service instanceTypes registrations clusterHealth why
		launchInstance registerService reportCheck deployService startInstance stopInstance restartInstance
		terminateInstance updateService removeService registerNode heartbeat reportInstances
		healthChanges nodeChanges instanceChanges serviceChanges registrationChanges`
	coreTypes = `Query Mutation Subscription Node Instance Service HealthChange LaunchInstanceInput LaunchInstancePayload
		RegisterServiceInput RegisterServicePayload ReportCheckInput ReportCheckPayload`
)

// An operation or a type that is appended to the file stands among those of agents, and one that is appended to a root
// type stands in the core.
func TestSchema_IsSortedBySubject(t *testing.T) {
	lines, schema := strings.Split(readText(t, "schema.graphqls"), "\n"), loadSchema(t)
	sectionOf := func(at *ast.Position) string {
		for _, line := range slices.Backward(lines[:at.Line]) {
			if strings.HasPrefix(line, "# --- ") {
				return strings.Trim(line, "# -")
			}
		}
		return ""
	}
	for _, f := range slices.Concat(ownFields(schema.Query), schema.Mutation.Fields, schema.Subscription.Fields) {
		section := sectionOf(f.Position)
		isCore := slices.Contains(strings.Fields(coreOperations), f.Name)
		isForAgents := !isCore && (accessOf(f) == "NODE" || accessOf(f) == "JOIN_TOKEN")
		if isCore != (section == coreSection) || isForAgents != (section == agentsSection) {
			t.Errorf("%s stands under the heading %q: move it to its subject", f.Name, section)
		}
	}
	for name, definition := range schema.Types {
		if definition.BuiltIn {
			continue
		}
		section := sectionOf(definition.Position)
		if slices.Contains(strings.Fields(coreTypes), name) != (section == coreSection) {
			t.Errorf("%s stands under the heading %q: move it to its subject", name, section)
		}
	}
	for _, f := range schema.Mutation.Fields {
		want := sectionOf(f.Position)
		for _, name := range []string{f.Arguments[0].Type.Name(), f.Type.Name()} {
			if want != coreSection && sectionOf(schema.Types[name].Position) != want {
				t.Errorf("%s must stand under the heading %q, as its mutation does", name, want)
			}
		}
	}
}

func TestSchema_BeginsWithATableOfItsSections(t *testing.T) {
	text := readText(t, "schema.graphqls")
	var listed, present []string
	for _, row := range regexp.MustCompile(`(?m)^#   (\S.*?)  `).FindAllStringSubmatch(text, -1) {
		listed = append(listed, row[1])
	}
	for _, heading := range regexp.MustCompile(`(?m)^# --- ([a-z ]*[a-z])`).FindAllStringSubmatch(text, -1) {
		present = append(present, heading[1])
	}
	if want := slices.Concat([]string{"section"}, slices.Compact(present)); !slices.Equal(listed, want) {
		t.Errorf("the table lists %q, want %q", listed, want)
	}
}
