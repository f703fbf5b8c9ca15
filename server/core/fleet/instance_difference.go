package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/compare"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// launchDifferences returns how an existing instance differs from the one that a launch would create, apart from its
// domains. A setting that the launch leaves to muster, such as the node, doesn't count.
func (r *Area) launchDifferences(
	v View, existing *model.Instance, input *model.LaunchInstanceInput,
) []model.FieldChange {
	return slices.Concat(
		statusDifference(existing),
		r.ContainerDifferences(v, existing, input),
		compare.Labels(existing.Labels, input.Labels),
		rootDifferences(existing, input),
		compare.Settings(programSettings(existing), programSettings(r.NewInstance(v, input))),
		compare.HiddenValues("env.", existing.Env, input.Env),
		userNamespaceDifference(existing, input.UserNamespace),
		catalog.FirstBootDifferences(v, existing, input),
	)
}

// ContainerDifferences compares the settings that both a launch and a deployment give to a new instance.
func (r *Area) ContainerDifferences(
	v View, existing *model.Instance, input *model.LaunchInstanceInput,
) []model.FieldChange {
	return slices.Concat(
		compare.Settings(containerSettings(existing), containerSettings(r.NewInstance(v, input))),
		r.imageDifference(v, existing, input),
		compare.Field("volumes", mountsText(chosenMounts(existing, input)), mountsText(input.Volumes)),
		NodeDifference(v, existing.NodeUID, base.ValueOrZero(input.NodeID)),
	)
}

// RunsOrStarts reports whether the programs of an instance run, or are going to without another request.
func RunsOrStarts(instance *model.Instance) bool {
	isUp := instance.Status == model.Pending || instance.Status == model.Provisioning || instance.Status == model.Running
	return isUp && !instance.Rescue
}

func statusDifference(instance *model.Instance) []model.FieldChange {
	if RunsOrStarts(instance) {
		return nil
	}
	status := string(instance.Status)
	if instance.Rescue && !instance.HasEnded() {
		status = "RESCUE"
	}
	return compare.Field("status", status, string(model.Running))
}

// containerSettings has the size of the next start, so that an update ends a difference without a restart.
func containerSettings(instance *model.Instance) []compare.Setting {
	present := &model.InstanceTypeInfo{CPULimit: instance.CPULimit, MemLimitMB: instance.MemLimitMB}
	size := cmp.Or(instance.NextSize, present)
	return []compare.Setting{
		{Field: "cpuLimit", Text: compare.Text(size.CPULimit)},
		{Field: "memLimitMb", Text: compare.Text(size.MemLimitMB)},
		{Field: "diskLimitMb", Text: compare.Text(instance.DiskLimitMB)},
		{Field: "nodeSelector", Text: compare.Text(instance.NodeSelector)},
		{Field: "capabilities", Text: compare.Words(instance.AddedCapabilities)},
	}
}

func programSettings(instance *model.Instance) []compare.Setting {
	stopGrace := ""
	if instance.StopGrace != nil { // 0s is not the default
		stopGrace = instance.StopGrace.String()
	}
	return []compare.Setting{
		{Field: "entrypoint", Text: compare.Words(instance.Entrypoint)},
		{Field: "command", Text: compare.Words(instance.Command)},
		{Field: "restart", Text: string(instance.Restart())},
		{Field: "stopGrace", Text: stopGrace},
		{Field: "protected", Text: fmt.Sprint(instance.Protected)},
		{Field: "nesting", Text: fmt.Sprint(instance.Nesting)},
		{Field: "ephemeral", Text: fmt.Sprint(instance.Ephemeral)},
		{Field: "maxLifetime", Text: compare.Text(instance.MaxLifetime)},
	}
}

// imageDifference also reports an image whose name has other content on the server by now.
func (r *Area) imageDifference(v View, existing *model.Instance, input *model.LaunchInstanceInput) []model.FieldChange {
	if input.RootVolume != "" {
		return nil
	}
	from, to := existing.BaseImage, input.Image
	image := r.catalog.FindImage(v, input.Image)
	if image == nil {
		return compare.Field("image", from, to)
	}
	if from != image.Name && from != input.Image {
		return compare.Field("image", from, image.Name)
	}
	if existing.ImageDigest == "" { // it has no node yet, or runs a local image of its node
		return nil
	}
	return compare.Field("image", from+"@"+existing.ImageDigest, from+"@"+image.Digest)
}

func rootDifferences(existing *model.Instance, input *model.LaunchInstanceInput) []model.FieldChange {
	if input.RootVolume != "" {
		return compare.Field("rootVolume", base.ValueOrZero(existing.Root).Volume, input.RootVolume)
	}
	return compare.Field("persistent", fmt.Sprint(existing.Root != nil), fmt.Sprint(input.Persistent))
}

func userNamespaceDifference(existing *model.Instance, requested *bool) []model.FieldChange {
	if requested == nil {
		return nil
	}
	return compare.Field("userNamespace", fmt.Sprint(existing.UserNamespace), fmt.Sprint(*requested))
}

// NodeDifference compares the node of an object with the id or uid that a request names. Either may be empty, and then
// nothing differs.
func NodeDifference(v View, existing model.NodeUID, requested string) []model.FieldChange {
	if existing == "" || requested == "" {
		return nil
	}
	if node := v.LiveNode(requested); node != nil && node.UID == existing {
		return nil
	}
	from := string(existing)
	if node := v.NodeByUID(existing); node != nil && string(node.ID) != requested {
		from = string(node.ID)
	}
	return compare.Field("nodeId", from, requested)
}

// chosenMounts returns the mounts of an instance without those that a launch adds by itself: the root, the volumes of
// the image, and the previous mounts of an existing root.
func chosenMounts(existing *model.Instance, input *model.LaunchInstanceInput) []model.VolumeMount {
	_, mounts := model.SplitRoot(existing.Volumes)
	return slices.DeleteFunc(slices.Clone(mounts), func(mount model.VolumeMount) bool {
		if indexOfPath(input.Volumes, mount.Path) >= 0 {
			return false
		}
		isRemounted := input.RootVolume != "" && !selectedBy(input.RemoveVolumes...)(mount)
		return isRemounted || mount.Name == model.ImageVolume(existing.ImageVolumeOwner(), mount.Path)
	})
}

// mountsText ignores the order of the mounts.
func mountsText(mounts []model.VolumeMount) string {
	byPath := func(a, b model.VolumeMount) int { return strings.Compare(a.Path, b.Path) }
	return base.JoinFunc(slices.SortedFunc(slices.Values(mounts), byPath), "; ", model.VolumeMount.FlagValue)
}
