package services_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A deployment with an instance type launches an instance for the service, and only one if the request is repeated. The
// service owns that instance, which is terminated when the service is removed.
func TestDeploy_WithATypeLaunchesAnInstanceThatTheServiceOwns(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, "n1")
	input := model.DeployServiceInput{
		RequestID: "r1",
		Name:      "web",
		Type:      new(model.Nano),
		Command:   []string{"httpd"},
		Port:      80,
		Publish:   &model.Published{Port: anyPort, Protocol: model.TCP},
	}

	web := deployService(t, server, input)
	fixture.Equal(t, "id after the same request", web.ID, deployService(t, server, input).ID)
	fixture.Equal(t, "name of the instance", "web", server.View().Instance(web.InstanceID).Name)
	fixture.Equal(t, "owns its instance", true, web.OwnsInstance)
	fixture.Equal(t, "status", model.ServicePending, web.Status)
	fixture.Equal(t, "node port", firstNodePort, web.Publish.Port)

	_, _, err := server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	fixture.WantStatus(t, server, web.InstanceID, model.Terminating)
}

// A deployment is refused if its input is invalid, or clashes with a service in the same instance. Where one field is
// to blame, the error names it.
func TestDeploy_RefusesInvalidAndClashingInput(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	instance := launchRunningInstance(t, joinNode(t, server, "n1"))
	deployService(t, server, webServiceIn(instance)) // the service web, with port 80

	type input = model.DeployServiceInput
	for _, test := range []struct {
		name      string
		change    func(*input) // edits a copy of the input of web
		wantCode  model.Code
		wantField string
	}{
		{
			name:      "a name of 300 characters",
			change:    func(in *input) { in.Name = strings.Repeat("x", 300) },
			wantCode:  model.Invalid,
			wantField: "name",
		},
		{
			name:     "the same name with another port",
			change:   func(in *input) { in.Port++ },
			wantCode: model.AlreadyExists,
		},
		{
			name:      "the same port with another name",
			change:    func(in *input) { in.Name = "other" },
			wantCode:  model.Conflict,
			wantField: "port",
		},
		{
			name:     "an unknown instance",
			change:   func(in *input) { in.InstanceID = new(model.InstanceID("i-99")) },
			wantCode: model.NotFound,
		},
		{
			name:      "no command",
			change:    func(in *input) { in.Command = nil },
			wantCode:  model.Invalid,
			wantField: "command",
		},
		{
			name:      "a newline in the name of an environment variable",
			change:    func(in *input) { in.Env = model.Map{"A\nB": "x"} },
			wantCode:  model.Invalid,
			wantField: "env",
		},
		{
			name:      "a NUL in the value of an environment variable",
			change:    func(in *input) { in.Env = model.Map{"A": "x\x00"} },
			wantCode:  model.Invalid,
			wantField: "env.A",
		},
		{
			name: "a check every 100 ms, which is too often",
			change: func(in *input) {
				in.Checks = []model.Check{{Name: "c", Kind: model.TCPCheck, Interval: 100 * time.Millisecond}}
			},
			wantCode:  model.Invalid,
			wantField: "checks[0].interval",
		},
		{
			name: "two checks with one name",
			change: func(in *input) {
				in.Checks = []model.Check{{Name: "c", Kind: model.TTLCheck}, {Name: "c", Kind: model.TTLCheck}}
			},
			wantCode:  model.Invalid,
			wantField: "checks[1].name",
		},
		{
			name:      "a URL with a password",
			change:    func(in *input) { in.DeployURL = "https://u:p@example.org/x" },
			wantCode:  model.Invalid,
			wantField: "deployUrl",
		},
		{
			name:      "an FTP URL",
			change:    func(in *input) { in.DeployURL = "ftp://example.org/x" },
			wantCode:  model.Invalid,
			wantField: "deployUrl",
		},
		{
			name:      "a node port for a service without a port",
			change:    func(in *input) { in.Port, in.Publish = 0, &model.Published{Protocol: model.TCP} },
			wantCode:  model.Invalid,
			wantField: "publish",
		},
		{
			name: "an entry whose cluster begins with a digit",
			change: func(in *input) {
				in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "1x", Protocol: "http"}}
			},
			wantCode:  model.Invalid,
			wantField: "registerWhenStable[0].cluster",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			changed := webServiceIn(instance)
			test.change(&changed)

			_, _, err := server.Services.DeployService(fixture.Ctx, changed)

			fixture.WantCode(t, err, test.wantCode)
			if test.wantField != "" {
				fixture.Equal(t, "field", test.wantField, err.(*model.Error).Field)
			}
		})
	}
}
