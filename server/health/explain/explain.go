package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/text/crashlog"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Facts has what the registry knows beyond the stored state.
type Facts interface {
	Health(*model.Service) (health model.ServiceHealth, reason string)
	NodeEvidence(*model.Node) *model.Evidence
	InstanceEvidence(*model.Instance) *model.Evidence
	ServiceEvidence(*model.Service) *model.Evidence
	LastSeen(*model.Node) time.Time // zero: unknown
	CheckResults(*model.Service) []model.CheckResult
	// Withheld returns why a healthy service is not in the discovery feed, or "".
	Withheld(*model.Service) string
	// ManualEntries returns the entries of a service that were also added by hand.
	ManualEntries(*model.Service) []model.Registration
	Refusals(*model.Instance) []*model.Refusal
	VolumeRecordsOf(*model.App) []*model.VolumeRecord
	WarningsOf(*model.App) []model.Warning
	Symptoms() []state.Symptom
	SymptomsOf(owner model.AppID) []state.Symptom
	// HasIngressReports reports whether the symptoms have the reports of all ingresses.
	HasIngressReports() bool
	ProjectOf(*model.App) *model.Project
	// OperationsOn returns the operations that hold an app or its volumes, apart from rollouts and migrations.
	OperationsOn(*model.App) []*model.Operation
	HasHosts(*model.App) bool
	// DeferredHosts describes the changes of domains that wait for an update, and concern some apps of a project.
	DeferredHosts(...*model.App) []string
	// MissedSecrets returns the secrets of which an app runs a former value, with no rollout under way.
	MissedSecrets(*model.App) []string
	// OutdatedSecrets returns the secrets of which a deployed service has a previous value.
	OutdatedSecrets(*model.Service) []string
	// ServedAt returns when a request to an app last succeeded; zero: unknown.
	ServedAt(*model.App) time.Time
	// ProjectOfVolume returns the project whose app or job uses a volume or has left it behind, or "".
	ProjectOfVolume(name string) string
	// DataLostWith returns the projects and persistent instances whose volumes await the recovery of a node.
	DataLostWith(*model.Node) []string
	// UnsavedOn returns those of their volumes that have no backup: because backups are turned off, and the others.
	UnsavedOn(*model.Node) (turnedOff, others []string)
	// RecoverCommand returns the command that recovers an app, and the volumes that it starts empty.
	RecoverCommand(*model.App) (command string, emptied []string)
	// UnusedImages returns what a prune of all images would free on the server.
	UnusedImages() SpareData
	// KeptVolumesOn returns the previous copies of volumes on a node that are safe to delete.
	KeptVolumesOn(*model.Node) SpareData
	// ServerDiskShare and DiskShareOf return the zero value if nothing is measured.
	ServerDiskShare() DiskShare
	DiskShareOf(*model.Node) DiskShare
	ServerMove() ServerMove
	ListServers() []*model.Server
	Conditions() []*model.Condition
	FailedPulls() []FailedPull
	// ChangedAt returns the time of a change, or zero when the log no longer has it.
	ChangedAt(id string, revision int64) time.Time
	// Tag asks the registry of an image for its tag. It returns nil when the caller does not want that.
	Tag(image string) *model.ImageTag
}

// PullFailureKept is the longest time for which a failed pull is a problem, because it may be a typo.
const PullFailureKept = 10 * time.Minute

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

	isForProblem bool // the explanation is stored in the change log, and sent in alerts
}

// forProblem returns an explainer whose texts have no part of a stored variable.
func (e Explainer) forProblem() Explainer {
	e.isForProblem = true
	return e
}

// answer is an explanation in the making.
type answer struct {
	Explainer
	*model.Why
}

func (e Explainer) begin(kind model.ChangeKind, id, name string, v model.Verdict) answer {
	return answer{e, &model.Why{
		Verdict: v, Kind: kind, ID: id, Name: name, LogID: id, CauseID: id, Until: e.Until,
		Because: []string{}, Remedies: []*model.Remedy{}, Problems: []*model.Why{}, Notices: []*model.Why{},
	}}
}

func (w answer) because(format string, args ...any) {
	w.Because = append(w.Because, strings.TrimSuffix(fmt.Sprintf(format, args...), ": "))
}

// noteOutputs records output of programs that the explanation may quote.
func (w answer) noteOutputs(outputs ...string) {
	for _, output := range outputs {
		if output != "" {
			w.Outputs = append(w.Outputs, output)
		}
	}
}

// advise adds a remedy. Its text may have one %s for the command.
func (w answer) advise(r model.Remedy) {
	r.Text = strings.Replace(r.Text, "%s", r.Command, 1)
	if !slices.ContainsFunc(w.Remedies, func(o *model.Remedy) bool { return o.Text == r.Text }) {
		w.Remedies = append(w.Remedies, &r)
	}
}

// look advises to explain another object.
func (w answer) look(text, id, name string) {
	w.advise(model.Remedy{Title: "Look at " + name, Text: text, Command: "muster why " + id, Object: id})
}

// Mutation returns the document of a mutation. input has the names and the values of its fields in turn.
func Mutation(name string, input ...any) string {
	var fields []string
	for pair := range slices.Chunk(input, 2) {
		value, _ := json.Marshal(pair[1]) // strings, numbers and booleans, which GraphQL writes as JSON does
		fields = append(fields, fmt.Sprintf("%s: %s", pair[0], value))
	}
	return fmt.Sprintf("mutation { %s(input: {%s}) { revision } }", name, strings.Join(fields, ", "))
}

func orNothing(reason string) string { return cmp.Or(reason, "no reason given") }

// lastLines returns the error of a crash in an output, or else its last lines.
func lastLines(text string) string {
	const most = 5
	return strings.Join(crashlog.Excerpt(text, most), "\n")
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

// withoutRepetitions returns the explanation with each cause stated once. Replicas and dependents quote the same one.
func (w answer) withoutRepetitions() *model.Why {
	var causes phrase.Causes
	lines := []string{}
	for _, line := range w.Because {
		if short := causes.Shorten(line); short != "" {
			lines = append(lines, short)
		}
	}
	w.Because = lines
	return w.Why
}
