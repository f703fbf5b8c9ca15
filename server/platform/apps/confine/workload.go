package confine

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/protocol/grant"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// workload is the resolved form of what runs: a release, a job, or a service with its instance.
type workload struct {
	name  string
	spec  model.DeployServiceInput
	image *model.Image // nil: one of a node, or none if spec has none
	// namedImage replaces image in the question whether the key may use it. The name of a pinned image can have moved on.
	namedImage *model.Image
	// isConfined reports that a user namespace or Instance.Confined keeps the image's SYS_ADMIN from the node.
	isConfined bool
}

func ofRelease(a *model.App, release *model.Release) workload {
	w := workload{name: model.AppPath(a.Project, a.Name), spec: release.Spec, image: release.Image()}
	w.isConfined = release.Confined || release.Spec.Runtime.HasUserNamespace()
	w.spec.Image = cmp.Or(w.spec.Image, model.DefaultImage)
	w.spec.Volumes = appstate.User{App: a, Release: release}.Mounts()
	return w
}

func ofApp(v View, a *model.App) workload {
	return ofRelease(a, cmp.Or(appstate.Release(v, a.ID, cmp.Or(a.TargetRelease, a.LatestRelease)), &model.Release{}))
}

func (k Key) ofJob(v View, j *appstate.Job) workload {
	if a := appstate.App(v, j.AppID); a != nil {
		w := ofApp(v, a)
		w.isConfined = w.isConfined || j.UserNamespace
		return w
	}
	w := workload{name: "the job " + j.Path(), image: state.FindImage(v, j.Image, k.DefaultRegistry)}
	w.spec.Image, w.spec.Volumes = j.Image, j.Volumes
	w.isConfined = j.UserNamespace || j.DefaultsVersion >= model.ConfinedDefaults
	for _, name := range slices.AppendSeq(slices.Clip(j.Secrets), maps.Values(j.SecretEnv)) {
		w.spec.Runtime.NamedSecrets = append(w.spec.Runtime.NamedSecrets, model.NamedSecret{Name: name})
	}
	return w
}

// imageOf returns the image that an instance is pinned to, or nil if that is unknown.
func imageOf(v View, i *model.Instance) *model.Image {
	if image := v.Image(i.BaseImage); image != nil && image.Digest == i.ImageDigest {
		return image
	}
	for u := range state.UsersOf(v, state.ImageDigest, i.ImageDigest) {
		if release := appstate.UserOf(u).Release; release != nil && release.Spec.Image == i.BaseImage {
			return release.Image()
		}
	}
	return nil
}

// privileges returns the power over a node that whoever controls the workload has.
func (w workload) privileges() (uses []grant.Grant) {
	if w.spec.Image != "" && w.image.HasSystemCapabilities() && !w.isConfined {
		uses = append(uses, grant.SystemImages.With(""))
	}
	if w.spec.DeployURL != "" {
		uses = append(uses, grant.DeployURL.With(""))
	}
	for _, name := range w.spec.Capabilities {
		if set, err := model.ParseCapabilities("", []string{name}); err != nil || set&^model.DefaultCapabilities != 0 {
			uses = append(uses, grant.Capability.With(name))
		}
	}
	for _, m := range w.spec.Volumes {
		if ReachesNode(m) {
			uses = append(uses, grant.Path.With(m.HostPath))
		}
	}
	for _, device := range w.spec.Runtime.Devices {
		onNode, _, _ := strings.Cut(device, ":")
		uses = append(uses, grant.Device.With(onNode))
	}
	return uses
}

// sharedNames returns what a workload takes of the names that all projects share.
func (k Key) sharedNames(w workload) (uses []grant.Grant) {
	if image := cmp.Or(w.namedImage, w.image); image != nil {
		uses = k.imageUses(image)
	}
	for _, name := range w.volumes() {
		uses = append(uses, grant.Volume.With(name))
	}
	for _, port := range w.spec.Ports() {
		port.Target = 0
		uses = append(uses, grant.Port.With(port.String()))
	}
	for _, network := range w.spec.Runtime.Networks {
		if name, external := strings.CutPrefix(strings.ToLower(network), model.ExternalNetworkPrefix); external {
			uses = append(uses, grant.Network.With(name))
		}
	}
	for _, entry := range w.spec.RegisterWhenStable {
		if !strings.EqualFold(entry.Cluster, model.FeedName(k.Scope.Project)) {
			uses = append(uses, grant.Feed.With(entry.Cluster+"/"+cmp.Or(entry.Service, model.FeedName(w.spec.Name))))
		}
	}
	return uses
}

func (w workload) volumes() (names []string) {
	for _, m := range w.spec.Volumes {
		if m.Name != "" {
			names = append(names, m.Name)
		}
	}
	for _, f := range w.spec.Runtime.VolumeFills {
		names = append(names, f.Volume)
	}
	return append(names, w.spec.Runtime.RefreshVolumes...)
}

func (w workload) secrets() []string {
	names := model.SecretsOfChecks(w.spec.Checks...)
	for _, s := range w.spec.Runtime.NamedSecrets {
		names = append(names, s.Name)
	}
	for _, s := range w.spec.Runtime.SecretEnv {
		names = append(names, s.Name)
	}
	return names
}

// checkWorkload is the one check of everything that the key starts, changes or enters.
func (r *review) checkWorkload(v View, all ...workload) {
	for _, w := range all {
		r.checkSettings(w)
		for _, name := range w.volumes() {
			r.checkUsers(v, state.Volume, name)
		}
	}
}

func (r *review) checkSettings(w workload) {
	r.require(w.name, slices.Concat(w.privileges(), r.sharedNames(w))...)
	for _, name := range w.secrets() {
		r.checkSecret(w.name, name)
	}
}

func (r *review) checkSecret(user, name string) {
	if !r.scope.SeesPath(state.SecretKey(r.Scope.Project, name)) {
		r.refuse("use the secret %s in %s: set one of its own with muster secret set %s/NAME",
			name, user, r.Scope.Project)
	}
}

// checkUsers requires the privileges of all in the project that use a volume or a secret, because its content
// can be their program or their configuration.
func (r *review) checkUsers(v View, kind state.ResourceKind, name string) {
	own := v
	own.Scope = r.scope
	for u := range state.UsersOf(own, kind, name) {
		var users []workload
		switch {
		case u.Kind == appstate.JobUser:
			users = append(users, r.ofJob(v, appstate.UserOf(u).Job))
		case u.Kind == appstate.AppUser:
			users = append(users, ofRelease(appstate.UserOf(u).App, appstate.UserOf(u).Release))
		case u.Instance != nil && u.Instance.Project != "":
			users = r.ofInstance(v, u.Instance)
		case u.Service != nil && u.Service.External == nil && state.StoredProjectOf(v, u.Service) != "":
			users = r.ofInstance(v, v.AnyInstance(u.Service.InstanceID))
		}
		for _, w := range users {
			r.require(w.name+", which uses "+name, w.privileges()...)
		}
	}
}

// CheckInstance returns FORBIDDEN unless the key could have deployed an instance. A command in it has the same power.
func (k Key) CheckInstance(v View, i *model.Instance) error {
	r := k.newReview(v)
	r.checkWorkload(v, k.ofInstance(v, i)...)
	return r.result()
}

// CheckRelease returns FORBIDDEN unless the key could have deployed a release. A copy of it has the same power and data.
func (k Key) CheckRelease(v View, a *model.App, release *model.Release) error {
	r := k.newReview(v)
	w := ofRelease(a, release)
	w.spec.Publish, w.spec.Runtime.Ports, w.spec.RegisterWhenStable = nil, nil, nil // a copy drops them
	r.checkWorkload(v, w)
	return r.result()
}

// CheckVolume returns FORBIDDEN unless a volume is of the key's project, or was granted.
func (k Key) CheckVolume(v View, name string) error {
	r := k.newReview(v)
	r.require("a volume that is not its own (name new ones "+k.Scope.Project+".NAME)", grant.Volume.With(name))
	return r.result()
}

// CheckInput refuses what an input shows by itself. It comes before the server looks up the names in it, whose errors
// would describe other projects.
func (k Key) CheckInput(v View, in *model.DeployAppInput) error {
	r, name := k.newReview(v), model.AppPath(in.Project, in.Name)
	if !r.scope.SeesProject(in.Project) {
		return k.BeyondProject("deploy %s: name the app %s/%s", name, k.Scope.Project, in.Name)
	}
	r.checkSettings(workload{name: name, spec: model.DeployServiceInput{
		Name:               in.Name,
		DeployURL:          *cmp.Or(in.DeployURL, new("")),
		Capabilities:       in.Capabilities,
		Volumes:            in.Volumes,
		Publish:            in.Publish,
		RegisterWhenStable: in.RegisterWhenStable,
		Runtime:            in.Runtime,
	}})
	for _, h := range in.Hosts {
		if site, path, err := routing.ParseHost(h.Host); err == nil {
			r.require(name, k.hostUses(site+path, *cmp.Or(h.ForwardAuth, new("")))...)
		}
	}
	if in.Image != nil {
		r.require(name, k.requestedImageUses(v, *in.Image)...)
	}
	return r.result()
}
