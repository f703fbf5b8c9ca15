package series_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/server/base/series"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// A series answers longer and older spans in coarser steps, up to a day, and allocates nothing more once it is full.
func TestSeries_KeepsADayInSteps(t *testing.T) {
	var s series.Series
	now := noon
	for k := range 3 * series.Longest / series.Step {
		now = noon.Add(k * series.Step)
		s.Add(now, float64(k%2)*100, int(k)) // the CPU is busy half of the time
	}
	for span, want := range map[time.Duration]struct {
		step   time.Duration
		points int
		cpu    float64
	}{
		10 * time.Minute: {10 * time.Second, 60, 100}, time.Hour: {time.Minute, 60, 50}, series.Longest: {10 * time.Minute, 144, 50},
	} {
		h := s.Read(now.Add(-span), now, now)
		if last := h.Points[len(h.Points)-1]; h.Step != want.step || len(h.Points) != want.points || last.CPUPercent != want.cpu {
			t.Errorf("%s has %d points of %s, and the last is %+v", span, len(h.Points), h.Step, last)
		}
	}
	past := s.Read(now.Add(-3*time.Hour), now.Add(-2*time.Hour), now)
	if last := past.Points[len(past.Points)-1]; past.Step != 10*time.Minute || last.At.After(now.Add(-2*time.Hour)) {
		t.Errorf("an hour of the past has steps of %s, and ends at %s", past.Step, last.At)
	}
	if allocations := testing.AllocsPerRun(1000, func() { now = now.Add(series.Step); s.Add(now, 1, 1) }); allocations > 0 {
		t.Errorf("a full series still grows: %v allocations a sample", allocations)
	}
}

// A sample that is added after the clock was set back replaces the samples that now lie in the future.
func TestSeries_AfterTheClockWasSetBack(t *testing.T) {
	var s series.Series
	s.Add(noon, 1, 1)
	s.Add(noon.Add(time.Hour), 2, 2)
	s.Add(noon.Add(20*time.Minute), 3, 3)
	now := noon.Add(2 * time.Hour)
	if h := s.Read(noon, now, now); len(h.Points) != 2 || h.Points[1].MemoryMB != 3 {
		t.Errorf("the points are %v", h.Points)
	}
}
