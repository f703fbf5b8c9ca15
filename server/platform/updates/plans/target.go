package plans

import (
	"errors"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/updates/history"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// Target is the state that a request asks for. Trials and commits share it, and do not change it.
type Target struct {
	model.ApplyProjectInput // members replaces its Apps

	members       []*member     // each after its dependencies
	skipped       []*member     // they stay as they are
	file          *history.File // nil unless the server has translated one
	actor         string
	rollbackOf    int
	undoes        *model.UndoPoint // of a rollback with data
	failedPoint   *model.UndoPoint // whose failure has caused this rollback
	runsOneShots  bool
	needsConsent  bool
	builds        []*model.Image  // those of Builds, under the names that they get
	assumedImages []*model.Image  // of a plan
	warnings      []model.Warning // that are found before the commit
	movedHosts    []string        // see continueMoves
	replacedHosts model.Map       // see replaceFileHosts
	inheritance   string          // what it would get from a removed project, if that needs consent

	commit    *model.GitCommit        // may be nil
	valueIDs  model.Map               // of the variables of the project that it uses, by name
	encrypted *catalog.VariableChange // see File; may be nil

	origin         *model.Origin        // may be nil
	comparesOrigin bool                 // origin comes from a client, and not from a version
	hasProjectKey  bool                 // the key of that client is limited to projects
	variableUses   history.VariableUses // of the version that it restores; nil for the live one
	newerData      []string             // see warnOfNewerData

	mayInterrupt       bool // a rollback may end a migration
	refusesToInterrupt bool // otherwise it fails, instead of warning as a plan does

	rehearsed        bool     // it is the update of a rehearsal
	unchangedBackups []string // see ReuseBackups
	keepsApps        bool     // it has the apps of the present version, and says nothing about hosts or orphans
	appliesVariables bool     // it only brings the present values of the variables
	keepsValues      bool     // valueIDs are those of the present version
}

// member is an app of a target.
type member struct {
	model.ProjectAppInput
	field    string         // its place in the input; empty in a rollback
	restores *model.Release // in a rollback
	ended    bool           // restores has run to its end as a one-shot
	image    *model.Image   // in place of the one that it names; may be nil
	// avoidsImage says that image is the app's present one, because the named one has failed or was rolled back.
	avoidsImage bool
}

// qualify adds the app to an error about its settings.
func (m *member) qualify(err error) error {
	known, ok := errors.AsType[*model.Error](err)
	if !ok {
		return err
	}
	out := *known
	out.Message = model.Printable(model.Redacted(m.App.Name), model.MaxNameBytes) + ": " + known.Message
	switch {
	case known.Field == model.InterruptMigrationField:
		return err
	case m.field == "" || known.Field == "":
		out.Field = m.field
	case known.Field == "dependsOn", known.Field == "migrations", known.Field == "variableUses":
		out.Field = m.field + "." + known.Field
	default:
		out.Field = m.field + ".app." + known.Field
	}
	return &out
}

func (m *member) needs(name string) bool {
	return slices.ContainsFunc(m.DependsOn, func(d model.Dependency) bool { return d.App == name })
}

func (t *Target) member(name string) *member {
	if k := slices.IndexFunc(t.members, func(m *member) bool { return m.App.Name == name }); k >= 0 {
		return t.members[k]
	}
	return nil
}

// lacks reports whether the target neither has nor keeps an app.
func (t *Target) lacks(name string) bool {
	return t.member(name) == nil && !slices.Contains(t.Keep, name)
}

// isPartial reports whether the target leaves the hosts of some apps as they are.
func (t *Target) isPartial() bool { return len(t.skipped) > 0 || t.keepsApps }

// isOneShot reports whether an app of the target waits for this one to complete.
func (t *Target) isOneShot(name string) bool {
	awaits := func(d model.Dependency) bool { return d.App == name && d.Condition == model.DependencyCompleted }
	return t.describes(func(m *member) bool { return slices.ContainsFunc(m.DependsOn, awaits) })
}

// describes reports whether a member or a skipped app meets a condition.
func (t *Target) describes(is func(*member) bool) bool {
	return slices.ContainsFunc(t.members, is) || slices.ContainsFunc(t.skipped, is)
}

// separateSkipped takes the skipped apps out of the members.
func (t *Target) separateSkipped() {
	t.Keep = slices.Clone(t.Keep)
	for _, m := range t.members {
		if m.Skip {
			t.skipped = append(t.skipped, m)
			t.Keep = append(t.Keep, m.App.Name)
		}
	}
	t.members = slices.DeleteFunc(t.members, func(m *member) bool { return m.Skip })
}

// sortMembers puts each member after its dependencies, and returns the names along a cycle if there is one.
func (t *Target) sortMembers() (cycle []string) {
	t.members, cycle = projects.Sort(t.members,
		func(m *member) (string, []model.Dependency) { return m.App.Name, m.DependsOn })
	return cycle
}
