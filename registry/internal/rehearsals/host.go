package rehearsals

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const statusFormat = "HTTP %d"

func (t *trial) checkHosts(ctx context.Context, apps []state.RehearsedApp) error {
	for _, app := range apps {
		for _, h := range app.Hosts {
			if err := t.checkHost(ctx, app.Name, h); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkHost repeats its request for a while, because an app without a health check is ready before it serves.
func (t *trial) checkHost(ctx context.Context, app string, h model.Host) error {
	if t.core.RequestHost == nil {
		return inconclusive("this server cannot send requests to %s", app)
	}
	c := t.checkOf(model.RehearsalHost, app, h.Name+h.Path)
	before := 0
	if t.Status == model.RehearsalTrying {
		_, _ = fmt.Sscanf(c.Before, statusFormat, &before) // a new host has none
	}
	for deadline := t.now().Add(patience); ctx.Err() == nil; delay.Sleep(ctx, 2*time.Second) {
		status, err := t.requestHost(ctx, app, h)
		if err != nil {
			return err
		}
		result := compareStatuses(before, status)
		if result != model.RehearsalPassed && t.now().Before(deadline) {
			continue
		}
		if status == 0 {
			return t.recordFinding(c, false, fmt.Sprintf("no answer at port %d", h.Port))
		}
		err = t.recordFinding(c, result == model.RehearsalPassed, fmt.Sprintf(statusFormat, status))
		if err != nil && before != 0 {
			return &verdict{result, fmt.Sprintf("%s answers with status %d instead of %d", c.Host, status, before)}
		}
		return err
	}
	return ctx.Err()
}

// requestHost returns the status 0 if the app does not answer.
func (t *trial) requestHost(ctx context.Context, app string, h model.Host) (int, error) {
	s := t.runningReplica(app)
	if s == nil {
		return 0, nil
	}
	status, err := t.core.RequestHost(ctx, s.InstanceID, h)
	if model.CodeOf(err) == model.Conflict { // the instance has just ended
		return 0, nil
	}
	return status, err
}

// compareStatuses judges the HTTP status of a host. before is 0 if there is none to compare with.
func compareStatuses(before, after int) model.RehearsalResult {
	switch {
	case after == 0, after >= 500:
		return model.RehearsalFailed
	case before == 0, before == after, after < 400 && before/100 == after/100, before == 404 && after < 300:
		return model.RehearsalPassed
	case before < 400 && after >= 400:
		return model.RehearsalFailed
	}
	return model.RehearsalInconclusive // a new redirect may lead to a login, or to the installer of an empty database
}
