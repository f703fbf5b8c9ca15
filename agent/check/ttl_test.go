package check_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

func TestChecker_ExtendsATTLOnceForEachReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checker := check.New(check.Options{
			Checks: []model.Check{{Name: "a", Kind: model.TTLCheck, Interval: 10 * time.Second}},
			AwaitReports: func(context.Context) time.Time { // each expiry finds the server away for a minute
				time.Sleep(time.Minute)
				return time.Now()
			},
		})
		go func() { _ = checker.Run(t.Context()) }()
		for range 2 {
			if err := checker.Report("a", model.CheckOK, ""); err != nil {
				t.Fatal(err)
			}
			time.Sleep(139 * time.Second)
			before := checker.Results()[0].Status
			time.Sleep(2 * time.Second)
			if after := checker.Results()[0].Status; before != model.CheckOK || after != model.CheckCritical {
				t.Errorf("status = %s and then %s, want OK and then CRITICAL", before, after)
			}
		}
	})
}
