package spec

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// InstanceFlags describe a new instance. `instance launch` and `service deploy` share them.
type InstanceFlags struct {
	Size, Image, Node string
	CPU, Memory, Disk int // percent of one core, MiB, MiB
	Volumes           []string
	Labels, Selector  map[string]string
	project           kit.ProjectFlag
	queue             bool
	entrypoint        string
	Capabilities      []string
}

// DeclareProject adds --project. An app has no such flag, because its name has the project.
func (n *InstanceFlags) DeclareProject(f *pflag.FlagSet) {
	kit.DeclareProject(f, &n.project, "the instance")
}

// Declare adds all other flags except --image, whose default differs between the commands.
func (n *InstanceFlags) Declare(f *pflag.FlagSet) {
	f.StringVar(&n.Size, "type", "",
		"`TYPE` of the new instance, which sets CPU and memory: NANO, MICRO, SMALL, MEDIUM or LARGE")
	f.Var(flagvalue.Amount{To: &n.CPU, Kind: "cpus", Parse: flagvalue.ParseCPUs}, "cpus",
		"CPU limit of the new instance, a `NUMBER` of cores such as 1.5; if unset, that of --type")
	f.Var(flagvalue.Amount{To: &n.Memory, Kind: "size", Parse: flagvalue.ParseMemory}, "memory",
		"memory limit of the new instance, a `SIZE` such as 3G, or MiB without a unit; if unset, that of --type")
	f.Var(flagvalue.Amount{To: &n.Disk, Kind: "size", Parse: flagvalue.ParseMiB}, "disk",
		"disk limit of the new instance, a `SIZE` such as 10G, or MiB without a unit; 0: no limit")
	f.StringArrayVarP(&n.Volumes, "volume", "v", nil,
		"volume to mount, as `NAME:/PATH` or /HOST/PATH:/PATH; append :ro for read-only, :subpath=DIR for a part "+
			"of it; may be repeated")
	f.StringToStringVar(&n.Labels, "label", nil, "label `KEY=VALUE` of the new instance; may be repeated")
	f.StringToStringVar(&n.Selector, "selector", nil, "label `KEY=VALUE` that the node must have; may be repeated")
	f.StringVar(&n.Node, "node", "", "`NODE` to launch the instance on, by id or uid")
	f.BoolVar(&n.queue, "queue", false, "if no node has capacity, wait for one instead of failing")
	f.StringVar(&n.entrypoint, "entrypoint", "", "`PROGRAM` that replaces the image's entrypoint and command; '': none")
	f.StringSliceVar(&n.Capabilities, "capability", nil,
		"Linux capability to add to the new instance, a `NAME` such as NET_ADMIN; may be repeated")
}

// EntrypointOr returns the entrypoint of the flag, else that of the file.
func (n *InstanceFlags) EntrypointOr(f *pflag.FlagSet, inFile []string) []string {
	if f.Changed("entrypoint") {
		return []string{n.entrypoint}
	}
	if inFile != nil && len(inFile) == 0 { // none, as in Compose
		return []string{""}
	}
	return inFile
}

// ApplyTo applies the flags to an input, which is empty or comes from a file.
func (n *InstanceFlags) ApplyTo(f *pflag.FlagSet, in *model.LaunchInstanceInput) error {
	if n.Size != "" { // replaces the whole size in the file
		in.Type, in.CPULimit, in.MemLimitMB = model.InstanceType(strings.ToUpper(n.Size)), 0, 0
	}
	in.CPULimit, in.MemLimitMB = cmp.Or(n.CPU, in.CPULimit), cmp.Or(n.Memory, in.MemLimitMB)
	if f.Changed("disk") {
		in.DiskLimitMB = n.Disk
	}
	if f.Changed("queue") {
		in.Queue = n.queue
	}
	if len(n.Selector) > 0 {
		in.NodeSelector = n.Selector
	}
	in.Project = cmp.Or(string(n.project), in.Project)
	in.NodeID = cmp.Or(flagvalue.NilIfEmpty(n.Node), in.NodeID)
	in.Labels = MergeMaps(in.Labels, n.Labels)
	in.Capabilities = slices.Concat(in.Capabilities, n.Capabilities)
	volumes, err := ParseMounts(n.Volumes)
	in.Volumes = slices.Concat(in.Volumes, volumes)
	return err
}

// applyToService is like onto, for the instance of a service.
func (n *InstanceFlags) applyToService(f *pflag.FlagSet, in *model.DeployServiceInput) error {
	launch := in.Launch()
	if err := n.ApplyTo(f, &launch); err != nil {
		return err
	}
	if launch.Type != "" {
		in.Type = &launch.Type
	}
	in.Image = cmp.Or(n.Image, in.Image)
	in.CPULimit, in.MemLimitMB, in.DiskLimitMB = launch.CPULimit, launch.MemLimitMB, launch.DiskLimitMB
	in.Project, in.Volumes, in.Labels = launch.Project, launch.Volumes, launch.Labels
	in.Capabilities, in.Entrypoint = launch.Capabilities, n.EntrypointOr(f, in.Entrypoint)
	in.NodeID, in.NodeSelector, in.Queue = launch.NodeID, launch.NodeSelector, launch.Queue
	switch {
	case in.InstanceID != nil:
		return n.refuseForExisting()
	case in.Type == nil && in.CPULimit == 0 && in.MemLimitMB == 0:
		return exit.UsageError("--instance or --type is missing; name an existing instance, or the type of one to " +
			"launch, or its --cpus and --memory")
	}
	return RequireSize(&launch)
}

// refuseForExisting names the flags that cannot apply to an existing instance.
func (n *InstanceFlags) refuseForExisting() error {
	used := map[string]bool{
		"--type": n.Size != "", "--cpus": n.CPU != 0, "--memory": n.Memory != 0, "--disk": n.Disk != 0,
		"--image": n.Image != "", "--volume": len(n.Volumes) > 0, "--label": len(n.Labels) > 0,
		"--node": n.Node != "", "--selector": len(n.Selector) > 0, "--queue": n.queue,
		"--capability": len(n.Capabilities) > 0,
	}
	maps.DeleteFunc(used, func(_ string, set bool) bool { return !set })
	if len(used) == 0 {
		return nil
	}
	return exit.UsageError("an existing instance cannot be changed; remove %s, or deploy into a new instance",
		output.JoinWords(slices.Sorted(maps.Keys(used)), "and"))
}

// RequireSize refuses an instance with neither a type nor both limits.
func RequireSize(in *model.LaunchInstanceInput) error {
	switch {
	case in.Type != "", in.CPULimit != 0 && in.MemLimitMB != 0:
		return nil
	case in.CPULimit != 0:
		return exit.UsageError("--memory is missing; give for example --memory 512M, or a --type to take it from")
	case in.MemLimitMB != 0:
		return exit.UsageError("--cpus is missing; give for example --cpus 1.5, or a --type to take it from")
	}
	return exit.UsageError("--type is missing; give NANO, MICRO, SMALL, MEDIUM or LARGE, or --cpus and --memory")
}

// MergeMaps adds the entries of over to base, and returns the result. If base is nil, it returns over as it is: the
// first release hashed a nil map and an empty map differently for a requestId.
func MergeMaps(base, over model.Map) model.Map {
	if base == nil {
		return over
	}
	maps.Copy(base, over)
	return base
}

// InstanceTypes returns the names of the instance types.
func InstanceTypes() []string {
	var names []string
	for _, t := range model.InstanceTypes() {
		names = append(names, string(t.Type))
	}
	return names
}
