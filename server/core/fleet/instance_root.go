package fleet

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// rootSuffix follows the name of an instance in that of the volume which is filled from its image.
const rootSuffix = ".root"

// addRoot gives a new instance its root volume, if it is persistent.
func addRoot(v View, i *model.Instance, in *model.LaunchInstanceInput) error {
	if !in.Persistent && in.RootVolume == "" {
		return nil
	}
	whole := v.Unrestricted()
	root := &model.InstanceRoot{Volume: cmp.Or(in.RootVolume, in.Name+rootSuffix), Fill: in.RootVolume == "", New: true}
	err := cmp.Or(checkRootSettings(in, root), checkFreeName(whole, in.Name), checkRootVolume(whole, root))
	if err != nil {
		return err
	}
	root.Identity = cmp.Or(volumes.ContinuedMachine(whole, in.RootVolume, in.Name), volumes.NewMachine(in.Name)).ID
	i.Root = root
	i.Volumes = slices.Insert(i.Volumes, 0, model.VolumeMount{Name: root.Volume, Path: "/"})
	if !root.Fill {
		i.BaseImage = ""
		if err := remountVolumes(whole, i, in.RemoveVolumes); err != nil {
			return err
		}
		i.MismatchedMounts = volumes.MismatchedMounts(whole, i)
	}
	return checkNoneLost(whole, i)
}

func checkRootSettings(in *model.LaunchInstanceInput, root *model.InstanceRoot) error {
	switch {
	case in.Name == "" || naming.IsInstanceID(in.Name):
		return model.InvalidField("name", "a persistent instance needs a name, such as dev")
	case in.DiskLimitMB != 0:
		return model.InvalidField("diskLimitMb", "the root of a persistent instance is a volume, which has no limit")
	case slices.Contains(volumes.NamesOf(in.Volumes), root.Volume):
		return model.InvalidField("volumes", "%s is the root of the instance; mount another volume", root.Volume)
	case root.Fill && len(root.Volume) > model.MaxNameBytes:
		return model.InvalidField("name", "the name of a persistent instance has at most %d characters",
			model.MaxNameBytes-len(rootSuffix))
	case root.Fill:
		return nil
	case in.Image != model.DefaultImage || len(in.Entrypoint) > 0:
		return model.InvalidField("rootVolume",
			"a root volume replaces the image and its entrypoint; give either a root or an image")
	case in.UserData != "":
		return model.InvalidField("userData", "it runs only at the first boot of an image, and not on an existing root")
	}
	return model.CheckName("rootVolume", root.Volume)
}

// checkFreeName keeps two systems from running with one identity: only another name makes a copy a clone.
func checkFreeName(v View, name string) error {
	for other := range v.InstancesNamed(name) {
		if other.Root != nil && other.Status != model.Terminated {
			return model.Errorf(model.Conflict,
				"the persistent instance %s has the name %s, and is %s: choose another name",
				other.ID, name, other.Status)
		}
	}
	return nil
}

func checkRootVolume(v View, root *model.InstanceRoot) error {
	name := root.Volume
	if volumes.IsTemporary(v, name) {
		return model.InvalidField("name", "%s is reserved for the downloads of restores; choose another", name)
	}
	if err := volumes.CheckNoProjectHas(v, name); err != nil {
		return err
	}
	if o := claims.Holder(v, claims.Mount, claims.Volumes(name)); o != nil {
		return o.Refusal()
	}
	if root.Fill && volumes.Exists(v, name) {
		return model.Errorf(model.Conflict, "the volume %s exists: boot it with --root %[1]s instead of an image, "+
			"choose another name, or delete it with muster volume remove %[1]s", name)
	}
	if !root.Fill && volumes.AwaitsCreation(v, name) {
		return volumes.NotFound(name)
	}
	return nil
}

// editRoot returns the root of a copy of an instance, which may then be modified.
func editRoot(i *model.Instance) *model.InstanceRoot {
	i.Root = new(*i.Root)
	return i.Root
}

// NoteRun records in the copy of a reported instance that its root is complete, if its system has started.
func NoteRun(i *model.Instance) {
	hasRun := i.Status == model.Running || i.IsBooting() || i.ExitCode != nil
	if i.Root != nil && i.Root.New && hasRun && !i.Rescue {
		root := editRoot(i)
		root.New, root.Fill = false, false
	}
}

// FindPersistent returns the persistent instance with an id or name. verb is what is to happen to it, such as "moved".
func FindPersistent(v View, id model.InstanceID, verb string) (*model.Instance, error) {
	i, err := base.ResolveInstance(v, id)
	switch {
	case err != nil:
		return nil, err
	case i.Root == nil:
		return nil, model.Errorf(model.Conflict, "instance %s cannot be %s, because it was launched without "+
			"--persistent", i.ID, verb)
	case !state.IsPersistent(i):
		return nil, wrongStatusError(i, verb)
	default:
		return i, nil
	}
}

// checkRootStart refuses to start a persistent instance on anything but its present data.
func checkRootStart(v View, i *model.Instance) error {
	if i.Root == nil {
		return nil
	}
	whole := v.Unrestricted()
	if o := claims.Holder(whole, claims.Start, claims.Instance(i)); o != nil {
		return o.Refusal()
	}
	stager := claims.Holder(whole, claims.Mount, claims.Instance(i))
	for _, name := range volumes.NamesOf(i.Volumes) {
		if stager != nil && volumes.AwaitsCreation(whole, name) { // it could stay behind on this node
			return stager.Refusal()
		}
		if where := volumes.WhereLost(whole, name); where != "" {
			return model.Errorf(model.Conflict, "its volume %s %s. To continue from a backup, run muster instance "+
				"recover %s", name, where, i.ID)
		}
		home := whole.NodeByUID(base.ValueOrZero(whole.VolumeRecord(name)).Home)
		if home != nil && home.UID != i.NodeUID {
			return model.Errorf(model.Conflict,
				"its volume %s is on node %s now: run muster instance move %s --to %[2]s",
				name, home.ID, i.ID)
		}
	}
	if n := whole.NodeByUID(i.NodeUID); n != nil {
		reason := volumes.WhyKeysStay(whole, n, i)
		if state.IsDetached(i) {
			renaming := volumes.PendingRename(whole, n, volumes.NamesOf(i.Volumes))
			reason = cmp.Or(reason, whyNoReturn(whole, i, n), renaming)
		}
		if reason != "" {
			return model.Errorf(model.Conflict, "node %s: %s", n.ID, reason)
		}
	}
	return volumes.CheckExclusiveRoots(whole, i)
}

// checkNesting refuses nesting for an instance in which containers would not work, or would be root on the node.
func checkNesting(v View, i *model.Instance) error {
	switch {
	case !i.Nesting:
		return nil
	case i.Root == nil:
		return model.InvalidField("nesting", "only a persistent instance can run containers; launch with --persistent")
	case !i.UserNamespace:
		return model.InvalidField("nesting", "only an instance with a user namespace can run containers")
	case len(i.Command) > 0:
		return model.InvalidField("nesting", "only an instance that boots can run containers; launch without a command")
	}
	return base.RequireFeatures(v, i, model.FeatureNesting)
}
