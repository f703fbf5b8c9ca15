package compose

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
)

// Image says how a service gets its image.
type Image struct {
	Reference string // the key image; may be empty with a Build
	// Pull is false if the image must not be pulled. With a Build, it means to try the pull first.
	Pull bool
	// MaxAge, unless nil, is the age above which the server's copy is pulled again.
	MaxAge *time.Duration
	Build  *Build // may be shared by several services
}

// IsDue reports whether the server's copy of an image from a registry is to be pulled again.
func (i Image) IsDue(pulledAt time.Time, always bool) bool {
	return i.Pull && (always || i.MaxAge != nil && max(time.Since(pulledAt), 0) >= *i.MaxAge)
}

// NeverPulled returns the error for a missing image that must not be pulled.
func NeverPulled() error {
	return model.Errorf(model.NotFound, "the cluster lacks this image, and pull_policy is never: "+
		"add it with muster image import or muster image pull")
}

// Build is a call of docker build, podman build or buildah build.
type Build struct {
	Name       string   // of the image on the server
	Context    string   // a directory or a URL
	Dockerfile string   // empty: the builder's default, or Inline
	Inline     string   // the text of the Dockerfile
	Platform   string   // empty: that of the nodes
	Args       []string // further arguments
	Env        []string // further variables, with the values of secrets
}

func (s *Service) translateImage() {
	c := s.spec
	if c.PullPolicy == types.PullPolicyRefresh && c.PullRefreshAfter != "" {
		c.PullPolicy = "every_" + c.PullRefreshAfter
	} else if c.PullRefreshAfter != "" {
		s.note(s.key("pull_refresh_after"), "it applies only with pull_policy: refresh")
	}
	policy, age, err := c.GetPullPolicy()
	if err != nil {
		s.refuse(s.key("pull_policy"), "its interval is not valid; write it as in every_12h")
	}
	s.App.Image = unlessZero(c.Image)
	s.Image = Image{Reference: c.Image, Pull: policy != types.PullPolicyNever}
	if policy == types.PullPolicyAlways || policy == types.PullPolicyRefresh {
		s.Image.MaxAge = &age
	}
	if c.Build != nil {
		s.translateBuild()
	}
	if system, _, both := strings.Cut(c.Platform, "/"); both && system != "linux" || system == "windows" {
		s.refuse(s.key("platform"), "only Linux containers run, without Docker's runtimes; use an image for Linux")
	} else if c.Platform != "" && s.Image.Build == nil {
		s.note(s.key("platform"), "each node runs its own architecture; choose a node with x-muster.node")
	}
}

func (s *Service) translateBuild() {
	p, c := s.project, s.spec.Build
	b := &Build{
		Name:     model.ProjectVolumeName(p.spec.Name, s.App.Name),
		Context:  c.Context,
		Inline:   c.DockerfileInline,
		Platform: s.spec.Platform,
	}
	if c.Dockerfile != "Dockerfile" { // the default of podman and buildah includes Containerfile
		b.Dockerfile = c.Dockerfile
	}
	switch hasFile, err := p.resolveContext(b); {
	case p.options.NoBuild || hasFile:
	case s.spec.Image != "" && s.spec.PullPolicy != types.PullPolicyBuild:
		s.note(s.key("build"), "its Dockerfile is not here, so the service uses its image")
		return
	case err != nil:
		s.refuse(s.key("build", "context"), "cannot read %s: %v", c.Context, composefile.WithoutPath(err))
	default:
		s.note(s.key("build"), "its Dockerfile is missing, so the build will fail; add it, or use --no-build")
	}
	b.Args = buildArguments(c, s.spec.Image)
	if !p.options.NoBuild {
		s.addBuildInputs(b)
	}
	s.useBuild(b)
}

func (s *Service) useBuild(b *Build) {
	s.Image.Build = b
	s.Image.Pull = s.Image.Pull && s.spec.Image != "" && s.spec.PullPolicy != "" &&
		s.spec.PullPolicy != types.PullPolicyBuild
	s.App.Image = &b.Name
}

// resolveContext makes the paths of a build absolute, and reports whether it has a Dockerfile.
func (p *Project) resolveContext(b *Build) (hasFile bool, err error) {
	if composefile.IsRemote(b.Context) && p.Files.Dir() != "" {
		return true, nil
	}
	if b.Context, err = p.Files.LocalPath(b.Context); err != nil {
		return false, err
	}
	if _, err := os.Stat(b.Context + "/."); err != nil {
		return false, err
	}
	if b.Dockerfile != "" && !filepath.IsAbs(b.Dockerfile) {
		b.Dockerfile = filepath.Join(b.Context, b.Dockerfile)
	}
	return b.Inline != "" || slices.ContainsFunc([]string{"Dockerfile", "Containerfile"}, func(name string) bool {
		_, err := os.Stat(cmp.Or(b.Dockerfile, filepath.Join(b.Context, name)))
		return err == nil
	}), nil
}

func buildArguments(c *types.BuildConfig, image string) (args []string) {
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				args = append(args, "--"+flag+"="+value)
			}
		}
	}
	add("build-arg", formatPairs(c.Args.ToMapping())...)
	add("target", c.Target)
	add("label", formatPairs(c.Labels)...)
	if !strings.Contains(image, "@") {
		add("tag", image) // the Dockerfile of another service may begin with it
	}
	add("tag", c.Tags...)
	add("network", c.Network)
	add("cache-from", c.CacheFrom...)
	add("cache-to", c.CacheTo...)
	add("no-cache-filter", c.NoCacheFilter...)
	add("add-host", slices.Sorted(slices.Values(c.ExtraHosts.AsList(":")))...)
	add("ulimit", formatUlimits(c.Ulimits)...)
	if c.ShmSize > 0 {
		add("shm-size", fmt.Sprintf("%d", c.ShmSize))
	}
	if c.NoCache {
		args = append(args, "--no-cache")
	}
	if c.Pull {
		args = append(args, "--pull")
	}
	return args
}

// addBuildInputs adds secrets, SSH keys and further contexts. The builder runs in the directory of the project.
func (s *Service) addBuildInputs(b *Build) {
	p, c := s.project, s.spec.Build
	for i, ref := range c.Secrets {
		secret := p.spec.Secrets[ref.Source]
		if secret.External {
			s.refuse(s.key("build", "secrets", ref.Source),
				"the value of an external secret never leaves the cluster; use file or environment for a build")
			continue
		}
		value := p.readSecret(keyPath{"secrets", ref.Source}, types.FileObjectConfig(secret))
		local, _ := p.Files.LocalPath(secret.File) // readSecret has reported the error
		from := "src=" + local
		if secret.File == "" {
			from = fmt.Sprintf("env=BUILD_SECRET_%d", i)
			b.Env = append(b.Env, fmt.Sprintf("BUILD_SECRET_%d=%s", i, value))
		}
		b.Args = append(b.Args, "--secret=id="+cmp.Or(ref.Target, ref.Source)+","+from)
	}
	for _, key := range c.SSH {
		if local, err := p.Files.LocalPath(key.Path); err == nil && key.Path != "" {
			key.ID += "=" + local
		}
		b.Args = append(b.Args, "--ssh="+key.ID)
	}
	for _, name := range sortedKeys(c.AdditionalContexts) {
		if strings.HasPrefix(c.AdditionalContexts[name], types.ServicePrefix) {
			s.refuse(s.key("build", "additional_contexts", name), "a service cannot be a context; give it an image, "+
				"name that in the Dockerfile, and add the service to depends_on")
		}
		b.Args = append(b.Args, "--build-context="+name+"="+c.AdditionalContexts[name])
	}
}

// shareBuilds gives the result of a build to the services that only name its image.
func (p *Project) shareBuilds() {
	builders := map[string]*Service{}
	for _, s := range p.Services {
		if s.Image.Build != nil {
			builders[strings.TrimSuffix(cmp.Or(s.spec.Image, p.spec.Name+"-"+s.Name), ":latest")] = s
		}
	}
	for _, s := range p.Services {
		if from := builders[strings.TrimSuffix(s.spec.Image, ":latest")]; from != nil && s.Image.Build == nil {
			s.Image = from.Image
			s.App.Image = from.App.Image
		}
	}
}

// InOrder returns the services, each after those on which it depends.
func (p *Project) InOrder() (ordered []*Service) {
	seen := map[*Service]bool{nil: true}
	var visit func(*Service)
	visit = func(s *Service) {
		if seen[s] {
			return
		}
		seen[s] = true
		for _, d := range s.DependsOn {
			visit(p.Service(d.App))
		}
		ordered = append(ordered, s)
	}
	for _, s := range p.Services {
		visit(s)
	}
	return ordered
}
