package cli

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/model"
)

// instanceFlags describe a new instance. `instance launch` and `service deploy` share them.
type instanceFlags struct {
	size, image, node string
	cpu, memory, disk int // percent of one core, MiB, MiB
	volumes           []string
	labels, selector  map[string]string
	queue             bool
	entrypoint        string
	capabilities      []string
}

// declare adds all flags except --image, whose default differs between the commands.
func (n *instanceFlags) declare(f *pflag.FlagSet) {
	f.StringVar(&n.size, "type", "",
		"`TYPE` of the new instance, which sets CPU and memory: NANO, MICRO, SMALL, MEDIUM or LARGE")
	f.Var(amountValue{&n.cpu, "cpus", readCPUs}, "cpus",
		"CPU limit of the new instance, a `NUMBER` of cores such as 1.5; if unset, that of --type")
	f.Var(amountValue{&n.memory, "size", readMemory}, "memory",
		"memory limit of the new instance, a `SIZE` such as 3G, or MiB without a unit; if unset, that of --type")
	f.Var(amountValue{&n.disk, "size", readMiB}, "disk",
		"disk limit of the new instance, a `SIZE` such as 10G, or MiB without a unit; 0: no limit")
	f.StringArrayVar(&n.volumes, "volume", nil,
		"volume to mount, as `NAME:/PATH` or /HOST/PATH:/PATH; append :ro for read-only; may be repeated")
	f.StringToStringVar(&n.labels, "label", nil, "label `KEY=VALUE` of the new instance; may be repeated")
	f.StringToStringVar(&n.selector, "selector", nil, "label `KEY=VALUE` that the node must have; may be repeated")
	f.StringVar(&n.node, "node", "", "`NODE` to launch the instance on, by id or uid")
	f.BoolVar(&n.queue, "queue", false, "if no node has room, wait for one instead of failing")
	f.StringVar(&n.entrypoint, "entrypoint", "", "`PROGRAM` that replaces the image's entrypoint and command; '': none")
	f.StringSliceVar(&n.capabilities, "capability", nil,
		"Linux capability to add to the new instance, a `NAME` such as NET_ADMIN; may be repeated")
}

// entrypointOr returns the entrypoint of the flag, else that of the file.
func (n *instanceFlags) entrypointOr(f *pflag.FlagSet, inFile []string) []string {
	if f.Changed("entrypoint") {
		return []string{n.entrypoint}
	}
	if inFile != nil && len(inFile) == 0 { // none, as in Compose
		return []string{""}
	}
	return inFile
}

// onto applies the flags to an input, which is empty or comes from a file.
func (n *instanceFlags) onto(f *pflag.FlagSet, in *model.LaunchInstanceInput) error {
	if n.size != "" { // replaces the whole size in the file
		in.Type, in.CPULimit, in.MemLimitMB = model.InstanceType(strings.ToUpper(n.size)), 0, 0
	}
	in.CPULimit, in.MemLimitMB = cmp.Or(n.cpu, in.CPULimit), cmp.Or(n.memory, in.MemLimitMB)
	if f.Changed("disk") {
		in.DiskLimitMB = n.disk
	}
	if f.Changed("queue") {
		in.Queue = n.queue
	}
	if len(n.selector) > 0 {
		in.NodeSelector = n.selector
	}
	in.NodeID = cmp.Or(given(n.node), in.NodeID)
	in.Labels = overlaid(in.Labels, n.labels)
	in.Capabilities = slices.Concat(in.Capabilities, n.capabilities)
	volumes, err := volumeMounts(n.volumes)
	in.Volumes = slices.Concat(in.Volumes, volumes)
	return err
}

// ontoService is like onto, for the instance of a service.
func (n *instanceFlags) ontoService(f *pflag.FlagSet, in *model.DeployServiceInput) error {
	launch := in.Launch()
	if err := n.onto(f, &launch); err != nil {
		return err
	}
	if launch.Type != "" {
		in.Type = &launch.Type
	}
	in.Image = cmp.Or(n.image, in.Image)
	in.CPULimit, in.MemLimitMB, in.DiskLimitMB = launch.CPULimit, launch.MemLimitMB, launch.DiskLimitMB
	in.Volumes, in.Labels = launch.Volumes, launch.Labels
	in.Capabilities, in.Entrypoint = launch.Capabilities, n.entrypointOr(f, in.Entrypoint)
	in.NodeID, in.NodeSelector, in.Queue = launch.NodeID, launch.NodeSelector, launch.Queue
	switch {
	case in.InstanceID != nil:
		return n.refuseForExisting()
	case in.Type == nil && in.CPULimit == 0 && in.MemLimitMB == 0:
		return usageError("--instance or --type is missing; name an existing instance, or the type of one to " +
			"launch, or its --cpus and --memory")
	}
	return requireSize(&launch)
}

// refuseForExisting names the flags that cannot apply to an existing instance.
func (n *instanceFlags) refuseForExisting() error {
	used := map[string]bool{
		"--type": n.size != "", "--cpus": n.cpu != 0, "--memory": n.memory != 0, "--disk": n.disk != 0,
		"--image": n.image != "", "--volume": len(n.volumes) > 0, "--label": len(n.labels) > 0,
		"--node": n.node != "", "--selector": len(n.selector) > 0, "--queue": n.queue,
		"--capability": len(n.capabilities) > 0,
	}
	maps.DeleteFunc(used, func(_ string, set bool) bool { return !set })
	if len(used) == 0 {
		return nil
	}
	return usageError("an existing instance cannot be changed; remove %s, or deploy into a new instance",
		listed(slices.Sorted(maps.Keys(used)), "and"))
}

// requireSize refuses an instance with neither a type nor both limits.
func requireSize(in *model.LaunchInstanceInput) error {
	switch {
	case in.Type != "", in.CPULimit != 0 && in.MemLimitMB != 0:
		return nil
	case in.CPULimit != 0:
		return usageError("--memory is missing; give for example --memory 512M, or a --type to take it from")
	case in.MemLimitMB != 0:
		return usageError("--cpus is missing; give for example --cpus 1.5, or a --type to take it from")
	}
	return usageError("--type is missing; give NANO, MICRO, SMALL, MEDIUM or LARGE, or --cpus and --memory")
}

// overlaid adds the entries of over to base, and returns the result. If base is nil, it returns over as it is: the
// first release hashed a nil map and an empty map differently for a requestId.
func overlaid(base, over model.Map) model.Map {
	if base == nil {
		return over
	}
	maps.Copy(base, over)
	return base
}
