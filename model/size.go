package model

import "cmp"

// The limits of the size of an instance. MaxMemoryMB is the upper limit of its memory.
const (
	MinCPULimit   = 5 // percent of one core
	MaxCPULimit   = 100 * MaxCPUCount
	MinMemLimitMB = 32
)

// TypeFor returns the smallest type with at least this CPU limit (percent of one core) and memory, or Large if no type
// has that much.
func TypeFor(cpuLimit, memLimitMB int) InstanceType {
	for _, t := range InstanceTypes() {
		if cpuLimit <= t.CPULimit && memLimitMB <= t.MemLimitMB {
			return t.Type
		}
	}
	return Large
}

// Size returns the limits of the instance and the type that TypeFor chooses for them. A limit that the input does not
// set is that of its Type.
func (in *LaunchInstanceInput) Size() InstanceTypeInfo {
	preset, _ := in.Type.Info()
	cpu, memory := cmp.Or(in.CPULimit, preset.CPULimit), cmp.Or(in.MemLimitMB, preset.MemLimitMB)
	return InstanceTypeInfo{Type: TypeFor(cpu, memory), CPULimit: cpu, MemLimitMB: memory}
}

func (in *LaunchInstanceInput) validateSize() error {
	_, known := in.Type.Info()
	switch {
	case in.Type != "" && !known:
		return InvalidField("type", "%q is not an instance type; use NANO, MICRO, SMALL, MEDIUM or LARGE", in.Type)
	case in.CPULimit != 0 && (in.CPULimit < MinCPULimit || in.CPULimit > MaxCPULimit):
		return InvalidField("cpuLimit", "%d is not between %d and %d percent of one core; 150 is 1.5 cores",
			in.CPULimit, MinCPULimit, MaxCPULimit)
	case in.MemLimitMB != 0 && (in.MemLimitMB < MinMemLimitMB || in.MemLimitMB > MaxMemoryMB):
		return InvalidField("memLimitMb", "%d is not between %d and %d MiB", in.MemLimitMB, MinMemLimitMB, MaxMemoryMB)
	case !known && (in.CPULimit == 0 || in.MemLimitMB == 0):
		return InvalidField("type",
			"it is not set; use NANO, MICRO, SMALL, MEDIUM or LARGE, or set both cpuLimit and memLimitMb")
	}
	return nil
}
