package stack

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/imagepull"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/model"
)

// prepareImages applies pull_policy, and builds.
func (u *up) prepareImages(ctx context.Context) error {
	nodes, err := kit.Collect(u.api.AllNodes(ctx, nil))
	if err != nil {
		return err
	}
	pulled := map[string]bool{}
	rehearses := u.flags.rehearsal.wanted || u.flags.rehearsal.only
	if rehearses && slices.ContainsFunc(u.project.Services, isBuilt) {
		u.builds = model.Map{} // the plan before the build shows whether the server knows them
	}
	for _, s := range u.project.Services {
		if s.Image.Build != nil {
			err = u.chooseBuildOrPull(ctx, s, pulled)
		} else if !isOnNode(nodes, s.Image.Reference) {
			err = u.applyPullPolicy(ctx, s, pulled)
		}
		if err != nil {
			return s.ExplainError("image", err)
		}
	}
	if u.flags.plan || !slices.ContainsFunc(u.project.Services, isBuilt) {
		return nil
	}
	// Neither a port in use nor a "no" should cost a build. INVALID may be due to the images of the last build.
	plan, err := u.planProject(ctx)
	if err == nil {
		err = u.askBeforeBuild(ctx, plan)
	}
	if err != nil && model.CodeOf(err) != model.Invalid {
		return err
	}
	return u.buildImages(ctx)
}

func isBuilt(s *compose.Service) bool { return s.Image.Build != nil }

func isOnNode(nodes []*client.Node, name string) bool {
	hasImage := func(n *client.Node) bool { return n.Status != model.Pruned && slices.Contains(n.Images, name) }
	return name == model.DefaultImage || slices.ContainsFunc(nodes, hasImage)
}

// storedImage returns an image of the server, or nil.
func (u *up) storedImage(ctx context.Context, name string) (*client.Image, error) {
	stored, err := u.api.Image(ctx, name)
	if model.CodeOf(err) == model.NotFound {
		return nil, nil
	}
	return stored, err
}

func (u *up) applyPullPolicy(ctx context.Context, s *compose.Service, pulled map[string]bool) error {
	name := s.Image.Reference
	stored, err := u.storedImage(ctx, name)
	switch {
	case err != nil:
		return err
	case stored == nil && !s.Image.Pull:
		return compose.NeverPulled()
	case stored != nil && !u.isDue(s.Image, stored), pulled[name]:
		return nil
	case u.flags.plan:
		if stored != nil {
			u.Notify("the image of %s would be pulled again; the plan has the server's copy", s.Name)
		}
		return nil
	}
	cli := *u.CLI
	if shown := s.Hide("image", name); shown != name {
		cli.Std.Err = replacingWriter{strings.NewReplacer(name, shown), u.Std.Err}
	}
	err = imagepull.Again(ctx, &cli, u.api, name)
	pulled[name] = err == nil
	return err
}

// replacingWriter replaces text within each write.
type replacingWriter struct {
	replacer *strings.Replacer
	to       io.Writer
}

func (w replacingWriter) Write(p []byte) (int, error) {
	_, err := w.replacer.WriteString(w.to, string(p))
	return len(p), err
}

// isDue reports whether the server's copy of an image is to be pulled again. An imported one never is.
func (u *up) isDue(wanted compose.Image, stored *client.Image) bool {
	return stored.OCI != nil && stored.OCI.Reference != "" && wanted.IsDue(stored.ImportedAt, u.flags.pull)
}

// chooseBuildOrPull removes the build from a service that gets its image in another way.
func (u *up) chooseBuildOrPull(ctx context.Context, s *compose.Service, pulled map[string]bool) error {
	built, err := u.storedImage(ctx, s.Image.Build.Name)
	if err != nil {
		return err
	}
	reuses := u.style.buildsOnlyMissing && !u.flags.build && u.project.Files.Project.Services[s.Name].PullPolicy != "build"
	if reuses && s.Image.Reference != "" { // in Docker, a pull and a build replace each other's result
		stored, err := u.storedImage(ctx, s.Image.Reference)
		if err != nil {
			return err
		}
		isPullNewer := stored != nil && (built == nil || stored.ImportedAt.After(built.ImportedAt))
		if isPullNewer {
			s.Image.Pull = true
		}
	}
	canOnlyPull := u.flags.noBuild && built == nil && s.Image.Reference != ""
	if s.Image.Pull || canOnlyPull {
		s.Image.Pull = true
		if err = u.applyPullPolicy(ctx, s, pulled); err == nil {
			s.App.Image = &s.Image.Reference
			s.Image.Build = nil
			return nil
		}
		if ctx.Err() != nil {
			return err
		}
		u.Notify("the image of %s cannot be pulled: %s", s.Name, output.OneLine(s.Hide("image", err.Error())))
	}
	if reuses || u.flags.noBuild {
		if built, err = u.chooseAcceptedBuild(ctx, s, built); err != nil {
			return err
		}
	}
	s.ImagePending = built == nil
	needsBuild := !reuses || built == nil
	if needsBuild && !u.flags.noBuild {
		return nil
	}
	s.Image.Build = nil
	if built == nil {
		return model.Errorf(model.NotFound, "its image %s was never built: omit --no-build", *s.App.Image)
	}
	return nil
}

func (u *up) planProject(ctx context.Context) (*model.ProjectPlan, error) {
	plan, err := u.api.PlanProject(ctx, u.input(), model.InspectMissing)
	if err != nil {
		return nil, u.project.ExplainError(err)
	}
	u.warnOfUnsetVariables(plan)
	u.warnOfReplacedPaths(plan)
	u.warnOfMissingCommit(ctx, plan)
	u.omitOriginWarnings(plan)
	return plan, nil
}
