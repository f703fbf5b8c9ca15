package services_test

import (
	"cmp"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

func fieldsOfDifferences(differences []model.FieldChange) string {
	var fields []string
	for _, difference := range differences {
		fields = append(fields, difference.Field)
	}
	return strings.Join(fields, " ")
}

// Each setting is reported if an existing service lacks it, and is not reported for the service that it has created.
func TestIfMissing_ComparesEachSettingOfADeployment(t *testing.T) {
	t.Parallel()
	const hidden = "hunter2"
	server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
	joinNodeWithFeatures(t, server, "n1", model.Features())
	server.PutOCI(t, "shop", "a", runtime.GOARCH)
	type input = model.DeployServiceInput
	ensure := func(t *testing.T, name string, in input) (created bool, fields string) {
		in.Name, in.IfMissing, in.Type = name, true, cmp.Or(in.Type, new(model.Nano))
		if in.Image == "" && in.Command == nil {
			in.Command = []string{"serve"}
		}
		outcome, err := server.Services.Deploy(fixture.Ctx, in)
		fixture.NoError(t, err)
		if text := fmt.Sprint(outcome.Differences); strings.Contains(text, hidden) {
			t.Errorf("the differences %s show a hidden value", text)
		}
		return outcome.Created, fieldsOfDifferences(outcome.Differences)
	}
	withSecret := func(value string) input {
		return input{Runtime: model.Runtime{Secrets: []model.SecretMount{{Path: "/run/key", Value: []byte(value)}}}}
	}
	const url = "https://files.example/web.tar"
	entries := []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
	checks := []model.Check{{Name: "up", Kind: model.TCPCheck, Headers: []model.CheckHeader{}}}
	cases := []struct {
		field      string
		input      input
		wantFields string
	}{
		{"Type", input{Type: new(model.Micro)}, "cpuLimit memLimitMb"},
		{"Labels", input{Labels: model.Map{"team": "shop"}}, "labels.team"},
		{"Image", input{Image: "shop"}, "image user stopSignal"}, // the defaults of an OCI image
		{"Entrypoint", input{Image: "shop", Entrypoint: []string{"sh"}}, "image command user stopSignal"},
		{"DeployURL", input{DeployURL: url}, "deployUrl"},
		{"SHA256", input{DeployURL: url, SHA256: strings.Repeat("A", 64)}, "deployUrl sha256"},
		{"Command", input{Command: []string{"serve", "-v"}}, "command"},
		{"Env", input{Env: model.Map{"TOKEN": hidden}}, "env.TOKEN"},
		{"User", input{User: "ann"}, "user"},
		{"Dir", input{Dir: "/srv"}, "dir"},
		{"StopSignal", input{StopSignal: "QUIT"}, "stopSignal"},
		{"Restart", input{Restart: &model.RestartPolicy{When: model.RestartNever}}, "restart"},
		{"DrainFor", input{DrainFor: new(time.Duration(0))}, "drainFor"},
		{"Port", input{Port: 80}, "port"},
		{"Publish", input{Port: 80, Publish: &model.Published{Protocol: model.TCP}}, "port ports"},
		{"FixedPort", input{Port: 80, Publish: &model.Published{Port: 8088, Protocol: model.TCP}}, "port ports"},
		{"PortList", input{Runtime: model.Runtime{Ports: []model.PortMapping{{Target: 80}, {Target: 81}}}}, "port ports"},
		{"Checks", input{Port: 80, Checks: checks}, "port checks"},
		{"RegisterWhenStable", input{Port: 80, RegisterWhenStable: entries}, "port registerWhenStable"},
		{"StableFor", input{StableFor: time.Minute}, "stableFor"},
		{"RequireReachable", input{RequireReachable: true}, "requireReachable"},
		{"Runtime", input{Runtime: model.Runtime{ReadOnly: new(true)}}, "runtime.readOnly"},
		{"Secrets", withSecret(hidden), "runtime.secrets runtime.secrets./run/key"},
	}
	ensure(t, "plain", input{})
	const noSettings = "InstanceID Name Queue RequestID IfMissing SkipImageCheck"
	const asInALaunch = "NodeID NodeSelector CPULimit MemLimitMB DiskLimitMB Volumes Capabilities"
	withCase := strings.Fields(noSettings + " " + asInALaunch)
	for _, test := range cases {
		withCase = append(withCase, test.field)
		t.Run(test.field, func(t *testing.T) {
			created, fields := ensure(t, "plain", test.input)
			fixture.Equal(t, "created beside the plain service", false, created)
			fixture.Equal(t, "differences from the plain service", test.wantFields, fields)

			created, _ = ensure(t, test.field, test.input)
			fixture.Equal(t, "created under a new name", true, created)
			_, fields = ensure(t, test.field, test.input)
			fixture.Equal(t, "differences from its own service", "", fields)
		})
	}
	_, fields := ensure(t, "Secrets", withSecret(hidden+"x"))
	fixture.Equal(t, "differences with another secret", "runtime.secrets./run/key", fields)
	for field := range reflect.TypeFor[input]().Fields() {
		if !slices.Contains(withCase, field.Name) {
			t.Errorf("compare %s in deploymentDifferences, and give it a case", field.Name)
		}
	}
}

// The defaults that the server gives to an external service are no differences. A replacement has none either.
func TestIfMissing_ComparesARegistration(t *testing.T) {
	t.Parallel()
	server := openServerForSettings(t)
	type input = model.RegisterServiceInput
	ttl := []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}}
	ensure := func(t *testing.T, name string, in input) (created bool, fields string) {
		in.Name, in.Address, in.Port, in.IfMissing = name, "127.0.0.1", 80, !in.Replace
		outcome, err := server.EnsureService(fixture.Ctx, in)
		fixture.NoError(t, err)
		return outcome.Created, fieldsOfDifferences(outcome.Differences)
	}
	ensure(t, "plain", input{})
	for _, test := range []struct {
		name       string
		input      input
		wantFields string
	}{
		{"nothing", input{}, ""},
		{"lease", input{Checks: ttl, RemoveAfter: time.Hour}, "checks removeAfter"},
		{"unpublished", input{RegisterWhenStable: []model.RegistrationSpec{}}, "registerWhenStable"},
		{"on-node", input{NodeID: "n1"}, "nodeId"},
		{"labelled", input{Labels: model.Map{"team": "shop"}}, "labels.team"},
	} {
		t.Run(test.name, func(t *testing.T) {
			created, fields := ensure(t, "plain", test.input)
			fixture.Equal(t, "created beside the plain service", false, created)
			fixture.Equal(t, "differences from the plain service", test.wantFields, fields)

			created, _ = ensure(t, test.name, test.input)
			fixture.Equal(t, "created under a new name", true, created)
			_, fields = ensure(t, test.name, test.input)
			fixture.Equal(t, "differences from its own service", "", fields)
		})
	}

	_, fields := ensure(t, "unpublished", input{})
	fixture.Equal(t, "differences if the request leaves the entries to the server", "registerWhenStable", fields)
	created, fields := ensure(t, "plain", input{Replace: true, Checks: ttl})
	fixture.Equal(t, "created by a replacement", false, created)
	fixture.Equal(t, "differences after a replacement", "", fields)
}

// A REGISTRAR gets differences only for its own service, and so learns nothing about the checks of another.
func TestIfMissing_TellsARegistrarNothingAboutOtherServices(t *testing.T) {
	t.Parallel()
	server := openServerForSettings(t)
	input := model.RegisterServiceInput{Name: "db", Address: "127.0.0.1", Port: 80, IfMissing: true}
	server.MustRegister(input)
	input.StableFor = time.Minute

	outcome, err := server.EnsureService(server.NewCaller("worker", model.Registrar, fixture.OnlyDB()), input)

	fixture.WantCode(t, err, model.Forbidden)
	fixture.Equal(t, "differences", nil, outcome.Differences)
}

// A service that has failed is reported by its status.
func TestIfMissing_ReportsAFailedService(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	input := webServiceIn(launchRunningInstance(t, node))
	input.IfMissing = true
	web := deployService(t, server, input)
	node.reportServices(t, web.InstanceID, fixture.ServiceReport(web, model.ServiceFailed, model.HealthUnknown))

	outcome, err := server.Services.Deploy(fixture.Ctx, input)

	fixture.NoError(t, err)
	want := []model.FieldChange{{Field: "status", From: "FAILED", To: "RUNNING"}}
	fixture.Equal(t, "differences", want, outcome.Differences)
}

// Instances that are terminated together must not take the last entry of a name unnoticed.
func TestTerminateInstances_NeedsConsentToEmptyAName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNode(t, server, "n1")
		web := deployService(t, server, publishedWebServiceIn(launchRunningInstance(t, node)))
		node.reportServices(t, web.InstanceID, healthyReport(web))
		wantOnlyEntryInFeed(t, server, "web")
		input := model.TerminateInstancesInput{IDs: []model.InstanceID{web.InstanceID}}

		_, err := server.Fleet.TerminateInstances(fixture.Ctx, input)
		fixture.WantText(t, err, "acknowledge FEED_NAME_EMPTIED:prod/http/web")

		input.Acknowledge = []string{model.WarnFeedNameEmptied}
		fixture.NoError(t, fixture.ErrOf(server.Fleet.TerminateInstances(fixture.Ctx, input)))
		wantEmptyFeed(t, server)
	})
}
