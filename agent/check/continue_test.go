package check_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

func TestChecker_ContinuesOnlyTheSameTest(t *testing.T) {
	page := model.Check{Name: "a", Kind: model.HTTPCheck}
	otherPath, ownPort := page, page
	otherPath.Path, ownPort.Port = "/other", 9100
	for name, c := range map[string]struct {
		before, after model.Check
		port          int
		want          model.CheckStatus
	}{
		"unchanged":                   {page, page, 80, model.CheckOK},
		"another path":                {page, otherPath, 80, model.CheckUnknown},
		"another port of the service": {page, page, 81, model.CheckUnknown},
		"a check with its own port":   {ownPort, ownPort, 81, model.CheckOK},
	} {
		passed := []model.CheckResult{{Name: "a", Status: model.CheckOK}}
		next := check.New(check.Options{Checks: []model.Check{c.after}, Probe: check.Probe{Port: c.port}})
		next.Continue(check.New(check.Options{Checks: []model.Check{c.before}, Probe: check.Probe{Port: 80}, Before: passed}))
		if got := next.Results()[0].Status; got != c.want {
			t.Errorf("%s: status = %s, want %s", name, got, c.want)
		}
	}
}

func TestChecker_RunsAtOnceOnANewPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := []model.Check{{Name: "a", Kind: model.TCPCheck, Interval: time.Hour, InitialDelay: time.Minute}}
		passed := []model.CheckResult{{Name: "a", Status: model.CheckOK, At: new(time.Now())}}
		refuse := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
		next := check.New(check.Options{Checks: checks, Probe: check.Probe{Port: 81, Dial: refuse}})
		next.Continue(check.New(check.Options{Checks: checks, Probe: check.Probe{Port: 80}, Before: passed}))
		go func() { _ = next.Run(t.Context()) }()
		synctest.Wait()
		if got := next.Results()[0].Status; got != model.CheckCritical {
			t.Errorf("status = %s, want CRITICAL", got)
		}
	})
}
