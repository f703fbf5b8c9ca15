package deploy

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/proc"
	"github.com/muster-cloud/muster/model"
)

// withEnv returns the new assignment of a service with the environment of the earlier one if its own is missing: a
// registry that was restored from a backup may have lost it. The environment of a service never changes.
func withEnv(s, before *model.ServiceAssignment) *model.ServiceAssignment {
	if s == nil || before == nil || len(s.Env) > 0 || len(before.Env) == 0 {
		return s
	}
	next := *s
	next.Env = before.Env
	return &next
}

// errLostEnv is the error for a service that cannot be started because values of its environment are lost.
var errLostEnv = errors.New("values of its environment variables were lost")

// recall reads the environment of a service from its running process if the registry has lost the values. They do not
// leave the node. driver.ErrNotFound: no process runs that has them; errLostEnv: the process has overwritten them, or
// the driver cannot read them.
func (u *unit) recall(ctx context.Context, w wanted) (wanted, error) {
	if len(w.service.MissingEnv) == 0 || len(w.service.Env) > 0 || !w.running {
		return w, nil
	}
	reader, ok := u.m.o.Driver.(driver.ProcessEnvs)
	if !ok {
		return w, errLostEnv
	}
	env, err := reader.ProcessEnv(ctx, w.ref())
	if err != nil {
		return w, err
	}
	next := *w.service
	next.Env = model.Map{}
	for _, name := range next.MissingEnv {
		value, known := env[name]
		if !known {
			return w, errLostEnv
		}
		next.Env[name] = value
	}
	u.mu.Lock()
	if u.want.service == w.service {
		u.want.service = &next
	}
	u.mu.Unlock()
	w.service = &next
	return w, nil
}

// withoutEnv handles a service whose environment is lost. If its process runs, it continues, although it could not be
// started again. Otherwise the service is reported as FAILED, with the names of the missing variables.
func (u *unit) withoutEnv(ctx context.Context, w wanted, lost error) time.Duration {
	if !errors.Is(lost, driver.ErrNotFound) {
		u.adopted = true
		u.expose(ctx, w, time.Time{})
		return u.tellRunning(w, proc.Status{State: proc.Running})
	}
	u.withdraw()
	u.tell(w, model.ServiceReportInput{
		Status: model.ServiceFailed, Health: model.HealthBad,
		Reason: model.Printable("it cannot be started: the values of its environment variables "+
			strings.Join(w.service.MissingEnv, ", ")+
			" were lost with the database; remove it and deploy it again", model.MaxReasonBytes),
	})
	return 0
}
