package composefile

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// ConfigOptions are the options of docker compose config.
type ConfigOptions struct {
	Services       []string // with their dependencies; default all of the active profiles
	NoInterpolate  bool     // variables stay as they are written, and all services are included
	NoNormalize    bool     // defaults are not added
	NoResolvePaths bool     // paths stay relative
	NoResolveEnv   bool     // env_file is not read
	NoConsistency  bool     // references are not checked
}

// Model is the result of Config.
type Model struct {
	// Project is nil with NoInterpolate, because values need not have their types then.
	Project *types.Project

	written map[string]any
}

// Config merges the files as Docker Compose does, whether muster can run them or not. The model is nil if a finding
// is a refusal.
func Config(ctx context.Context, source Source, o ConfigOptions) (*Model, []Finding) {
	f := newFiles(source)
	details := f.readSource()
	if !o.NoInterpolate {
		for _, d := range f.documents {
			f.checkVariables(d)
		}
	}
	if f.Refusals() > 0 {
		return nil, f.Findings()
	}
	m, err := f.mergeModel(ctx, details, o)
	if err != nil {
		f.explainFailure(ctx, err)
	}
	if f.Refusals() > 0 {
		return nil, f.Findings()
	}
	return m, f.Findings()
}

func (f *Files) mergeModel(ctx context.Context, details types.ConfigDetails, o ConfigOptions) (_ *Model, err error) {
	defer recoverAs(&err)
	options := []func(*loader.Options){f.configure, func(to *loader.Options) {
		to.ResolvePaths = !o.NoResolvePaths
		to.SkipInterpolation = o.NoInterpolate
		to.SkipNormalization = o.NoNormalize
		to.SkipConsistencyCheck = o.NoConsistency
	}}
	merged, err := loader.LoadModelWithContext(ctx, details, options...)
	if err != nil || o.NoInterpolate {
		return &Model{written: merged}, err
	}
	project, err := toProject(merged, loader.ToOptions(&details, options), details)
	if err != nil {
		return nil, err
	}
	if project, err = selectServices(project, o.Services); err != nil {
		return nil, err
	}
	for name, s := range project.Services {
		var unread []types.EnvFile
		if o.NoResolveEnv {
			unread, s.EnvFiles = s.EnvFiles, nil
		}
		f.readServiceFiles(&s)
		s.EnvFiles = unread
		project.Services[name] = s
	}
	if !o.NoConsistency {
		err = project.CheckContainerNameUnicity()
	}
	return &Model{Project: project.WithoutUnnecessaryResources()}, err
}

// selectServices also activates the profiles of the services.
func selectServices(p *types.Project, names []string) (*types.Project, error) {
	profiles := slices.Clone(p.Profiles)
	for _, name := range names {
		profiles = append(profiles, p.DisabledServices[name].Profiles...)
	}
	p, err := p.WithProfiles(profiles)
	if err != nil {
		return nil, err
	}
	return p.WithSelectedServices(names)
}

// Marshal returns the model as a Compose file in the format yaml or json.
func (m *Model) Marshal(format string) (text []byte, err error) {
	switch {
	case format != "yaml" && format != "json":
		return nil, fmt.Errorf("the format %.80q is unknown; use yaml or json", format)
	case m.Project == nil:
		return m.marshalWritten(format)
	case format == "yaml":
		text, err = marshalSorted(m.Project)
	default:
		text, err = m.Project.MarshalJSON()
		text = append(text, '\n')
	}
	return bytes.ReplaceAll(text, []byte("$"), []byte("$$")), err // so that it can be loaded again
}

func (m *Model) marshalWritten(format string) ([]byte, error) {
	if format == "json" {
		text, err := json.MarshalIndent(m.written, "", "  ")
		return append(text, '\n'), err
	}
	return encodeYAML(m.written)
}

// marshalSorted sorts the keys of services, which compose-go writes in the order of its structs.
func marshalSorted(p *types.Project) ([]byte, error) {
	var root yaml.Node
	text, err := p.MarshalYAML()
	if err := errors.Join(err, yaml.Unmarshal(text, &root)); err != nil {
		return nil, err
	}
	services, _ := (&document{root: root.Content[0]}).top().child("services")
	for _, s := range services.entries() {
		pairs := slices.SortedFunc(slices.Chunk(s.node.Content, 2),
			func(a, b []*yaml.Node) int { return strings.Compare(a[0].Value, b[0].Value) })
		s.node.Content = slices.Concat(pairs...)
	}
	return encodeYAML(&root)
}

// encodeYAML folds no long values, so that a search finds each value on the line of its key.
func encodeYAML(value any) ([]byte, error) {
	return yaml.Dump(value, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithLineWidth(-1))
}
