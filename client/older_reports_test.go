package client_test

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func TestClient_OlderServersGetAllButTheCodesOfReasons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &scripted{t: t, answer: func(_ int, r request) (int, string) {
			text, _ := json.Marshal(r.Variables)
			if strings.Contains(string(text), `"reasonCode"`) || strings.Contains(string(text), `"reasonSubject"`) {
				return 200, `{"errors":[{"message":"unknown field","extensions":{"code":"INVALID"}}]}`
			}
			if !strings.Contains(string(text), "kept") {
				t.Errorf("more than the codes was left out: %s", text)
			}
			return 200, `{"data":{"registerNode":{},"reportInstances":{},"heartbeat":{"nextBeatIn":"10s"}}}`
		}}
		api, features := serve(t, server, client.Options{}), []string{"kept"}
		instances := []model.InstanceReportInput{
			{ReasonCode: model.BecauseStopped},
			{Services: []model.ServiceReportInput{{ReasonCode: model.BecauseExited}}},
		}
		conditions := []model.NodeConditionInput{{Message: "kept", ReasonCode: model.BecauseNoSpace, ReasonSubject: "/"}}
		_, registered := api.RegisterNode(t.Context(), model.RegisterNodeInput{Features: features, Instances: instances})
		_, reported := api.ReportInstances(t.Context(), model.ReportInstancesInput{Features: features, Instances: instances})
		_, beaten := api.Heartbeat(t.Context(), model.HeartbeatInput{Conditions: &conditions})
		if registered != nil || reported != nil || beaten != nil || len(server.asked) != 6 {
			t.Errorf("%d requests: %v, %v, %v", len(server.asked), registered, reported, beaten)
		}
	})
}

func TestClient_OlderServersGetReasonsWithoutTheFieldsOfOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &scripted{t: t, answer: func(_ int, r request) (int, string) {
			text, _ := json.Marshal(r.Variables)
			if strings.Contains(string(text), `Output"`) {
				return 200, `{"errors":[{"message":"unknown field","extensions":{"code":"INVALID"}}]}`
			}
			if !strings.Contains(string(text), "EXITED") {
				t.Errorf("more than the output was left out: %s", text)
			}
			return 200, `{"data":{"registerNode":{},"reportInstances":{}}}`
		}}
		api := serve(t, server, client.Options{})
		instances := []model.InstanceReportInput{
			{Services: []model.ServiceReportInput{{ReasonCode: model.BecauseExited, ReasonOutput: "a row"}}},
		}
		tasks := []model.VolumeTaskResult{{FailureOutput: "a row"}}
		_, registered := api.RegisterNode(t.Context(), model.RegisterNodeInput{Instances: instances})
		report := model.ReportInstancesInput{Instances: instances, VolumeTasks: tasks}
		_, reported := api.ReportInstances(t.Context(), report)
		if registered != nil || reported != nil || len(server.asked) != 4 {
			t.Errorf("%d requests: %v, %v", len(server.asked), registered, reported)
		}
	})
}

func TestClient_OlderServersGetNoResultsOfUserDataAndNoCodesOfTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &scripted{t: t, answer: func(_ int, r request) (int, string) {
			text, _ := json.Marshal(r.Variables)
			if strings.Contains(string(text), "userData") || strings.Contains(string(text), "failureCode") {
				return 200, `{"errors":[{"message":"unknown field","extensions":{"code":"INVALID"}}]}`
			}
			if !strings.Contains(string(text), "KEPT") {
				t.Errorf("more than the new fields was left out: %s", text)
			}
			return 200, `{"data":{"registerNode":{},"reportInstances":{}}}`
		}}
		api := serve(t, server, client.Options{})
		instances := []model.InstanceReportInput{
			{ReasonCode: "KEPT", UserDataStatus: new(model.UserDataFailed), UserDataFailedUnit: "a.service"},
		}
		tasks := []model.VolumeTaskResult{{FailureCode: model.BecauseDiskFull, FailureOutput: "KEPT"}}
		_, registered := api.RegisterNode(t.Context(), model.RegisterNodeInput{Instances: instances})
		_, reported := api.ReportInstances(t.Context(), model.ReportInstancesInput{Instances: instances})
		_, ended := api.ReportInstances(t.Context(), model.ReportInstancesInput{VolumeTasks: tasks})
		if registered != nil || reported != nil || ended != nil || len(server.asked) != 6 {
			t.Errorf("%d requests: %v, %v, %v", len(server.asked), registered, reported, ended)
		}
	})
}

func TestClient_OlderServersGetTheFieldsOfOutagesThatTheyKnow(t *testing.T) {
	for kept, unknown := range map[string][]string{
		`"paths":5`:       {`"status"`, `"since"`},
		`"cause":"pages"`: {`"status"`, `"since"`, `"paths"`},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := &scripted{t: t, answer: func(_ int, r request) (int, string) {
				text, _ := json.Marshal(r.Variables)
				for _, field := range unknown {
					if strings.Contains(string(text), field) {
						return 200, `{"errors":[{"message":"unknown field","extensions":{"code":"INVALID"}}]}`
					}
				}
				if !strings.Contains(string(text), kept) {
					t.Errorf("the report lacks %s: %s", kept, text)
				}
				return 200, `{"data":{"reportIngress":{}}}`
			}}
			outages := []model.HostOutageInput{{Cause: "pages", Paths: 5, Status: 500, Since: time.Now()}}
			err := serve(t, server, client.Options{}).ReportIngress(t.Context(), model.ReportIngressInput{Outages: outages})
			if err != nil || outages[0].Status != 500 {
				t.Errorf("without %s: %v, and the caller's outage is %+v", unknown, err, outages[0])
			}
		})
	}
}
