package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/text/crashlog"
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
	Symptoms() []state.Symptom
	SymptomsOf(owner model.OwnerID) []state.Symptom
	// HasIngressReports reports whether the symptoms have the reports of all ingresses.
	HasIngressReports() bool
	// OutdatedSecrets returns the secrets of which a deployed service has a previous value.
	OutdatedSecrets(*model.Service) []string
	// ProjectOfVolume returns the project whose app or job uses a volume or has left it behind, or "".
	ProjectOfVolume(name string) string
	// DataLostWith returns the projects and persistent instances whose volumes await the recovery of a node.
	DataLostWith(*model.Node) []string
	// UnsavedOn returns those of their volumes that have no backup: because backups are turned off, and the others.
	UnsavedOn(*model.Node) (turnedOff, others []string)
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
	// Extension judges the kinds that the core does not know. It may be nil.
	Extension Judge
	// IsForProblem reports that the explanation is stored in the change log, and sent in alerts. Its texts then have no
	// part of a stored variable.
	IsForProblem bool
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

// MaxNamed is the number of objects that a sentence names. It counts the others.
const MaxNamed = 5

// Some joins the first names with commas, and counts the others.
func Some(names []string) string {
	if len(names) > MaxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:MaxNamed], ", "), len(names)-MaxNamed)
	}
	return strings.Join(names, ", ")
}

// Label returns an id, with the name if that differs.
func Label[ID ~string](id ID, name string) string {
	if name == string(id) {
		return name
	}
	return fmt.Sprintf("%s (%s)", id, name)
}
