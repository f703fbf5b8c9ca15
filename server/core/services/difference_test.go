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

	"pgregory.net/rapid"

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
	withCase := strings.Fields(noSettings + " Project " + asInALaunch)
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

// A service waits as PENDING both for an instance that starts and for one that is stopped. Only the second differs.
func TestIfMissing_ReportsAServiceInAStoppedInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNode(t, server, "n1")
		input := publishedWebServiceIn(launchRunningInstance(t, node))
		input.IfMissing = true
		web := deployService(t, server, input)
		node.reportServices(t, web.InstanceID, healthyReport(web))
		wantOnlyEntryInFeed(t, server, "web")
		differences := func() string {
			outcome, err := server.Services.Deploy(fixture.Ctx, input)
			fixture.NoError(t, err)
			return fieldsOfDifferences(outcome.Differences)
		}

		stopping, _, err := server.Fleet.StopInstance(fixture.Ctx, web.InstanceID)
		fixture.NoError(t, err)
		server.Report(t, node.Node, 100, map[model.InstanceID]model.InstanceStatus{web.InstanceID: model.Stopped})
		fixture.Equal(t, "differences in a stopped instance", "status", differences())
		fixture.Equal(t, "reason that outlasts the drain", "a stop was requested", stopping.StatusReason)

		fixture.NoError(t, fixture.ErrOf3(server.Fleet.StartInstance(fixture.Ctx, web.InstanceID)))
		fixture.Equal(t, "differences in a starting instance", "", differences())
	})
}

// An update of a deployed service's labels ends their difference.
func TestIfMissing_ComparesTheLabelsThatAnUpdateChanges(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNodeWithFeatures(t, server, "n1", model.Features())
	input := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"serve"}, IfMissing: true}
	web := deployService(t, server, input)
	input.Labels = model.Map{"team": "shop"}

	server.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: web.ID, Labels: input.Labels}, "")

	outcome, err := server.Services.Deploy(fixture.Ctx, input)
	fixture.NoError(t, err)
	fixture.Equal(t, "differences", nil, outcome.Differences)
}

// variation is an input field with three values, any two of which differ.
type variation[Input any] struct {
	field string // of the difference
	set   func(in *Input, value int)
}

// shuffled returns a list in an order that depends on a draw.
func shuffled[T any](t *rapid.T, list []T) []T { return rapid.Permutation(list).Draw(t, "order") }

// checkDifferences is the property of ifMissing: a repeated request finds no difference, in whatever order it has its
// lists, and a request with another value in one field finds exactly that field.
func checkDifferences[Input any](
	t *testing.T, variations []variation[Input], ensure func(*rapid.T, string, Input) []model.FieldChange,
) {
	requests := 0
	rapid.Check(t, func(t *rapid.T) {
		requests++
		name := fmt.Sprint("service", requests)
		values := rapid.SliceOfN(rapid.IntRange(0, 2), len(variations), len(variations)).Draw(t, "values")
		differences := func() string {
			var input Input
			for k, one := range variations {
				one.set(&input, values[k])
			}
			return fieldsOfDifferences(ensure(t, name, input))
		}
		differences()
		if found := differences(); found != "" {
			t.Fatalf("a repetition differs in %s", found)
		}
		k := rapid.IntRange(0, len(variations)-1).Draw(t, "field")
		values[k] = (values[k] + rapid.IntRange(1, 2).Draw(t, "step")) % 3
		if found := differences(); found != variations[k].field {
			t.Fatalf("another %s differs in %q", variations[k].field, found)
		}
	})
}

func ttlChecks(count int) (checks []model.Check) {
	for k := range count {
		checks = append(checks, model.Check{Name: fmt.Sprint("check", k), Kind: model.TTLCheck, Interval: time.Minute})
	}
	return checks
}

func entriesIn(count int) []model.RegistrationSpec {
	entries := []model.RegistrationSpec{}
	for k := range count {
		entries = append(entries, model.RegistrationSpec{Cluster: fmt.Sprint("cluster", k), Protocol: "tcp"})
	}
	return entries
}

func TestIfMissing_FindsExactlyTheChangedFieldOfADeployment(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
	joinNodeWithFeatures(t, server, "n1", model.Features())
	type input = model.DeployServiceInput
	checkDifferences(t, []variation[input]{
		{"cpuLimit", func(in *input, n int) { in.CPULimit = 10 + n }},
		{"memLimitMb", func(in *input, n int) { in.MemLimitMB = 64 + n }},
		{"nodeSelector", func(in *input, n int) { in.NodeSelector = model.Map{"zone": fmt.Sprint(n)} }},
		{"capabilities", func(in *input, n int) { in.Capabilities = []string{"NET_ADMIN", "SYS_TIME"}[:n] }},
		{"labels.team", func(in *input, n int) { in.Labels = model.Map{"team": fmt.Sprint(n)} }},
		{"command", func(in *input, n int) { in.Command = []string{"serve", "-a", "-b"}[:n+1] }},
		{"env.MODE", func(in *input, n int) { in.Env = []model.Map{nil, {"MODE": ""}, {"MODE": "a"}}[n] }},
		{"user", func(in *input, n int) { in.User = []string{"", "ann", "0"}[n] }},
		{"dir", func(in *input, n int) { in.Dir = []string{"", "/srv", "/tmp"}[n] }},
		{"stopSignal", func(in *input, n int) { in.StopSignal = []string{"", "QUIT", "INT"}[n] }},
		{"drainFor", func(in *input, n int) { in.DrainFor = new(time.Duration(n) * time.Second) }},
		{"port", func(in *input, n int) { in.Port = 80 + n }},
		{"checks", func(in *input, n int) { in.Checks = ttlChecks(n + 1) }},
		{"registerWhenStable", func(in *input, n int) { in.RegisterWhenStable = entriesIn(n) }},
		{"stableFor", func(in *input, n int) { in.StableFor = time.Duration(n) * time.Minute }},
	}, func(t *rapid.T, name string, in input) []model.FieldChange {
		in.Name, in.IfMissing, in.Queue = name, true, true
		in.Checks, in.RegisterWhenStable = shuffled(t, in.Checks), shuffled(t, in.RegisterWhenStable)
		in.Capabilities = shuffled(t, in.Capabilities)
		outcome, err := server.Services.Deploy(fixture.Ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		return outcome.Differences
	})
}

func TestIfMissing_FindsExactlyTheChangedFieldOfARegistration(t *testing.T) {
	t.Parallel()
	server := openServerForSettings(t)
	type input = model.RegisterServiceInput
	checkDifferences(t, []variation[input]{
		{"labels.team", func(in *input, n int) { in.Labels = model.Map{"team": fmt.Sprint(n)} }},
		{"checks", func(in *input, n int) { in.Checks = ttlChecks(n + 1) }},
		{"registerWhenStable", func(in *input, n int) { in.RegisterWhenStable = entriesIn(n) }},
		{"stableFor", func(in *input, n int) { in.StableFor = time.Duration(n) * time.Minute }},
		{"removeAfter", func(in *input, n int) { in.RemoveAfter = time.Duration(n) * time.Hour }},
	}, func(t *rapid.T, name string, in input) []model.FieldChange {
		in.Name, in.Address, in.Port, in.IfMissing = name, "127.0.0.1", 80, true
		in.Checks, in.RegisterWhenStable = shuffled(t, in.Checks), shuffled(t, in.RegisterWhenStable)
		outcome, err := server.EnsureService(fixture.Ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		return outcome.Differences
	})
}

func TestIfMissing_FindsExactlyTheChangedFieldOfALaunch(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNodeWithFeatures(t, server, "n1", model.Features())
	type input = model.LaunchInstanceInput
	restarts := []model.RestartWhen{"", model.RestartOnFailure, model.RestartAlways}
	mounts := []model.VolumeMount{{Name: "a", Path: "/a", ReadOnly: true}, {Name: "b", Path: "/b", Shared: true}}
	checkDifferences(t, []variation[input]{
		{"cpuLimit", func(in *input, n int) { in.CPULimit = 10 + n }},
		{"memLimitMb", func(in *input, n int) { in.MemLimitMB = 64 + n }},
		{"diskLimitMb", func(in *input, n int) { in.DiskLimitMB = 64 * n }},
		{"nodeSelector", func(in *input, n int) { in.NodeSelector = model.Map{"zone": fmt.Sprint(n)} }},
		{"capabilities", func(in *input, n int) { in.Capabilities = []string{"NET_ADMIN", "SYS_TIME"}[:n] }},
		{"volumes", func(in *input, n int) { in.Volumes = mounts[:n] }},
		{"labels.team", func(in *input, n int) { in.Labels = model.Map{"team": fmt.Sprint(n)} }},
		{"command", func(in *input, n int) { in.Command = []string{"serve", "-a"}[:n] }},
		{"env.MODE", func(in *input, n int) { in.Env = []model.Map{nil, {"MODE": ""}, {"MODE": "a"}}[n] }},
		{"restart", func(in *input, n int) { in.Restart = restarts[n] }},
		{"stopGrace", func(in *input, n int) { in.StopGrace = new(time.Duration(n) * time.Second) }},
	}, func(t *rapid.T, name string, in input) []model.FieldChange {
		in.Name, in.Image, in.IfMissing, in.Queue = name, "minimal", true, true
		in.Capabilities, in.Volumes = shuffled(t, in.Capabilities), shuffled(t, in.Volumes)
		outcome, err := server.Fleet.Launch(fixture.Ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		return outcome.Differences
	})
}
