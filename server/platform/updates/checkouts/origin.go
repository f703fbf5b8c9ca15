package checkouts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/updates/history"
)

func checkInputFiles(c *model.Checkout) error {
	if err := base.CheckCount("checkout", max(len(c.Inputs), len(c.Profiles)), model.MaxCheckoutEntries); err != nil {
		return err
	}
	texts := slices.Clone(c.Profiles)
	for _, f := range c.Inputs {
		if !slices.Contains(model.InputKinds(), f.Kind) {
			return model.InvalidField("checkout.inputs", "%.80q is not a kind of input", f.Kind)
		}
		if err := base.CheckCount("checkout.inputs.opens", len(f.Opens), model.MaxProjectApps); err != nil {
			return err
		}
		if err := base.CheckCount("checkout.inputs.missing", len(f.Missing), model.MaxCheckoutEntries); err != nil {
			return err
		}
		texts = append(texts, f.Name)
		texts = append(texts, f.Missing...)
	}
	for _, text := range texts {
		if err := model.CheckText("checkout", text, model.MaxMapValueBytes); err != nil {
			return err
		}
	}
	return nil
}

// takeOrigin moves the inputs out of the request's checkout, whose checksums must be keyed. They belong to a version.
func (in *Request) takeOrigin(live *model.Origin) {
	c := in.Checkout
	if len(c.Inputs) == 0 {
		return
	}
	in.Origin = &model.Origin{Checkout: c.ID, Inputs: c.Inputs, Profiles: append([]string{}, base.Sorted(c.Profiles)...)}
	c.Inputs, c.Profiles = nil, nil

	mounts := map[string]string{}
	for _, f := range c.Files {
		mounts[f.Source] = f.Content
	}
	for _, p := range c.Paths {
		mounts[p.Source] = p.Fingerprint
	}
	former := indexInputs(live)
	for k := range in.Origin.Inputs {
		f := &in.Origin.Inputs[k]
		if f.Kind == model.InputMount {
			f.Checksum = mounts[f.Name]
		}
		f.SetBy = c.ID
		if old, found := former[keyOfInput(*f)]; found && old.Checksum == f.Checksum {
			f.SetBy = old.SetBy
		}
	}
}

// CopyInputsToCheckout lets the inputs of the latest version outlast the removal of the project. Its data stays, so
// the next deployment needs the same guards. live is the version before the change.
func (in *Request) CopyInputsToCheckout(applied *model.AppliedProject, live model.ProjectVersion) {
	if applied.Checkout == nil {
		return
	}
	origin := live.Origin
	if applied.Version != live.Number {
		origin = in.NextOrigin(live.Origin)
	}
	applied.Checkout = new(*applied.Checkout)
	applied.Checkout.Inputs = base.ValueOrZero(origin).Inputs
}

// ComparedVersion returns the live version of a project. For a removed one it returns what is remembered of the last,
// without a number.
func ComparedVersion(v View, project string) model.ProjectVersion {
	live, last := history.Latest(v, project), Last(projects.AppliedOf(v, project))
	if live.Number > 0 || len(last.Inputs) == 0 {
		return live
	}
	return model.ProjectVersion{Origin: &model.Origin{Checkout: last.ID, Inputs: last.Inputs}, Variables: last.Variables}
}

type inputKey struct {
	kind model.InputKind
	name string
}

func keyOfInput(f model.InputFile) inputKey { return inputKey{f.Kind, f.Name} }

// indexInputs accepts nil.
func indexInputs(o *model.Origin) map[inputKey]model.InputFile {
	all := map[inputKey]model.InputFile{}
	for _, f := range base.ValueOrZero(o).Inputs {
		all[keyOfInput(f)] = f
	}
	return all
}

// isReplacedFromElsewhere reports whether a checkout changes a file that another checkout has deployed.
func isReplacedFromElsewhere(old, now model.InputFile) bool {
	return old.Checksum != now.Checksum && old.SetBy != now.SetBy
}

// CompareOrigin warns of the differences between the inputs of a change and those of the live version. Variables and
// secrets differ by their values, which compareVariables judges. own has the versions that count as the sender's own,
// whichever checkout they came from.
func (in *Request) CompareOrigin(live model.ProjectVersion, own []*model.ProjectVersion, plan *model.ProjectPlan) {
	c := originReview{in, plan}
	isFirst := live.Number == 0 && live.Origin == nil
	if c.Origin == nil || isFirst {
		return
	}
	if !c.IsRestart {
		c.warnOfOverrides(live.Origin)
	}
	if live.Origin == nil {
		return
	}
	c.warnOfMounts(live.Origin, own)
	if !c.IsRestart {
		c.warnOfReplacedOverrides(live.Origin)
	}
	if !c.IsRestart && live.Number > 0 { // down is a usual step towards other files
		c.warnOfOtherInputs(live)
	}
}

// originReview adds the warnings about the inputs of a request to its plan.
type originReview struct {
	*Request
	plan *model.ProjectPlan
}

// warnOfOverrides names the override files that open something, unless the live version has them too. live may be nil.
func (c originReview) warnOfOverrides(live *model.Origin) {
	former := indexInputs(live)
	for _, f := range c.Origin.Inputs {
		if old, isLive := former[keyOfInput(f)]; isLive && old.Checksum != "" { // see warnOfReplacedOverrides
			continue
		}
		opened := slices.DeleteFunc(slices.Clone(f.Opens), func(app string) bool { return !c.changesDoors(app) })
		if len(opened) == 0 {
			continue
		}
		c.plan.Warnings = append(c.plan.Warnings, model.Warning{
			Code: model.WarnOverrideOpens,
			Message: fmt.Sprintf("%s is not in git and may be for development; it would open a port or a domain of %s",
				f.Name, strings.Join(opened, ", ")),
			Avoid: "leave it out: name the other files with -f",
		})
	}
}

// warnOfReplacedOverrides names the live override files of another checkout that a change replaces by its own, or drops
// while it changes a port or a host.
func (c originReview) warnOfReplacedOverrides(live *model.Origin) {
	present := indexInputs(c.Origin)
	changesAnyDoor := slices.ContainsFunc(c.Apps, func(m *model.DeployAppInput) bool { return c.changesDoors(m.Name) })
	for _, old := range live.Inputs {
		isOverride := old.Kind == model.InputCompose && old.Checksum != ""
		if !isOverride || old.SetBy == c.Origin.Checkout {
			continue
		}
		now, isPresent := present[keyOfInput(old)]
		var effect string
		switch {
		case now.Checksum != "" && now.Checksum != old.Checksum:
			effect = "this checkout's own file, which may be for development, would replace it"
		case !isPresent && changesAnyDoor:
			effect = "without it, ports or domains would change"
		default:
			continue
		}
		c.plan.Warnings = append(c.plan.Warnings, model.Warning{
			Code:    model.WarnOverrideReplaced,
			Message: "the live version has the " + old.Name + " of another checkout, which is not in git; " + effect,
			Avoid:   "deploy from that checkout, or commit its file under another name and select that with -f",
		})
	}
}

// changesDoors reports whether the plan gives an app other ports or hosts.
func (c originReview) changesDoors(app string) bool {
	isDoor := func(change model.FieldChange) bool {
		return slices.Contains([]string{"publish", "ports", "host"}, change.Field)
	}
	return slices.ContainsFunc(c.plan.Apps, func(a model.PlannedApp) bool {
		if a.Name != app || a.Plan == nil {
			return false
		}
		return a.Plan.Creates || slices.ContainsFunc(a.Plan.Changes, isDoor)
	})
}

// warnOfMounts names the untracked mounts that replace the files of somebody else. A pipeline may replace its last build.
func (c originReview) warnOfMounts(live *model.Origin, own []*model.ProjectVersion) {
	isOwn := func(f model.InputFile) bool {
		return slices.ContainsFunc(own, func(version *model.ProjectVersion) bool {
			deployed, found := indexInputs(version.Origin)[keyOfInput(f)]
			return found && deployed.Checksum == f.Checksum
		})
	}
	former := indexInputs(live)
	var names []string
	for _, f := range c.Origin.Inputs {
		old, isLive := former[keyOfInput(f)]
		isInGit := old.Tracked && f.Tracked
		isEmpty := f.Checksum == "" // an empty directory changes no file
		isUntrackedMount := f.Kind == model.InputMount && !isInGit && !isEmpty
		if isUntrackedMount && isLive && isReplacedFromElsewhere(old, f) && !isOwn(old) {
			names = append(names, f.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	c.plan.Warnings = append(c.plan.Warnings, model.Warning{
		Code: model.WarnMountChanged,
		Message: "mounted files that are not in git differ from those that another checkout has deployed: " +
			base.JoinFirst(names, ", "),
		Avoid: "copy them from that checkout, or commit them",
	})
}

// warnOfOtherInputs warns of a selection of files or profiles that may be meant for another project.
func (c originReview) warnOfOtherInputs(version model.ProjectVersion) {
	live := version.Origin
	var differences []string
	compare := func(what string, former, now []string) {
		differences = append(differences, fmt.Sprintf("the live version has the %s %s, and this update has %s",
			what, joinOrNone(former), joinOrNone(now)))
	}
	former, now := namesOfKind(live, model.InputCompose), namesOfKind(c.Origin, model.InputCompose)
	if !slices.Equal(former, now) && !c.onlyAddsFiles(live) {
		compare("Compose files", former, now)
	}
	if c.selectsOtherEnvFile(version) {
		compare("env files", namesOfKind(live, model.InputVariables), namesOfKind(c.Origin, model.InputVariables))
	}
	// The services of a profile that is left out stay as they are.
	added := slices.DeleteFunc(slices.Clone(c.Origin.Profiles), func(name string) bool {
		return slices.Contains(live.Profiles, name)
	})
	if len(added) > 0 && live.Checkout != c.Origin.Checkout && c.startsNewApp() {
		differences = append(differences, "this update adds profiles that the live version lacks: "+joinOrNone(added))
	}
	if len(differences) == 0 {
		return
	}
	c.plan.Warnings = append(c.plan.Warnings, model.Warning{
		Code:    model.WarnOtherInputs,
		Message: strings.Join(differences, "; "),
		Avoid:   "select the same with -f, --env-file and --profile, or another project with -p",
	})
}

// selectsOtherEnvFile reports whether a change reads an env file that the live version lacks. It leaves two cases to
// compareVariables, which compares the values: a file that is no longer read, and an untracked file of a new checkout,
// because a pipeline may give its file another name in each job.
func (c originReview) selectsOtherEnvFile(live model.ProjectVersion) bool {
	former, now := namesOfKind(live.Origin, model.InputVariables), namesOfKind(c.Origin, model.InputVariables)
	if len(former) == 0 && slices.Equal(now, []string{".env"}) { // nobody has selected it by mistake
		return false
	}
	isSetHere := func(o model.CheckoutVariable) bool { return o.SetBy == c.Origin.Checkout }
	hasDeployed := live.Origin.Checkout == c.Origin.Checkout || slices.ContainsFunc(live.Variables, isSetHere)
	return slices.ContainsFunc(c.Origin.Inputs, func(f model.InputFile) bool {
		isNew := f.Kind == model.InputVariables && !slices.Contains(former, f.Name)
		return isNew && (f.Tracked || hasDeployed)
	})
}

// startsNewApp reports whether the plan creates an app with replicas. The app of a one-off command has none.
func (c originReview) startsNewApp() bool {
	return slices.ContainsFunc(c.Apps, func(app *model.DeployAppInput) bool {
		creates := func(a model.PlannedApp) bool { return a.Name == app.Name && a.Plan != nil && a.Plan.Creates }
		hasReplicas := app.Replicas == nil || *app.Replicas > 0
		return hasReplicas && slices.ContainsFunc(c.plan.Apps, creates)
	})
}

// onlyAddsFiles reports whether the checkout of the live version has named further Compose files. One that changes the
// ports or domains of a live app does not count: it may be meant for another project, such as staging.
func (c originReview) onlyAddsFiles(live *model.Origin) bool {
	former, now := namesOfKind(live, model.InputCompose), namesOfKind(c.Origin, model.InputCompose)
	if live.Checkout != c.Origin.Checkout || len(now) < len(former) || !slices.Equal(former, now[:len(former)]) {
		return false
	}
	isImplied := func(f model.InputFile) bool { return f.Kind == model.InputCompose && f.Checksum != "" }
	movesDoors := func(a model.PlannedApp) bool { return a.Action == model.ActionUpdate && c.changesDoors(a.Name) }
	return !slices.ContainsFunc(c.Origin.Inputs, isImplied) && !slices.ContainsFunc(c.plan.Apps, movesDoors)
}

func namesOfKind(o *model.Origin, kind model.InputKind) (names []string) {
	for _, f := range o.Inputs {
		if f.Kind == kind {
			names = append(names, f.Name)
		}
	}
	return names
}

func joinOrNone(names []string) string { return cmp.Or(base.JoinFirst(names, ", "), "(none)") }

// NextOrigin returns the origin of a new version. It keeps the live mounts that the change does not describe, and a
// restart changes nothing but mounts.
func (in *Request) NextOrigin(live *model.Origin) *model.Origin {
	isEitherUnknown := in.Origin == nil || live == nil
	if in.IsRestart && isEitherUnknown {
		return live
	}
	if in.Origin == nil {
		return nil
	}
	next, others := *in.Origin, base.ValueOrZero(live).Inputs
	if in.IsRestart {
		next = *live
		next.Inputs = base.ReplaceMatching(live.Inputs, in.Origin.Inputs, func(f model.InputFile) string {
			return string(f.Kind) + " " + f.Name
		})
	} else if in.SkipsApps {
		present := indexInputs(in.Origin)
		for _, f := range others {
			if _, isDescribed := present[keyOfInput(f)]; !isDescribed && f.Kind == model.InputMount {
				next.Inputs = append(slices.Clip(next.Inputs), f)
			}
		}
	}
	next.Inputs = base.Edited(next.Inputs, func(f *model.InputFile) { f.Opens = nil })
	return &next
}
