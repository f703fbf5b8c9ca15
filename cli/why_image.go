package cli

import (
	"context"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/client"
)

// itsImage adds a note if an instance's image is no longer the newest of its name or tag. That is no problem of the
// instance, so errors are ignored.
func (w *answer) itsImage(ctx context.Context, api *client.Client, id muster.InstanceID) {
	i, err := api.Instance(ctx, id)
	if err != nil || i.ImageDigest == "" || i.Status == muster.Terminated {
		return
	}
	image, err := api.Image(ctx, i.BaseImage)
	if err != nil || image.OCI == nil {
		return
	}
	runs := shortDigest(i.ImageDigest)
	tag, err := api.ImageTag(ctx, image.Name)
	switch {
	case err == nil && tag.Digest != "" && tag.Digest != image.Digest && tag.Digest != i.ImageDigest:
		w.because("the tag %s has moved on to %s; the instance keeps %s, also when it restarts",
			image.OCI.Reference, shortDigest(tag.Digest), runs)
		pull := "muster image pull " + image.OCI.Reference
		if muster.CheckName("name", image.Name) == nil {
			pull += " --as " + image.Name
		}
		w.advise("to update, run %s, remove it with --wait, and deploy or launch it again", pull)
	case image.Digest != i.ImageDigest:
		w.because("the image %s has moved on to %s; the instance keeps %s, also when it restarts",
			image.Name, shortDigest(image.Digest), runs)
		w.advise("to update, remove it with --wait, and deploy or launch it again")
	case err == nil && tag.Problem != "":
		w.because("it is unknown whether the tag of its image has moved; restarts do not depend on that: %s",
			tag.Problem)
	}
}
