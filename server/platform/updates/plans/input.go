package plans

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/updates/checkouts"
	"github.com/muster-cloud/muster/server/platform/updates/history"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// PlanInput returns the plan of an input, which needs no consent. file may be nil.
func (r *Area) PlanInput(
	ctx context.Context, in model.ApplyProjectInput, file *File, source model.PlanImage,
) (*model.ProjectPlan, error) {
	t, err := r.prepareTarget(ctx, in, file)
	if err != nil {
		return nil, err
	}
	if err := r.assumeImages(ctx, t, source); err != nil {
		return nil, err
	}
	return r.Try(ctx, t)
}

// InputTarget returns the target that applies an input, and pulls its missing images. file may be nil.
func (r *Area) InputTarget(ctx context.Context, in model.ApplyProjectInput, file *File) (*Target, error) {
	t, err := r.prepareTarget(ctx, in, file)
	if err != nil {
		return nil, err
	}
	t.needsConsent = true
	return t, r.provideMembers(ctx, t)
}

func (r *Area) prepareTarget(ctx context.Context, in model.ApplyProjectInput, file *File) (*Target, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return nil, err
	}
	if err := claims.Check(r.core.View(), claims.Plan, claims.Cluster()); err != nil {
		return nil, err
	}
	if err := model.CheckAcknowledge(in.Acknowledge); err != nil {
		return nil, err
	}
	t, err := newTarget(in)
	if err != nil {
		return nil, err
	}
	if err := t.takeCommit(); err != nil {
		return nil, err
	}
	if err := r.takeFile(t, file); err != nil {
		return nil, err
	}
	t.actor = model.PrincipalOf(ctx).Actor().Name
	for _, m := range t.members {
		if err := r.uses.Apps.PrepareMember(ctx, &m.App); err != nil {
			return nil, m.qualify(err)
		}
	}
	if err := r.resolveBuilds(r.core.View(), t); err != nil {
		return nil, err
	}
	if t.AvoidRejectedImages {
		if err := r.avoidRejectedImages(r.core.View(), t); err != nil {
			return nil, err
		}
	}
	if err := r.compareCheckout(ctx, t); err != nil {
		return nil, err
	}
	r.noteLeftovers(ctx, t)
	t.warnOfEndedCopy(ctx, r.core.View())
	if t.Restart != nil {
		return t, t.narrowToRestart(r.core.View())
	}
	if err := t.replaceFileHosts(r.core.View()); err != nil {
		return nil, err
	}
	return t, t.prepareHosts(r.core.View())
}

// parallelImages is the number of images that a plan looks up at a time.
const parallelImages = 8

// assumeImages collects the images that a plan needs and the cluster lacks.
func (r *Area) assumeImages(ctx context.Context, t *Target, source model.PlanImage) error {
	v, known := r.core.View(), map[string]bool{}
	for _, m := range t.members {
		if name := m.App.Image; name != nil && m.ImagePending {
			known[*name] = true
			if r.uses.Catalog.FindImage(v, *name) == nil && !state.IsLocalImage(v, *name) {
				t.assumedImages = append(t.assumedImages, r.pendingImage(*name))
			}
		}
	}
	images, errs := make([]*model.Image, len(t.members)), make([]error, len(t.members))
	slots := make(chan struct{}, parallelImages)
	var lookups sync.WaitGroup
	for k, m := range t.members {
		if name := m.App.Image; name != nil && !known[*name] && m.image == nil {
			known[*name] = true
			slots <- struct{}{}
			lookups.Go(func() {
				images[k], errs[k] = r.uses.Apps.ProvidePlanImage(ctx, name, source)
				<-slots
			})
		}
	}
	lookups.Wait()
	for k, m := range t.members {
		if errs[k] != nil {
			return m.qualify(errs[k])
		}
		if images[k] != nil {
			t.assumedImages = append(t.assumedImages, images[k])
		}
	}
	return nil
}

// pendingImage stands for an image that is still to be built.
func (r *Area) pendingImage(name string) *model.Image {
	return &model.Image{
		Name:   name,
		Digest: "sha256:" + strings.Repeat("0", 64),
		OCI: &model.OCIImage{
			Architectures: r.uses.Catalog.Architectures(),
			Config:        model.ImageConfig{Command: []string{"(the command of the image)"}},
		},
	}
}

// newTarget checks all of an input but the settings of its apps.
func newTarget(in model.ApplyProjectInput) (*Target, error) {
	if err := checkInput(&in); err != nil {
		return nil, err
	}
	t := &Target{ApplyProjectInput: in, runsOneShots: true}
	for k, app := range in.Apps {
		m := &member{ProjectAppInput: app, field: fmt.Sprintf("apps[%d]", k)}
		if t.member(app.App.Name) != nil {
			return nil, m.qualify(model.InvalidField("name", "two apps have this name; rename one"))
		}
		if cmp.Or(app.App.Project, in.Name) != in.Name {
			return nil, m.qualify(model.InvalidField("project", "it differs from %s; omit it", in.Name))
		}
		if err := checkMigrationMode(app.Migrations); err != nil {
			return nil, m.qualify(err)
		}
		if err := checkVariableUses(app.VariableUses); err != nil {
			return nil, m.qualify(err)
		}
		if app.WebPort < 0 || app.WebPort > math.MaxUint16 {
			return nil, model.InvalidField(m.field+".webPort", "%d is not between 0 and 65535", app.WebPort)
		}
		m.App.Project = in.Name
		m.App.Replace = true
		t.members = append(t.members, m)
	}
	for _, m := range t.members {
		if err := t.resolveDependencies(m); err != nil {
			return nil, m.qualify(err)
		}
	}
	if cycle := t.sortMembers(); cycle != nil {
		return nil, t.member(cycle[0]).qualify(model.InvalidField("dependsOn",
			"the apps wait for each other (%.600s); remove one of these dependencies", strings.Join(cycle, " -> ")))
	}
	t.separateSkipped()
	return t, nil
}

// resolveDependencies sorts the dependencies of a member, and drops the optional ones that the target lacks.
func (t *Target) resolveDependencies(m *member) error {
	var present []model.Dependency
	conditions := []model.DependencyCondition{
		model.DependencyStarted, model.DependencyHealthy, model.DependencyCompleted,
	}
	for _, d := range m.DependsOn {
		switch {
		case !slices.Contains(conditions, d.Condition):
			return model.InvalidField("dependsOn", "%.80q is not STARTED, HEALTHY or COMPLETED", d.Condition)
		case slices.ContainsFunc(present, func(other model.Dependency) bool { return other.App == d.App }):
			return model.InvalidField("dependsOn", "it names %.80q twice; keep one", d.App)
		case t.member(d.App) != nil:
			present = append(present, d)
		case !d.Optional:
			return model.InvalidField("dependsOn",
				"the project has no app %.80q; add it, or make the dependency optional", d.App)
		}
	}
	slices.SortFunc(present, func(a, b model.Dependency) int { return strings.Compare(a.App, b.App) })
	m.DependsOn = present
	return nil
}

func checkInput(in *model.ApplyProjectInput) error {
	if len(in.Apps) == 0 {
		return model.InvalidField("apps", "there are none; to remove all apps, run muster down")
	}
	err := cmp.Or(
		projects.CheckRequest(in.Name, in.RequestID),
		model.CheckText("source", in.Source, model.MaxMapValueBytes),
		model.CheckMap("notes", in.Notes),
		checkouts.Check(in.Checkout),
		checkMigrationMode(in.Migrations),
		base.CheckCount("apps", len(in.Apps), model.MaxProjectApps),
		base.CheckCount("keep", len(in.Keep), model.MaxProjectApps),
		base.CheckCount("binds", len(in.Binds), model.MaxProjectBinds),
		base.CheckCount("externalVolumes", len(in.ExternalVolumes), model.MaxVolumes),
	)
	for _, name := range in.ExternalVolumes {
		err = cmp.Or(err, model.CheckName("externalVolumes", name))
	}
	for _, b := range in.Binds {
		err = cmp.Or(err, model.CheckText("binds.source", b.Source, model.MaxPathBytes))
		if b.Volume != "" || b.Kind == model.BindVolume {
			err = cmp.Or(err, model.CheckName("binds.volume", b.Volume))
		}
	}
	return err
}

// File is what a request adds to its input if the server has translated that from a Compose file.
type File struct {
	// Text and Variables are stored with the version.
	Text      string            `json:"text"`
	Variables map[string]string `json:"variables,omitempty"`
	// Encrypted is stored in the commit of the version, so a request that is refused, repeated or only rehearsed leaves
	// the variables of the project as they are. It may be nil.
	Encrypted *catalog.VariableChange `json:"encrypted,omitempty"`
	// Warnings are those that only the translation can find.
	Warnings []model.Warning `json:"warnings,omitempty"`
}

// takeFile gives a target its file, which may be nil, and the values that its variables will have.
func (r *Area) takeFile(t *Target, file *File) error {
	if file != nil {
		t.file = &history.File{Text: file.Text, Variables: file.Variables}
		t.encrypted = file.Encrypted
		t.warnings = append(t.warnings, file.Warnings...)
	}
	if t.encrypted == nil {
		return t.pinVariables(r.core.View())
	}
	return r.core.Commits.TryRequired(func(v View, w *Writes) error {
		if err := t.encrypted.CheckCurrent(v, t.Name); err != nil {
			return err
		}
		if err := t.encrypted.Write(v, w, t.Name); err != nil {
			return err
		}
		w.Require(func(v View, _ *Writes) error { return t.pinVariables(v) })
		return nil
	})
}
