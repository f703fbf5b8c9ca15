package confine

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/image/imageref"
	"github.com/muster-cloud/muster/internal/protocol/grant"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// registryOf returns the registry of an image that has the name of its reference, or "" for a name that somebody chose.
func (k Key) registryOf(i *model.Image) string {
	if i.OCI == nil {
		return ""
	}
	from, err := imageref.Parse(i.OCI.Reference)
	named, nameErr := imageref.Parse(i.Name)
	if err != nil || nameErr != nil || named.In(k.DefaultRegistry).String() != from.String() {
		return ""
	}
	return from.Registry
}

// ownsImage reports whether a name is that of a build of the key's project, or of one of its copies.
func (k Key) ownsImage(name string) bool { return state.DeployerScope(k.Principal).OwnsName(name) }

// imageUses returns the grant that an image needs. Those that anybody can pull need none.
func (k Key) imageUses(i *model.Image) []grant.Grant {
	switch registry := k.registryOf(i); {
	case k.ownsImage(i.Name):
		return nil
	case registry != "":
		return k.loginUses(registry)
	}
	return []grant.Grant{grant.Image.With(i.Name)}
}

// requestedImageUses returns the grant that the image in a request needs, as far as that is known before a pull. A name
// such as blog.web needs its grant even if there is no such image, so that the key doesn't learn what others have built.
func (k Key) requestedImageUses(v View, name string) []grant.Grant {
	if i := state.FindImage(v, name, k.DefaultRegistry); i != nil {
		return k.imageUses(i)
	}
	if model.CheckName("image", name) == nil && base.HasDot(name) {
		return k.imageUses(&model.Image{Name: name})
	}
	return nil
}

// CheckImage returns FORBIDDEN unless the key may launch the image with a name.
func (k Key) CheckImage(v View, name string) error {
	r := k.newReview(v)
	r.require("its image", k.requestedImageUses(v, name)...)
	return r.result()
}

func (k Key) loginUses(registry string) []grant.Grant {
	if slices.Contains(k.Logins, registry) {
		return []grant.Grant{grant.Registry.With(registry)}
	}
	return nil
}

// MayUseImage reports whether the key's project can run a stored image.
func (k Key) MayUseImage(v View, i *model.Image) bool {
	r := k.newReview(v)
	r.require(i.Name, k.imageUses(i)...)
	return r.result() == nil
}

// CheckPull returns FORBIDDEN unless the key may read a reference, and store it under a name, which may be empty.
func (k Key) CheckPull(v View, ref imageref.Ref, name string) error {
	r := k.newReview(v)
	if name != "" && !k.ownsImage(name) {
		r.refuseImage(name)
	}
	r.require("the login that "+ref.String()+" needs", k.loginUses(ref.In(k.DefaultRegistry).Registry)...)
	return r.result()
}

func (r *review) refuseImage(name string) {
	r.refuse("write the image %s: use a name that begins with %q", name, r.Scope.Project+".")
}

// checkImage judges an image that was stored. Jobs run it from now on, and apps from their next deployment.
func (r *review) checkImage(after View, i *model.Image) {
	if !r.ownsImage(i.Name) && r.registryOf(i) == "" {
		r.refuseImage(i.Name)
	}
	for name := range state.InUse(after, state.ImageName, state.AnyUser) {
		former := state.FindImage(r.before, name, r.DefaultRegistry)
		if state.FindImage(after, name, r.DefaultRegistry) != i || former != nil && former.Digest == i.Digest {
			continue
		}
		for u := range state.UsersOf(after, state.ImageName, name) {
			r.checkImageUser(after, i, u)
		}
	}
}

func (r *review) checkImageUser(after View, i *model.Image, u state.User) {
	use := grant.Image.With(i.Name)
	own := r.scope.SeesPath(strings.TrimPrefix(u.Name(), state.JobPrefix))
	// A plain instance that waits for a node gets the image that has the name by then.
	isWaiting := u.Instance != nil && u.Instance.OwnerPath() == "" && u.Instance.Status == model.Pending &&
		u.Instance.ImageDigest == ""
	if isWaiting {
		own = r.scope.SeesInstance(after, u.Instance)
	}
	switch {
	case isWaiting && own:
		r.checkWorkload(after, r.ofInstance(after, u.Instance)...)
	case !isWaiting && u.Kind != appstate.JobUser && u.Kind != appstate.AppUser:
	case !own && !r.Scope.HasGrant(use.String()):
		r.addMissing("replacing an image that another project uses", use)
	case own && u.Kind == appstate.JobUser:
		r.checkWorkload(after, r.ofJob(after, appstate.UserOf(u).Job))
	}
}
