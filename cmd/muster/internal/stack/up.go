package stack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
)

// up is one run of `muster up`.
type up struct {
	*kit.CLI
	flags upFlags
	// amend, unless nil, changes each input before it is sent.
	amend func(*model.ApplyProjectInput)
	// restarts says that the services only read their files again, for muster compose restart.
	restarts bool
	// onlyChanges neither shows nor applies a plan without changes, so that the server does not record its variables.
	onlyChanges bool
	// avoidsRejected keeps the present image of a service whose own has failed or was rolled back.
	avoidsRejected bool
	style          upStyle

	api       *client.Client
	source    composefile.Source
	project   *compose.Project
	selection *compose.Selection
	base      model.AppliedProject // before this run
	checkout  *model.Checkout
	isCopy    bool
	built     []*client.Image       // in this run
	builds    model.Map             // the names of a rehearsal's builds, by their usual names; nil: builds get the usual ones
	state     *model.AppliedProject // after the rollout
	asked     []model.Warning
	fills     map[*compose.Bind]*volumefill.Plan
	paths     pathState
	result    Result

	otherProfiles []model.ProjectAppInput

	liveVersion      model.ProjectVersion // the zero value for none
	commit           *model.GitCommit     // may be nil
	inputs           []model.InputFile
	hasPrintedOrigin bool
	warned           []model.Warning
	gitFailure       error // nil if git can read the checkout, or if that has no repository
	cloneWarnings    []model.Warning

	downURLs  []string            // see awaitHosts
	pageNotes []string            // that were printed
	addresses map[string][]string // those of the result, with who reaches each port
}

// Result is the output of up and down.
type Result struct {
	Project   string                `json:"project"`
	Findings  []composefile.Finding `json:"findings,omitzero"`
	Binds     []model.Bind          `json:"binds,omitzero"`
	Plan      *model.ProjectPlan    `json:"plan,omitzero"`
	Paths     []LocalPath           `json:"paths,omitzero"`
	Questions []Question            `json:"questions,omitzero"`
	// Variables is empty unless the project has some on the server.
	Variables []composefile.VariableSource `json:"variables,omitzero"`
	Rehearsal *model.Rehearsal             `json:"rehearsal,omitzero"`
	// The other fields need --wait.
	Status    model.ProjectStatus `json:"status,omitzero"`
	Apps      []*client.App       `json:"apps,omitzero"`
	Addresses map[string][]string `json:"addresses,omitzero"` // by app
}

// Deploy is `muster up -f FILE --wait` on a given server, without output and questions. Of std, it uses the variables.
func Deploy(ctx context.Context, std kit.Std, server *kit.Endpoint, file string) (Result, error) {
	const timeout = 2 * time.Minute
	u := &up{CLI: kit.New(kit.Std{Out: io.Discard, Err: io.Discard, LookupEnv: std.LookupEnv})}
	u.Endpoint = server
	u.Timeout = timeout
	u.flags.Files = []string{file}
	u.flags.verbose = true // so that its error has the cause
	u.Consent.Accept(model.WarnVariableUnset)
	u.flags.wait = kit.WaitFlags{Wanted: true, Timeout: timeout}
	err := u.run(ctx)
	return u.result, err
}

func (u *up) run(ctx context.Context) error {
	if err := u.readProject(ctx); err != nil {
		return err
	}
	if u.flags.check || u.project.Files.Refusals() > 0 {
		return u.reportCheck()
	}
	return u.runSteps(ctx, &timelineView{up: u})
}

// deploy shows the plan of a project without refusals, and applies it unless --plan is set.
func (u *up) deploy(ctx context.Context, prepareImages func(context.Context) error) error {
	return u.keepWritersStopped(ctx, func() error { return u.planAndApply(ctx, prepareImages) })
}

func (u *up) planAndApply(ctx context.Context, prepareImages func(context.Context) error) error {
	u.printFindings(u.Std.Err)
	u.checkout = u.describeCheckout(ctx)
	u.commit, u.inputs = u.checkout.Commit, u.checkout.Inputs
	u.printWarnings(&model.ProjectPlan{Warnings: u.cloneWarnings}) // they may explain why a build fails
	ctx = u.readAheadOfPlan(ctx)
	if err := u.readLiveVersion(ctx); err != nil {
		return err
	}
	if err := u.readOtherProfiles(ctx); err != nil {
		return err
	}
	if err := u.prepareFills(ctx); err != nil {
		return err
	}
	if err := u.checkSharedPaths(ctx); err != nil {
		return err
	}
	if err := prepareImages(ctx); err != nil {
		return err
	}
	plan, err := u.planProject(ctx)
	if err != nil {
		return err
	}
	if err := u.warnOfIgnoredValues(ctx, plan); err != nil {
		return err
	}
	plan.Warnings = append(plan.Warnings, u.cloneWarnings...)
	u.project.WarnOfProxy(plan)
	u.project.HideChanges(plan)
	u.result.Plan = plan
	u.result.Questions = u.listQuestions(plan)
	if u.flags.plan {
		defer u.printWarnings(plan)
		return u.PrintResult(u.result, func(w io.Writer) { u.printPlan(w, plan) })
	}
	isOfInterest := plan.Changed || !u.onlyChanges
	if u.Format == output.AsTable && isOfInterest {
		u.printPlan(u.Std.Err, plan)
	}
	u.printWarnings(plan)
	return u.applyPlan(ctx, plan)
}

// readProject translates the files, with the decisions that the server remembers.
func (u *up) readProject(ctx context.Context) error {
	if err := u.flags.rehearsal.validate(); err != nil {
		return err
	}
	u.flags.AsCompose = u.style.readsAsCompose
	source, err := u.flags.Source(u.CLI)
	if err != nil {
		return err
	}
	source.Profiles = u.flags.profiles
	var unreachable error
	if !u.flags.check {
		source, unreachable = withServerVariables(ctx, u.CLI, source)
	}
	u.source = source
	files := composefile.LoadFor(ctx, source, u.flags.services)
	u.noteDifferences(files)
	options := compose.Options{NoBuild: u.flags.noBuild, Preview: u.flags.check || u.flags.plan}
	options.InPlace = u.flags.inPlace.value
	if unreachable != nil && files.Refusals() > 0 && u.Format == output.AsTable {
		u.Notify("the variables on the server could not be read: %v", unreachable)
	}
	mayAvoidRefusals := files.Project != nil && len(u.flags.services) > 0
	mayPass := files.Refusals() == 0 || mayAvoidRefusals
	if !u.flags.check && mayPass && unreachable == nil {
		options.Binds, unreachable = u.readBinds(ctx, files.Name)
	}
	u.project = compose.Translate(files, options)
	if u.selection, err = u.project.Select(u.flags.services, !u.flags.noDeps); err != nil {
		return exit.UsageError("%w", err)
	}
	u.noteImageVolumes(ctx)
	u.result = Result{Project: files.Name, Findings: u.project.Files.Findings()}
	if u.project.Files.Refusals() > 0 {
		return nil
	}
	u.result.Binds = u.project.Input().Binds
	u.result.Variables = files.VariableSources()
	if err := u.addHosts(); err != nil {
		return err
	}
	return unreachable
}

// noteDifferences names the setting of Docker Compose that only muster compose follows.
func (u *up) noteDifferences(files *composefile.Files) {
	if !u.flags.AsCompose && !u.flags.prune && isOn(files.Variable("COMPOSE_REMOVE_ORPHANS")) {
		u.Notify("note: only muster compose follows COMPOSE_REMOVE_ORPHANS; here, use --prune")
	}
}

func (u *up) readBinds(ctx context.Context, project string) (_ []model.Bind, err error) {
	if u.api, err = u.Connect(); err != nil {
		return nil, err
	}
	p, err := u.api.Project(ctx, project)
	if model.CodeOf(err) == model.NotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	u.base = *cmp.Or(p.Applied, &u.base)
	u.isCopy = p.Copy != nil
	return u.base.Binds, checkCopyNamed(u.CLI, u.flags.Name, p.Copy)
}

// reportCheck prints the findings, and fails if one is a refusal.
func (u *up) reportCheck() error {
	refusals := u.project.Files.Refusals()
	err := u.PrintResult(u.result, func(w io.Writer) {
		if !u.flags.check {
			w = u.Std.Err
		}
		if u.printFindings(w); refusals == 0 {
			_, _ = fmt.Fprintf(w, "%s: %s, %s, nothing refused\n", u.result.Project,
				output.FormatCount(len(u.project.Services), "service"),
				output.FormatCount(len(u.result.Findings), "note"))
		}
	})
	if err != nil || refusals == 0 {
		return err
	}
	isRefusal := func(f composefile.Finding) bool { return f.Verdict == composefile.Refused }
	first := u.result.Findings[slices.IndexFunc(u.result.Findings, isRefusal)]
	return exit.UsageError("%s, beginning at %s; nothing has changed", output.FormatCount(refusals, "refusal"),
		first.Place())
}

func (u *up) input() model.ApplyProjectInput {
	in := u.selection.Input()
	in.Apps = append(in.Apps, u.otherProfiles...)
	in.Source = projectdir.Canonical(in.Source)
	in.Checkout = u.checkout
	in.Notes = u.noteContainerNames()
	in.Prune = u.flags.prune
	in.Backup = u.flags.backup.value
	in.Migrations = u.style.migrations
	in.Builds = u.builds
	in.AvoidRejectedImages = u.avoidsRejected
	in.BaseVersion = &u.base.Version
	if u.flags.open {
		in.Close = new(false)
	}
	if u.amend != nil {
		u.amend(&in)
	}
	return in
}

// applyPlan also applies a plan without changes, whose uploads replace copies that the server has lost.
func (u *up) applyPlan(ctx context.Context, plan *model.ProjectPlan) error {
	if err := u.askConsent(ctx, plan); err != nil {
		return err
	}
	if err := u.sendFiles(ctx); err != nil {
		return err
	}
	if u.onlyChanges && !plan.Changed {
		return nil
	}
	if err := u.checkBuilds(ctx); err != nil {
		return err
	}
	in := u.input()
	u.recordShownNotes(&in)
	in.TakeOver = plan.TakesOver != ""
	if plan.Closes != "" {
		in.Close = new(!u.flags.open)
	}
	rehearsesFirst := u.flags.rehearsal.wanted && plan.Changed
	if rehearsesFirst || u.flags.rehearsal.only {
		return u.rehearse(ctx, in)
	}
	applied, err := u.api.ApplyProject(ctx, in)
	if err != nil {
		return u.project.ExplainError(err)
	}
	plan.Version = applied.Version
	return nil
}
