package model

import "cmp"

const (
	// NoLimit is the CPU or memory limit of an app whose replicas may use all that their node offers.
	NoLimit = -1
	// DefaultCPUReservation applies to a replica without a given CPU limit, in percent of one core.
	DefaultCPUReservation = 5
	// DefaultMemReservationMB applies to a replica without a given memory limit.
	DefaultMemReservationMB = 64
)

// Reservation is the CPU and memory that placement counts for an instance.
type Reservation struct {
	CPUPercent int `json:"cpuPercent"` // percent of one core
	MemoryMB   int `json:"memoryMb"`
}

// Reservation returns what the instance reserves while it is Reserved.
func (i *Instance) Reservation() Reservation {
	if next := i.NextSize; next != nil {
		return Reservation{max(i.CPULimit, next.CPULimit), max(i.MemLimitMB, next.MemLimitMB)}
	}
	return Reservation{cmp.Or(i.CPUReservation, i.CPULimit), cmp.Or(i.MemReservationMB, i.MemLimitMB)}
}

// Reservation returns what each replica reserves.
func (r *Release) Reservation() Reservation {
	return Reservation{cmp.Or(r.CPUReservation, r.Spec.CPULimit), cmp.Or(r.MemReservationMB, r.Spec.MemLimitMB)}
}

func (s AppSettings) validateReservation() error {
	if n := valueOr(s.CPUReservation, 1); n < 1 || n > MaxCPULimit {
		return InvalidField("cpuReservation", "%d is not between 1 and %d percent of one core", n, MaxCPULimit)
	}
	if n := valueOr(s.MemReservationMB, 1); n < 1 || n > MaxMemoryMB {
		return InvalidField("memReservationMb", "%d is not between 1 and %d MiB", n, MaxMemoryMB)
	}
	return nil
}

// finiteLimit returns a given limit, or 0 for NoLimit and for the default.
func finiteLimit(limit *int) int {
	if limit == nil || *limit == NoLimit {
		return 0
	}
	return *limit
}

// applySize sets the reservations of a release, and lifts the limits that its settings have as NoLimit.
func (r *Release) applySize(app *App) error {
	s := r.Settings
	resolve := func(limit, givenLimit, givenReservation *int, small int) int {
		reserved := *limit
		switch given := valueOr(givenLimit, 0); {
		case given == NoLimit:
			*limit = NoLimit
			reserved = small
		case given == 0 && s.Type == nil && app.DefaultsVersion >= SizeDefaults:
			reserved = small
		}
		if reserved = valueOr(givenReservation, reserved); reserved == *limit {
			return 0 // as in the releases of earlier versions, which must stay equal
		}
		return reserved
	}
	r.CPUReservation = resolve(&r.Spec.CPULimit, s.CPULimit, s.CPUReservation, DefaultCPUReservation)
	r.MemReservationMB = resolve(&r.Spec.MemLimitMB, s.MemLimitMB, s.MemReservationMB, DefaultMemReservationMB)
	if limit := r.Spec.CPULimit; limit != NoLimit && r.CPUReservation > limit {
		return InvalidField("cpuReservation",
			"%d %% of a core is above the CPU limit of %d %%; reserve less, or raise the limit",
			r.CPUReservation, limit)
	}
	if limit := r.Spec.MemLimitMB; limit != NoLimit && r.MemReservationMB > limit {
		return InvalidField("memReservationMb",
			"%d MiB is above the memory limit of %d MiB; reserve less, or raise the limit", r.MemReservationMB, limit)
	}
	return nil
}
