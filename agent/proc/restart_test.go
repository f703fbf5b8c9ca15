package proc_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/proc"
	"github.com/muster-cloud/muster/model"
)

// ended is a process that ended by itself a minute after its start, with a memory.
func ended(code *int, m proc.Memory) driver.ProcessStatus {
	note, _ := json.Marshal(m)
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	return driver.ProcessStatus{
		Spec: driver.ProcessSpec{Note: string(note)}, State: driver.Exited, ExitCode: code, Reason: "exited with status 1",
		Output: "one\ntwo\nthree\nfour\n", Started: at.Add(-time.Minute), Ended: at,
	}
}

func TestDecide(t *testing.T) {
	zero, one := 0, 1
	const last = "exited with status 1: two | three | four"
	at := ended(nil, proc.Memory{}).Ended
	ago := func(d time.Duration) int64 { return at.Add(-d).UnixMilli() }
	for name, c := range map[string]struct {
		policy model.RestartPolicy
		p      driver.ProcessStatus
		start  bool
		pause  time.Duration
		failed bool
		reason string
	}{
		"always, with success":          {model.RestartPolicy{When: model.RestartAlways}, ended(&zero, proc.Memory{}), true, time.Second, false, last},
		"always, with failure":          {model.RestartPolicy{When: model.RestartAlways}, ended(&one, proc.Memory{}), true, time.Second, false, last},
		"on failure, with success":      {model.RestartPolicy{When: model.RestartOnFailure}, ended(&zero, proc.Memory{}), false, 0, false, last},
		"on failure, with failure":      {model.RestartPolicy{When: model.RestartOnFailure}, ended(&one, proc.Memory{}), true, time.Second, false, last},
		"on failure, by a signal":       {model.RestartPolicy{When: model.RestartOnFailure}, ended(nil, proc.Memory{}), true, time.Second, false, last},
		"never, with success":           {model.RestartPolicy{When: model.RestartNever}, ended(&zero, proc.Memory{}), false, 0, false, last},
		"never, with failure":           {model.RestartPolicy{When: model.RestartNever}, ended(&one, proc.Memory{}), false, 0, true, last},
		"by default, with failure":      {model.RestartPolicy{}, ended(&one, proc.Memory{}), true, time.Second, false, last},
		"the pause doubles":             {model.RestartPolicy{}, ended(&one, proc.Memory{Pause: 8 * time.Second}), true, 16 * time.Second, false, last},
		"to the longest":                {model.RestartPolicy{}, ended(&one, proc.Memory{Pause: 50 * time.Second}), true, time.Minute, false, last},
		"it ran long enough":            {model.RestartPolicy{Window: time.Minute}, ended(&one, proc.Memory{Pause: 50 * time.Second}), true, time.Second, false, last},
		"too often":                     {model.RestartPolicy{Attempts: 2}, ended(&one, proc.Memory{Recent: []int64{ago(9 * time.Minute), ago(time.Minute)}}), false, 0, true, "gave up after 2 restarts in 10m: " + last},
		"too often, but not lately":     {model.RestartPolicy{Attempts: 2}, ended(&one, proc.Memory{Recent: []int64{ago(11 * time.Minute), ago(time.Minute)}}), true, time.Second, false, last},
		"too often, by a signal":        {model.RestartPolicy{Attempts: 1}, driver.ProcessStatus{Spec: ended(nil, proc.Memory{Recent: []int64{ago(time.Minute)}}).Spec, Cause: driver.Itself, Reason: "killed by signal 11", Ended: at}, false, 0, true, "gave up after 1 restart in 10m: killed by signal 11"},
		"before the clock was set back": {model.RestartPolicy{Attempts: 2}, ended(&one, proc.Memory{Recent: []int64{ago(-time.Hour), ago(-59 * time.Minute)}}), true, time.Second, false, last},
		"without end":                   {model.RestartPolicy{Attempts: -1}, ended(&one, proc.Memory{Restarts: 99, Pause: time.Minute}), true, time.Minute, false, last},
		"a memory that is damaged":      {model.RestartPolicy{}, driver.ProcessStatus{Spec: driver.ProcessSpec{Note: "{"}, Reason: "r", Ended: at}, true, time.Second, false, "r"},
		"the same line at each start":   {model.RestartPolicy{}, driver.ProcessStatus{Reason: "r", Output: "no\nno\nno\n", Ended: at}, true, time.Second, false, "r: no"},
		"with its machine":              {model.RestartPolicy{When: model.RestartNever}, driver.ProcessStatus{Cause: driver.Machine, Reason: "ended with its instance", Ended: at}, true, time.Second, false, "ended with its instance"},
		"stopped, and now wanted again": {model.RestartPolicy{When: model.RestartNever}, driver.ProcessStatus{Cause: driver.Stopped, Reason: "stopped", Ended: at}, true, 0, false, "stopped"},
	} {
		got := proc.Decide(c.policy, c.p)
		if got.Start != c.start || got.Pause != c.pause || got.Failed != c.failed || got.Reason != c.reason {
			t.Errorf("%s: %+v, want start %v after %s, failed %v, %q", name, got, c.start, c.pause, c.failed, c.reason)
		}
	}
}

// TestDecide_NeverMoreThanThePolicyAllows lets a process end again and again, and counts.
func TestDecide_NeverMoreThanThePolicyAllows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		policy := model.RestartPolicy{
			When:     model.RestartAlways,
			Backoff:  time.Duration(rapid.IntRange(1, 5000).Draw(t, "backoff")) * time.Millisecond,
			Attempts: rapid.IntRange(1, 8).Draw(t, "attempts"),
			Window:   time.Duration(rapid.IntRange(1, 120).Draw(t, "window")) * time.Second,
		}
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		var starts []time.Time
		m := proc.Memory{}
		for range rapid.IntRange(1, 60).Draw(t, "ends") {
			p := ended(nil, m)
			p.Started, p.Ended = now, now.Add(time.Duration(rapid.IntRange(0, 30_000).Draw(t, "ran"))*time.Millisecond)
			d := proc.Decide(policy, p)
			if !d.Start {
				if !d.Failed || !strings.HasPrefix(d.Reason, "gave up after ") {
					t.Fatalf("given up as %+v", d)
				}
				return
			}
			if d.Pause < policy.Backoff || d.Pause > max(time.Minute, policy.Backoff) {
				t.Fatalf("a pause of %s with %+v", d.Pause, policy)
			}
			now = p.Ended.Add(d.Pause)
			starts = append(starts, now)
			inWindow := 0
			for _, at := range starts {
				if !at.Before(now.Add(-policy.Window)) {
					inWindow++
				}
			}
			// A pause may reach over the window's end, and what was before it counts no longer.
			if inWindow > policy.Attempts+1 {
				t.Fatalf("%d starts within %s, %d allowed", inWindow, policy.Window, policy.Attempts)
			}
			if m = d.Next; m.Restarts != len(starts) || len(m.Recent) > policy.Attempts {
				t.Fatalf("remembered %+v after %d restarts", m, len(starts))
			}
		}
	})
}
