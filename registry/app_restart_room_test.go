package registry_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestRestartApp_WithoutRoomGivesAdviceThatWorks(t *testing.T) {
	t.Parallel()
	f := newFarm(t, 256)
	f.deployApp(webApp(1))
	f.become(model.AppRunning, "")
	restart := func(settings model.RolloutSettings) {
		f.deployApp(model.DeployAppInput{RolloutSettings: settings})
		if _, err := f.RestartApp(ctx, model.RestartAppInput{ID: "web"}); err != nil {
			t.Fatal(err)
		}
	}
	restart(model.RolloutSettings{Deadline: new(time.Second)})
	a := f.become(model.AppRunning, "")
	if reason := f.View().Release(a.ID, 2).StatusReason; !strings.Contains(reason, "run muster deploy web --unavailable 1, and restart again") {
		t.Errorf("the reason is %q", reason)
	}
	restart(model.RolloutSettings{Deadline: new(time.Minute), Unavailable: new(1)})
	same(t, "the release", 3, f.become(model.AppRunning, "").CurrentRelease)
}
