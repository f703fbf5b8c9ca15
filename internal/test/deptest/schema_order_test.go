package deptest_test

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
)

const firstSubject, agentsSubject = "the core", "agents"

// firstOperations and firstTypes are what a newcomer reads first. Everything else belongs to its own subject.
const (
	firstOperations = `nodes node instances instance services service instanceTypes registrations clusterHealth why
		launchInstance registerService reportCheck deployService startInstance stopInstance restartInstance
		terminateInstance updateService removeService
		healthChanges nodeChanges instanceChanges serviceChanges registrationChanges`
	firstTypes = `Query Mutation Subscription Node Instance Service HealthChange LaunchInstanceInput LaunchInstancePayload
		RegisterServiceInput RegisterServicePayload ReportCheckInput ReportCheckPayload`
)

// subjectAt returns the heading above a position in the core's file, or the name of another file without its extension.
func subjectAt(at *ast.Position) string {
	for _, line := range slices.Backward(strings.Split(at.Src.Input, "\n")[:at.Line]) {
		if strings.HasPrefix(line, "# --- ") {
			return strings.Trim(line, "# -")
		}
	}
	return strings.TrimSuffix(path.Base(at.Src.Name), ".graphqls")
}

// An operation or a type that is appended to the core's file stands among those of agents, and one that is appended to a
// root type stands in the first section.
func TestSchema_IsSortedBySubject(t *testing.T) {
	schema := loadSchema(t)
	for _, f := range slices.Concat(ownFields(schema.Query), schema.Mutation.Fields, schema.Subscription.Fields) {
		subject := subjectAt(f.Position)
		isFirst := slices.Contains(strings.Fields(firstOperations), f.Name)
		isForAgents := accessOf(f) == "NODE" || accessOf(f) == "JOIN_TOKEN"
		if isFirst != (subject == firstSubject) || isForAgents != (subject == agentsSubject) {
			t.Errorf("%s stands in %q: move it to its subject", f.Name, subject)
		}
	}
	for name, definition := range own(t) {
		subject := subjectAt(definition.Position)
		if slices.Contains(strings.Fields(firstTypes), name) != (subject == firstSubject) {
			t.Errorf("%s stands in %q: move it to its subject", name, subject)
		}
	}
	for _, f := range schema.Mutation.Fields {
		want := subjectAt(f.Position)
		for _, name := range []string{f.Arguments[0].Type.Name(), f.Type.Name()} {
			if want != firstSubject && subjectAt(schema.Types[name].Position) != want {
				t.Errorf("%s must stand in %q, as its mutation does", name, want)
			}
		}
	}
}

// tableAfter returns the first column of the table, in the core's opening comment, whose first column has a title.
func tableAfter(t *testing.T, title string) (names []string) {
	t.Helper()
	table := regexp.MustCompile(`(?m)^#   ` + title + `  .*\n((?:#   .*\n)+)`)
	rows := table.FindStringSubmatch(readText(t, apischema.CoreFile))
	if rows == nil {
		t.Fatalf("%s has no table with the column %q", apischema.CoreFile, title)
	}
	for row := range strings.Lines(rows[1]) {
		name, _, _ := strings.Cut(strings.TrimLeft(row, "# "), "  ")
		names = append(names, name)
	}
	return names
}

func TestSchema_BeginsWithATableOfItsSections(t *testing.T) {
	heading := regexp.MustCompile(`(?m)^# --- ([a-z ]*[a-z])`)
	var sections []string
	for _, match := range heading.FindAllStringSubmatch(readText(t, apischema.CoreFile), -1) {
		sections = append(sections, match[1])
	}

	if listed, want := tableAfter(t, "section"), slices.Compact(sections); !slices.Equal(listed, want) {
		t.Errorf("the table lists %q, want %q", listed, want)
	}
}

func TestSchema_BeginsWithATableOfTheOtherFiles(t *testing.T) {
	paths, err := filepath.Glob(root + "/graph/schema/*")
	if err != nil {
		t.Fatal(err)
	}
	var files []string
	for _, file := range paths {
		files = append(files, filepath.Base(file))
	}

	listed := tableAfter(t, "file")

	if slices.Sort(listed); !slices.Equal(listed, files) {
		t.Errorf("the table lists %q, want %q", listed, files)
	}
}
