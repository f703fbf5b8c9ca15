package appstate

import (
	"fmt"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Extension returns what the platform adds to the state, apart from its operations.
func Extension() state.Extension {
	inProject := func(s state.Scope, key string, _ *model.Object) bool { return s.SeesProject(key) }
	atPath := func(s state.Scope, key string, _ *model.Object) bool { return s.SeesPath(key) }
	return state.Extension{
		Tables: []state.AnyTable{apps(), releases(), volumeJobs()}, // the volumes of a release are named after its app
		Rows: map[model.ChangeKind]state.Traits{
			model.KindProject:          {Status: projectStatus, Facets: projectFacets, Tags: projectTags},
			model.KindProjectVersion:   {IsSeen: atPath, Uses: versionUses},
			model.KindProjectVariable:  {IsSeen: atPath},
			model.KindProjectFollowing: {IsSeen: inProject},
			model.KindProjectMove:      {IsSeen: inProject, Status: moveStatus},
			model.KindProjectCopy:      {IsSeen: seesCopy, Status: copyStatus},
			model.KindJob:              {IsSeen: atPath, Uses: jobUses, Tags: jobTags, IsJudged: true},
			model.KindJobRun:           {IsSeen: atPath, Uses: runUses, Status: runStatus},
			model.KindRehearsal:        {IsSeen: atPath, Uses: rehearsalUses, Status: rehearsalStatus},
		},
		ParentOf:       originalOf,
		CheckName:      checkName,
		LabelsOf:       labelsOfRelease,
		AdviseOnMemory: adviseOnMemory,
		RoutingOf:      routingOf,
		ChoosesEntries: choosesEntries,
	}
}

// RowTypes returns those of this package.
func RowTypes() []state.RowType {
	return []state.RowType{
		Jobs.RowType(""), Runs.RowType(""), ProjectVersions.RowType(""), Copies.RowType(""), Followings.RowType(""),
		Moves.RowType(""), Rehearsals.RowType(""), formerProjects.RowType(formerProjectKey("")),
		failuresWithData.RowType(failureWithDataKey("")),
	}
}

func projectStatus(row *model.Object) (status, reason string) {
	if applied := state.Projects.Decode(row).Applied; applied != nil {
		return string(applied.Status), applied.StatusReason
	}
	return "", ""
}

func projectFacets(row *model.Object) *model.Facets {
	return &model.Facets{Severity: ProjectRecordVerdict(state.Projects.Decode(row)).Severity}
}

func moveStatus(row *model.Object) (status, reason string) {
	return string(Moves.Decode(row).Status), Moves.Decode(row).StatusReason
}

func copyStatus(row *model.Object) (status, reason string) {
	return string(Copies.Decode(row).Status), Copies.Decode(row).StatusReason
}

func runStatus(row *model.Object) (status, reason string) {
	return string(Runs.Decode(row).Status), Runs.Decode(row).StatusReason
}

func rehearsalStatus(row *model.Object) (status, reason string) {
	return string(Rehearsals.Decode(row).Status), Rehearsals.Decode(row).StatusReason
}

// seesCopy holds also after the removal of a copy.
func seesCopy(s state.Scope, key string, row *model.Object) bool {
	return key == s.Project() || Copies.Decode(row).CopyOf == s.Project()
}

func originalOf(v View, project string) (original string, since time.Time) {
	if o := CopyNamed(v, project); o != nil {
		return o.CopyOf, o.CreatedAt
	}
	return "", time.Time{}
}

func labelsOfRelease(v View, s *model.Service) model.Map {
	if release := Release(v, s.Replica.AppID, s.Replica.Release); release != nil {
		return release.Spec.Labels
	}
	return nil
}

func adviseOnMemory(v View, i *model.Instance, _ model.ReasonCode) (text, command string) {
	var a *model.App
	for _, s := range v.ServicesOf(i.ID) {
		if s.Replica != nil {
			a = App(v, s.Replica.AppID)
			release := Release(v, s.Replica.AppID, s.Replica.Release)
			if release != nil && release.Spec.MemLimitMB == model.NoLimit {
				return state.AdviseOnFullNode()
			}
		}
	}
	text = fmt.Sprintf("the limit is %d MiB; to raise it, ", i.MemLimitMB)
	flag := fmt.Sprintf("--memory %dM", 2*i.MemLimitMB)
	switch {
	case a == nil && RunIn(v, i) != nil:
		return text + "change its job with " + flag, ""
	case a == nil:
		return "", ""
	case a.Member != nil:
		command = "muster up"
		return text + fmt.Sprintf("set mem_limit: %dM in the Compose file, and run ", 2*i.MemLimitMB) + command, command
	}
	command = "muster deploy " + AppPath(a) + " " + flag
	return text + "run " + command, command
}
