package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/proc"
	"github.com/muster-cloud/muster/model"
)

// preStopTime is the time limit of all PreStop hooks of a service, unless its grace period is longer.
const preStopTime = time.Minute

// hookState is the progress of a service's hooks. It is not stored, so the next agent may repeat a hook.
type hookState struct {
	postStartDue   bool
	preStopped     time.Time // the start of the process for which PreStop has run
	preStopFailure error
}

// programEnv returns the variables of a service that its program gets.
func programEnv(s *model.ServiceAssignment) model.Map {
	env := model.Map{}
	maps.Copy(env, s.Env)
	for _, name := range s.Runtime.UnsetEnv {
		delete(env, name)
	}
	return env
}

// runHooks runs hooks in order, until one fails.
func (u *unit) runHooks(ctx context.Context, w wanted, kind string, hooks []model.Hook) error {
	u.look() // settle must not wait for them
	for i, h := range hooks {
		s := *w.service
		s.User, s.Dir, s.Env = cmp.Or(h.User, s.User), cmp.Or(h.Dir, s.Dir), programEnv(&s)
		for name, value := range w.service.Env {
			if own, ok := strings.CutPrefix(name, h.EnvPrefix); ok && h.EnvPrefix != "" {
				s.Env[own] = value
			}
		}
		if err := u.m.runCommand(ctx, wanted{service: &s, machine: w.machine}, s.Env, h.Command); err != nil {
			return fmt.Errorf("its %s hook %d has failed: %w", kind, i+1, err)
		}
	}
	return nil
}

// runPostStart runs the hooks for a process that has started. If one fails, so does the service.
func (u *unit) runPostStart(ctx context.Context, w wanted, started time.Time) {
	u.tell(w, model.ServiceReportInput{
		Status: model.ServiceDeploying,
		Health: u.unsettled(),
		Reason: "its post-start hooks run",
	})
	work, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := u.whenever(work, w, cancel)
	defer stop()
	err := u.runHooks(work, w, "post-start", w.service.Runtime.PostStart)
	switch now, _ := u.m.supervisor.Status(w.ref()); {
	case err == nil:
		u.hooks.postStartDue = false
	case work.Err() != nil: // the desired state has changed
	case now.State == proc.Running && now.Started.Equal(started): // otherwise the next run gets the hooks
		u.failGeneration(w, err)
	}
}

// runPreStop runs the hooks once for a process that is about to be stopped. A failure does not prevent the stop.
func (u *unit) runPreStop(ctx context.Context, w wanted) {
	s := w.service
	if len(s.Runtime.PreStop) == 0 || !w.running || s.Announced || u.m.processes == nil {
		return
	}
	p, found, err := driver.FindProcess(ctx, u.m.processes, w.ref())
	stays := s.Desired == model.WantRunning && proc.Generation(p) == s.Generation
	if err != nil || !found || stays || p.State != driver.Running || p.Started.Equal(u.hooks.preStopped) {
		return
	}
	u.hooks.preStopped, u.hooks.preStopFailure = p.Started, nil
	limited, cancel := context.WithTimeout(ctx, max(preStopTime, u.stopOf(w).Grace))
	defer cancel()
	if err := u.runHooks(limited, w, "pre-stop", s.Runtime.PreStop); err != nil && ctx.Err() == nil {
		u.hooks.preStopFailure = err
		u.m.o.Logger.Warn("a service is stopped although its hook has failed", "service", u.id, "err", err)
	}
}
