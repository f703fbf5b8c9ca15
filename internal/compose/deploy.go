package compose

import (
	"cmp"
	"math"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/muster-cloud/muster/model"
)

const (
	defaultCPUPeriod = 100_000 // microseconds
	minPids          = 8
	maxPids          = 1_000_000
)

func toMiB(bytes types.UnitBytes) int { return int(math.Ceil(float64(bytes) / (1 << 20))) }

func toPercent(cores float32) int {
	if cores <= 0 {
		return 0
	}
	return max(int(math.Round(min(float64(cores)*100, math.MaxInt32))), 1)
}

func (s *Service) translateSize() {
	c, app := &s.spec, &s.App
	resources := orZero(c.Deploy).Resources
	limits, reserved := orZero(resources.Limits), orZero(resources.Reservations)
	atLeast := func(field string, value, least int, text string) *int {
		if value <= 0 {
			return nil
		}
		if value < least {
			s.note(s.keyOf(field), "it is raised to the smallest limit, %s", text)
		}
		return new(max(value, least))
	}
	quota := float32(c.CPUQuota) / float32(cmp.Or(c.CPUPeriod, defaultCPUPeriod))
	cores := cmp.Or(c.CPUS, float32(limits.NanoCPUs), quota)
	app.CPULimit = atLeast("cpuLimit", toPercent(cores), model.MinCPULimit, "0.05 cores")
	app.MemLimitMB = atLeast("memLimitMb", toMiB(cmp.Or(c.MemLimit, limits.MemoryBytes)), model.MinMemLimitMB, "32 MiB")
	app.CPUReservation = unlessZero(toPercent(float32(reserved.NanoCPUs)))
	app.MemReservationMB = unlessZero(toMiB(cmp.Or(c.MemReservation, reserved.MemoryBytes)))
	app.Runtime.ShmSizeMB = unlessZero(toMiB(c.ShmSize))
	pids := int(cmp.Or(c.PidsLimit, limits.Pids))
	if pids < 0 {
		pids = maxPids
	}
	app.Runtime.PidsLimit = atLeast("pidsLimit", pids, minPids, "8 processes")
	for name, value := range c.StorageOpt {
		var size types.UnitBytes
		if name != "size" || size.DecodeMapstructure(value) != nil {
			s.refuse(s.key("storage_opt", name), "only a size is supported, as in size: 10G")
			continue
		}
		app.DiskLimitMB = unlessZero(toMiB(size))
	}
}

func (s *Service) translateRollout() {
	app := &s.App
	app.Replicas = new(s.spec.GetScale())
	update := orZero(orZero(s.spec.Deploy).UpdateConfig)
	app.StableFor = unlessZero(time.Duration(update.Monitor))
	atOnce := 1
	if update.Parallelism != nil { // 0 means all
		atOnce = cmp.Or(int(min(*update.Parallelism, model.MaxReplicas)), *app.Replicas, 1)
	}
	switch {
	case update.Order == "start-first":
		app.Surge = &atOnce
	case update.Order == "stop-first", atOnce > 1:
		app.Surge = new(0)
		app.Unavailable = &atOnce
	}
}

func (s *Service) translatePlacement() {
	placement := orZero(s.spec.Deploy).Placement
	s.App.OnePerNode = unlessZero(placement.MaxReplicas == 1)
	if placement.MaxReplicas > 1 && placement.MaxReplicas < uint64(*s.App.Replicas) {
		s.refuse(s.key("deploy", "placement", "max_replicas_per_node"), "only 1 is supported; use that, or remove it")
	}
	s.App.NodeSelector = model.Map{}
	for _, constraint := range placement.Constraints {
		at := s.key("deploy", "placement", "constraints", constraint)
		name, value, equals := strings.Cut(constraint, "==")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		switch label, isLabel := strings.CutPrefix(name, "node.labels."); {
		case isLabel && equals:
			s.App.NodeSelector[label] = value
		case name == "node.hostname" || name == "node.id":
			s.App.NodeID = &value
		case name == "node.platform.os" && value == "linux":
		case strings.HasPrefix(name, "node.role"):
			s.note(at, "any node may run the service; choose with node.hostname or node.labels")
		default:
			s.refuse(at, "only node.hostname and node.labels.NAME with == are supported; see muster node label")
		}
	}
}
