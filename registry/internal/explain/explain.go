package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Facts has what the registry knows beyond the stored state.
type Facts interface {
	Health(*muster.Service) (health muster.ServiceHealth, reason string)
	NodeEvidence(*muster.Node) *muster.Evidence
	InstanceEvidence(*muster.Instance) *muster.Evidence
	ServiceEvidence(*muster.Service) *muster.Evidence
	LastSeen(*muster.Node) time.Time // zero: unknown
	CheckResults(*muster.Service) []muster.CheckResult
	// Withheld returns why a healthy service is not in the discovery feed, or "".
	Withheld(*muster.Service) string
	Refusals(*muster.Instance) []*muster.Refusal
	VolumeRecordsOf(*muster.App) []*muster.VolumeRecord
	WarningsOf(*muster.App) []muster.Warning
	Conditions() []*muster.Condition
	FailedPulls() []FailedPull
	// ChangedAt returns the time of a change, or zero when the log no longer has it.
	ChangedAt(id string, revision int64) time.Time
	// Tag asks the registry of an image for its tag. It returns nil when the caller does not want that.
	Tag(image string) *muster.ImageTag
}

// FailedPull is a recent pull that has failed.
type FailedPull struct {
	Name, Reference, Reason string
	At                      time.Time
}

// Explainer explains the objects of a view.
type Explainer struct {
	View  state.View
	Facts Facts
	Now   time.Time
	Until int64 // for Why.Until
}

// answer is an explanation in the making.
type answer struct {
	Explainer
	*muster.Why
}

func (e Explainer) begin(kind muster.ChangeKind, id, name string, v muster.Verdict) answer {
	return answer{e, &muster.Why{
		Verdict: v, Kind: kind, ID: id, Name: name, LogID: id, CauseID: id, Until: e.Until,
		Because: []string{}, Remedies: []*muster.Remedy{}, Problems: []*muster.Why{},
	}}
}

func (w answer) because(format string, args ...any) {
	w.Because = append(w.Because, strings.TrimSuffix(fmt.Sprintf(format, args...), ": "))
}

// advise adds a remedy. Its text may have one %s for the command.
func (w answer) advise(r muster.Remedy) {
	r.Text = strings.Replace(r.Text, "%s", r.Command, 1)
	if !slices.ContainsFunc(w.Remedies, func(o *muster.Remedy) bool { return o.Text == r.Text }) {
		w.Remedies = append(w.Remedies, &r)
	}
}

// look advises to explain another object.
func (w answer) look(text, id, name string) {
	w.advise(muster.Remedy{Title: "Look at " + name, Text: text, Command: "muster why " + id, Object: id})
}

// mutation returns the document of a mutation. input has the names and the values of its fields in turn.
func mutation(name string, input ...any) string {
	var fields []string
	for pair := range slices.Chunk(input, 2) {
		value, _ := json.Marshal(pair[1]) // strings, numbers and booleans, which GraphQL writes as JSON does
		fields = append(fields, fmt.Sprintf("%s: %s", pair[0], value))
	}
	return fmt.Sprintf("mutation { %s(input: {%s}) { revision } }", name, strings.Join(fields, ", "))
}

func orNothing(reason string) string { return cmp.Or(reason, "no reason given") }

// lastLines returns the last lines of an output.
func lastLines(text string) string {
	const most = 5
	lines := strings.Split(strings.TrimRight(text, " \t\r\n"), "\n")
	return strings.Join(lines[max(len(lines)-most, 0):], "\n")
}

// named is the number of objects that a sentence names. It counts the others.
const named = 5

func some(names []string) string {
	if len(names) > named {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:named], ", "), len(names)-named)
	}
	return strings.Join(names, ", ")
}

// label returns an id, with the name if that differs.
func label[ID ~string](id ID, name string) string {
	if name == string(id) {
		return name
	}
	return fmt.Sprintf("%s (%s)", id, name)
}
