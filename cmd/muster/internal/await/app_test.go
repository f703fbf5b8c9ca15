package await

import (
	"errors"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

func TestWait_EndsWhenAReleaseStaysWithItsFailingPage(t *testing.T) {
	o := new(client.App)
	o.Status, o.StatusReason, o.TargetRelease = model.AppDegraded, "the page fails", 2
	w := AppWait{App: o, Release: new(client.Release)}
	w.Release.Number = 2
	if done, err := w.judge(t.Context(), o); done || err != nil {
		t.Fatalf("the wait for a replica that may recover has ended: %v", err)
	}

	o.ReasonCode = model.BecauseReleaseFailed
	done, err := w.judge(t.Context(), o)

	if _, missed := errors.AsType[*exit.WaitError](err); !done || !missed || !strings.Contains(err.Error(), "the page fails") {
		t.Errorf("done: %t, error: %v", done, err)
	}
}
