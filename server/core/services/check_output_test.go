package services_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A program may print an environment variable that holds a password. In the output of a check and in the reason of a
// status, the server replaces such a value, or a part of it, with the name of the variable.
func TestCheckOutput_HidesTheValuesOfEnvironmentVariables(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	input := webServiceIn(instance)
	input.Env = model.Map{"URL": "postgres://shop:hunter2@db/shop", "N": "1"}
	web := deployService(t, server, input)

	for _, test := range []struct{ name, printed, want string }{
		{name: "a whole value", printed: "no answer from postgres://shop:hunter2@db/shop", want: "no answer from $URL"},
		{name: "the end of a value", printed: "://shop:hunter2@db/shop was cut", want: "$URL was cut"},
		{name: "the password in a URL", printed: "wrong password hunter2", want: "wrong password $URL"},
		{name: "a value too short for a secret", printed: "1 of 2 are ready", want: "1 of 2 are ready"},
	} {
		t.Run(test.name, func(t *testing.T) {
			report := fixture.ServiceReport(web, model.ServiceRunning, model.HealthBad)
			report.Reason = test.printed
			report.Checks = []model.CheckResult{{Name: "db", Status: model.CheckCritical, Output: test.printed}}

			node.reportServices(t, instance.ID, report)

			stored := wantService(t, server, web.ID, model.ServiceRunning, model.HealthBad)
			fixture.Equal(t, "output of the check", test.want, server.Services.CheckResultsThen(stored)[0].Output)
			fixture.Equal(t, "reason of the status", test.want, stored.StatusReason)
		})
	}
}

// A quick node confirms a removal before the server has written its answer to removeService. That answer still lists
// the checks, so their outputs must outlast the removal.
func TestCheckOutput_OutlastsTheRemoval(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	input := webServiceIn(instance)
	input.Checks = []model.Check{{Name: "tcp", Kind: model.TCPCheck, Port: 80}}
	web := deployService(t, server, input)
	report := healthyReport(web)
	report.Checks = []model.CheckResult{{Name: "tcp", Status: model.CheckOK, Output: "connected"}}
	node.reportServices(t, instance.ID, report)

	answer, _, err := server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	node.reportRunningWithoutServices(t, instance.ID) // confirms the removal

	fixture.Equal(t, "stored status", model.ServiceRemoved, server.Service(web.ID).Status)
	fixture.Equal(t, "output in the answer", "connected", server.Services.CheckResultsThen(answer)[0].Output)
}
