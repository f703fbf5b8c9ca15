package loop

import "time"

const (
	// The pause between two measurements grows from diskFirstPause to diskPause, because programs write much just after
	// their start.
	diskFirstPause, diskPause = 5 * time.Second, 2 * time.Minute
	// Large disks are measured less often: the pause is at least diskRest times as long as the last measurement took.
	diskRest = 20
)

// DiskSchedule decides when a disk or a volume is measured. The zero value is due at once.
type DiskSchedule struct {
	first, next time.Time
}

// Due reports whether the next measurement is due.
func (s DiskSchedule) Due(now time.Time) bool { return !now.Before(s.next) }

// ScheduleNext schedules the next measurement. Call it when a measurement ends.
func (s *DiskSchedule) ScheduleNext(began time.Time) {
	if s.first.IsZero() {
		s.first = began
	}
	now := time.Now()
	s.next = now.Add(max(diskFirstPause, min(now.Sub(s.first), diskPause), diskRest*now.Sub(began)))
}
