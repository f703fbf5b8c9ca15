package registry_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func (a *alerted) mentions(got any, want string) {
	a.t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		a.t.Errorf("%q is not in %v", want, got)
	}
}

func TestAlerts_AFailedJobReachesHookAndMail(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.addTarget(model.AddAlertTargetInput{Name: "mail", URL: a.mail.URL})
		a.up(shopFile("web"))
		a.acts["tidy"] = "fail"
		a.setJob(tidyJob("1,3 0 * * *"))
		a.mentions(a.gets(4*time.Minute, "problem job/shop/tidy")[0].Because, "status 3")
		a.ran("FAILED FAILED", "")
		a.acts["tidy"] = "exit 0"
		a.runJob()
		a.gets(time.Minute, "resolved job/shop/tidy")
		same(t, "the mails", 2, len(a.mail.Accepted()))
		a.mentions(a.mail.Accepted()[0].Body, "the job shop/tidy has failed")
	})
}

func TestAlerts_ADeadMachineStandsForMissedRuns(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(_ *testing.T, a *alerted) {
		a.up(shopFile("web"))
		a.setJob(tidyJob("1-4 0 * * *"))
		a.gets(80 * time.Second)
		n := a.nodeOf(a.attempt())
		a.silent[n.UID] = true
		a.gets(3*time.Minute, "problem node/"+string(n.ID))
		clear(a.silent)
		a.gets(40 * time.Second)
		a.mentions(a.Alerts().List(ctx).Alerts[0].Summary, "the all-clear waits for job/shop/tidy")
		a.acts["tidy"] = "exit 0"
		a.gets(time.Minute, "resolved node/"+string(n.ID))
		a.hasProblems("the job shop/tidy has missed 2 runs, and has succeeded since")
		a.reopen(setup{})
		a.gets(4 * time.Minute)
		a.acts["tidy"] = "fail"
		a.runJob()
		a.gets(time.Minute, "problem job/shop/tidy")
	})
}
