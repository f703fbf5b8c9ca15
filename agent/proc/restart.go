package proc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/text/crashlog"
	"github.com/muster-cloud/muster/model"
)

// Memory is the state of a process that must survive restarts of the agent, so that the restart policy holds. The
// driver stores it with the process.
type Memory struct {
	Generation int64         `json:"generation"`         // counts the requested starts of the service
	Artifact   string        `json:"artifact,omitempty"` // as in Spec
	Restarts   int           `json:"restarts,omitempty"` // by policy, since the requested start
	Recent     []int64       `json:"recent,omitempty"`   // when those in the policy's window were, in Unix milliseconds
	Pause      time.Duration `json:"pause,omitempty"`    // before the last restart
}

// memoryOf returns the Memory of a process; zero if it cannot be parsed.
func memoryOf(p *driver.ProcessStatus) (m Memory) {
	if json.Unmarshal([]byte(p.Spec.Note), &m) != nil {
		return Memory{}
	}
	return m
}

// Generation returns the generation that a process was started with.
func Generation(p driver.ProcessStatus) int64 { return memoryOf(&p).Generation }

// Artifact returns the checksum of the artifact that a process was started from.
func Artifact(p driver.ProcessStatus) string { return memoryOf(&p).Artifact }

func (m Memory) note() string {
	text, _ := json.Marshal(m) // never fails
	return string(text)
}

// machinePause is the minimum time between the end of an instance and the next start of its processes.
const machinePause = time.Second

// Decision is the result of the restart policy for a process that has ended.
type Decision struct {
	Start bool          // start the process again
	Pause time.Duration // between its end and the next start
	Next  Memory        // of the next start
	// Failed reports whether the process has failed and is not started again. If neither Start nor Failed is set, the
	// process has completed its work.
	Failed bool
	Reason string // why it ended, and why it is not started again
	Output string // the end of Reason that the process has printed
}

// Decide applies the restart policy to a process that has ended and should run. It is a pure function of the policy and
// the driver's status.
func Decide(policy model.RestartPolicy, p driver.ProcessStatus) Decision {
	policy = policy.WithDefaults()
	m := memoryOf(&p)
	if p.Cause != driver.Itself { // it was stopped, or its instance ended
		d := Decision{Start: true, Next: m, Reason: p.Reason}
		if p.Cause == driver.Machine { // the driver may not have noticed yet that the instance ended
			d.Pause = machinePause
		}
		return d
	}
	failed := p.ExitCode == nil || *p.ExitCode != 0
	reason, output := p.Reason, lastOutput(p)
	if output != "" {
		reason += ": " + output
	}
	if policy.When == model.RestartNever || policy.When == model.RestartOnFailure && !failed {
		return Decision{Failed: failed, Reason: reason, Output: output}
	}
	recent := within(m.Recent, p.Ended.Add(-policy.Window), p.Ended)
	if policy.Attempts >= 0 && len(recent) >= policy.Attempts {
		window := strings.Replace(policy.Window.String(), "m0s", "m", 1)
		reason = fmt.Sprintf("gave up after %s in %s: %s", times(len(recent)), window, reason)
		return Decision{Failed: true, Reason: reason, Output: output}
	}
	next := Memory{Generation: m.Generation, Artifact: m.Artifact, Restarts: m.Restarts + 1, Pause: policy.Backoff}
	if m.Pause > 0 && !ranFor(p, policy.Window) {
		next.Pause = min(2*m.Pause, policy.Longest)
	}
	if policy.Attempts >= 0 {
		next.Recent = append(recent, p.Ended.Add(next.Pause).UnixMilli())
	}
	return Decision{Start: true, Pause: next.Pause, Next: next, Reason: reason, Output: output}
}

// keep starts the process if it does not run, as far as the restart policy allows.
func (k *keeper) keep(ctx context.Context, w want) (wait time.Duration, err error) {
	p, found, err := k.find(ctx)
	if err != nil {
		return 0, err
	}
	if !found || memoryOf(&p).Generation < w.spec.Generation {
		if found && p.State != driver.Exited {
			k.stopping(p)
			if _, err := k.s.o.Driver.StopProcess(ctx, k.ref, w.stop); err != nil && !errors.Is(err, driver.ErrNotFound) {
				return 0, err
			}
		}
		return k.start(ctx, w, Memory{Generation: w.spec.Generation, Artifact: w.spec.Artifact})
	}
	if p, err = k.endFailed(ctx, w, p); err != nil {
		return 0, err
	}
	if p.State != driver.Exited {
		k.tell(k.describe(p, Running, ""))
		return 0, nil
	}
	decision := Decide(w.spec.Restart, p)
	now := k.describe(p, Stopped, decision.Reason)
	now.ReasonOutput = decision.Output
	if !decision.Start {
		if decision.Failed {
			now.State = Failed
		}
		k.tell(now)
		return 0, nil
	}
	// If the clock was set back, the pause must not last for hours.
	if wait := min(time.Until(p.Ended.Add(decision.Pause)), decision.Pause); wait > 0 {
		now.State = Waiting
		now.Next = time.Now().Add(wait)
		k.tell(now)
		return wait, nil
	}
	return k.start(ctx, w, decision.Next)
}

// start starts the process and returns when to examine it again; 0: when the keeper is woken.
func (k *keeper) start(ctx context.Context, w want, m Memory) (wait time.Duration, err error) {
	spec := w.spec.ProcessSpec
	spec.Note = m.note()
	if now := k.current(); now.State != Starting || now.Generation != m.Generation || now.Restarts != m.Restarts {
		k.tell(Status{State: Starting, Generation: m.Generation, Restarts: m.Restarts})
	}
	p, err := k.s.o.Driver.StartProcess(ctx, spec)
	switch {
	case errors.Is(err, driver.ErrNotFound) || model.CodeOf(err) == model.Conflict:
		k.tell(Status{State: Starting, Generation: m.Generation, Restarts: m.Restarts, Reason: "its instance does not run"})
		return k.s.o.Retry, nil
	case err != nil:
		return 0, err
	case p.State != driver.Exited:
		k.tell(k.describe(p, Running, ""))
		return 0, nil
	}
	k.nudge() // it has already ended
	return 0, nil
}

// within returns the moments of a window. Moments after its end are from before the clock was set back, and would count
// for much longer than the window.
func within(moments []int64, from, to time.Time) []int64 {
	var in []int64
	for _, at := range moments {
		if at >= from.UnixMilli() && at <= to.UnixMilli() {
			in = append(in, at)
		}
	}
	return in
}

func ranFor(p driver.ProcessStatus, span time.Duration) bool {
	return !p.Started.IsZero() && p.Ended.Sub(p.Started) >= span
}

func times(n int) string {
	if n == 1 {
		return "1 restart"
	}
	return fmt.Sprintf("%d restarts", n)
}

// lastOutput returns the error that a process has printed, or else its last lines, as one line.
func lastOutput(p driver.ProcessStatus) string {
	const longest = 600 // bytes of output
	return model.Printable(crashlog.Cause(p.Output), longest)
}
