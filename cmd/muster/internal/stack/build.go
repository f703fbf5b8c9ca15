package stack

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/imagebuild"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/protocol/readahead"
	"github.com/muster-cloud/muster/model"
)

// sharedBuild is one run of the builder, for all services whose builds differ only in their tags.
type sharedBuild struct {
	compose.Build
	service *compose.Service // the first
	names   []string         // of the images on the server
}

func (u *up) buildImages(ctx context.Context) error {
	builder := imagebuild.Builder{CLI: u.CLI, API: u.api, Program: u.flags.builder, Dir: u.project.Files.Dir()}
	for _, b := range groupBuilds(u.project) {
		u.Notify("building %s", output.JoinWords(b.names, "and"))
		built, err := builder.BuildService(ctx, b.Build, u.chooseImportNames(b.names))
		if err != nil {
			return b.service.ExplainError("build", err)
		}
		u.built = append(u.built, built...)
	}
	for _, s := range u.project.Services {
		s.ImagePending = false
	}
	return nil
}

// chooseImportNames keeps the builds of a rehearsal apart. Under its usual name, a rejected build would be deployed by
// the next command that builds nothing.
func (u *up) chooseImportNames(usual []string) (names []string) {
	if u.builds == nil {
		return usual
	}
	for _, name := range usual {
		u.builds[name] = rehearsalImageName(name)
		names = append(names, u.builds[name])
	}
	return names
}

func rehearsalImageName(usual string) string {
	project, service, _ := strings.Cut(usual, ".")
	return model.ProjectVolumeName(project, service+".rehearsal")
}

// chooseAcceptedBuild returns the build of the last rehearsal if --accept is set and no newer one has the usual name.
// Otherwise it returns usual, which may be nil.
func (u *up) chooseAcceptedBuild(ctx context.Context, s *compose.Service, usual *client.Image) (*client.Image, error) {
	if u.flags.rehearsal.accept == "" {
		return usual, nil
	}
	rehearsed, err := u.storedImage(ctx, rehearsalImageName(s.Image.Build.Name))
	if rehearsed == nil {
		return usual, err
	}
	if usual != nil && usual.ImportedAt.After(rehearsed.ImportedAt) {
		return usual, nil
	}
	u.builds[s.Image.Build.Name] = rehearsed.Name
	return rehearsed, nil
}

// groupBuilds returns the builds of a project in order. A Dockerfile may begin with the tag of a service on which its
// own depends, so that one shares no build from before the tag.
func groupBuilds(project *compose.Project) (builds []*sharedBuild) {
	earliest := map[*compose.Service]int{} // the index of the last build whose tags a service's dependents may need
	done := map[*compose.Build]bool{nil: true}
	for _, s := range project.InOrder() {
		for _, d := range s.DependsOn {
			earliest[s] = max(earliest[s], earliest[project.Service(d.App)])
		}
		own := s.Image.Build
		if done[own] {
			continue
		}
		done[own] = true
		at := earliest[s]
		for at < len(builds) && !reflect.DeepEqual(withoutNames(builds[at].Build), withoutNames(*own)) {
			at++
		}
		if at == len(builds) {
			builds = append(builds, &sharedBuild{Build: *own, service: s})
		}
		builds[at].addNames(own)
		if slices.ContainsFunc(own.Args, isTag) {
			earliest[s] = at
		}
	}
	return builds
}

func (b *sharedBuild) addNames(of *compose.Build) {
	b.names = append(b.names, of.Name)
	for _, arg := range of.Args {
		if isTag(arg) && !slices.Contains(b.Args, arg) {
			b.Args = append(slices.Clip(b.Args), arg)
		}
	}
}

func withoutNames(b compose.Build) compose.Build {
	b.Name = ""
	b.Args = slices.DeleteFunc(append([]string{}, b.Args...), isTag)
	return b
}

func isTag(arg string) bool { return strings.HasPrefix(arg, "--tag=") }

// checkBuilds refuses to deploy the build of another checkout, which has the same name on the server.
func (u *up) checkBuilds(ctx context.Context) error {
	var reads []readahead.Read
	for _, built := range u.built {
		reads = append(reads, readahead.Call(u.api.Image, built.Name))
	}
	ctx = readahead.Fetch(ctx, reads...)
	for _, built := range u.built {
		stored, err := u.api.Image(ctx, built.Name)
		if err != nil {
			return err
		}
		if stored.Digest != built.Digest {
			return model.Errorf(model.Conflict, "another build, from %s, has replaced the image %s meanwhile, and no "+
				"app has changed: try again when that build has finished", output.OneLine(stored.Source), built.Name)
		}
	}
	return nil
}
