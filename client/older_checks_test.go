package client_test

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func TestClient_OlderServersGetChecksWithoutTheMarkUnconfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &scripted{t: t, answer: func(_ int, r request) (int, string) {
			text, _ := json.Marshal(r.Variables)
			if strings.Contains(string(text), `"unconfirmed"`) {
				return 200, `{"errors":[{"message":"unknown field","extensions":{"code":"INVALID"}}]}`
			}
			if !strings.Contains(string(text), `"reasonCode"`) || !strings.Contains(string(text), "404") {
				t.Errorf("more than the mark was left out: %s", text)
			}
			return 200, `{"data":{"registerNode":{},"reportInstances":{}}}`
		}}
		api := serve(t, server, client.Options{})
		checks := []model.CheckResult{{Name: "http", Status: model.CheckOK, Output: "404", Unconfirmed: true}}
		instances := []model.InstanceReportInput{
			{Services: []model.ServiceReportInput{{ReasonCode: model.BecauseExited, Checks: checks}}},
		}

		if _, err := api.RegisterNode(t.Context(), model.RegisterNodeInput{Instances: instances}); err != nil {
			t.Error(err)
		}
		if _, err := api.ReportInstances(t.Context(), model.ReportInstancesInput{Instances: instances}); err != nil {
			t.Error(err)
		}
		if !checks[0].Unconfirmed {
			t.Error("the caller's report was changed")
		}
	})
}
