package apps_test

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// runtimeExamples has values for the fields of model.Runtime that do not accept those of fillValue.
var runtimeExamples = model.Runtime{
	MountFiles:   []model.FileMount{{Path: "/etc/app.conf", ID: fixture.FileID(1), Writable: true, UID: new(0), Mode: "0440"}},
	Secrets:      []model.SecretMount{{Path: "/run/secrets/key", UID: new(70), Mode: "0400"}},
	NamedSecrets: []model.NamedSecret{{Name: "example", Path: "/key", UID: new(70)}},
	VolumeFills:  []model.VolumeFill{{Volume: "data", IDs: []string{fixture.FileID(2)}}},
	SecretEnv:    []model.SecretVariable{{Variable: "KEY", Name: "example"}},
	PostStart:    []model.Hook{{Command: []string{"warm"}, User: "root", Dir: "/srv", EnvPrefix: "WARM_"}},
	PreStop:      []model.Hook{{Command: []string{"flush"}}},
	Init:         new(false),
	Tmpfs:        []string{"/tmp:size=64m"},
	Devices:      []string{"/dev/net/tun"},
	CapDrop:      []string{"ALL"},
	GroupAdd:     []string{"video"},
	Ulimits:      []string{"nofile=1024:4096"},
	Sysctls:      []string{"net.core.somaxconn=1024"},
	ExtraHosts:   []string{"db:10.0.0.5"},
	DNS:          []string{"10.0.0.53"},
	DNSSearch:    []string{"example.org"},
	DNSOptions:   []string{"ndots:2"},
	Ports:        []model.PortMapping{{Port: 53, Target: 5353, Count: 2, Protocol: model.UDP, Address: "127.0.0.1"}},
}

// withoutSecretIDs returns settings without the random ids that the server adds.
func withoutSecretIDs(r model.Runtime) model.Runtime {
	r.Secrets = slices.Clone(r.Secrets)
	for i := range r.Secrets {
		r.Secrets[i].ID = ""
	}
	r.NamedSecrets = slices.Clone(r.NamedSecrets)
	for i := range r.NamedSecrets {
		r.NamedSecrets[i].ID = ""
	}
	r.SecretEnv = slices.Clone(r.SecretEnv)
	for i := range r.SecretEnv {
		r.SecretEnv[i].ID = ""
	}
	return r
}

// fillValue sets a value, and everything in it, to something other than zero.
func fillValue(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillValue(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillValue(v.Index(0))
	case reflect.Struct:
		for _, field := range v.Fields() {
			fillValue(field)
		}
	case reflect.Map:
		v.Set(reflect.ValueOf(model.Map{"a": "b"}))
	case reflect.String:
		v.SetString("example")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint8:
		v.SetUint(64)
	case reflect.Int64:
		v.SetInt(int64(7 * time.Second))
	default:
		v.SetInt(64)
	}
}

// eachRuntimeField runs a subtest for each field, with its name in the API and settings in which only it is set.
func eachRuntimeField(t *testing.T, test func(t *testing.T, name string, runtime model.Runtime)) {
	for field, example := range reflect.ValueOf(runtimeExamples).Fields() {
		var runtime model.Runtime
		value := reflect.ValueOf(&runtime).Elem().FieldByIndex(field.Index)
		value.Set(example)
		if example.IsNil() {
			fillValue(value)
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		t.Run(name, func(t *testing.T) { test(t, name, runtime) })
	}
}

func TestRuntime_EachFieldRollsOut(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	f.MustDeploy(fixture.WebApp(0))
	fixture.SetSecret(t, f.Registry, "example", "swordfish")
	eachRuntimeField(t, func(t *testing.T, name string, runtime model.Runtime) {
		before := f.Seen(fixture.Ctx).App("web").LatestRelease
		in := model.DeployAppInput{AppSettings: model.AppSettings{Runtime: runtime}}
		d := f.MustDeploy(in)
		fixture.Equal(t, "the release", before+1, d.Release.Number)
		fixture.Equal(t, "its replicas", runtime, withoutSecretIDs(d.Release.Replica(1).Runtime))
		if len(d.Changes) != 1 || d.Changes[0].Field != name || d.Changes[0].From != "" || d.Changes[0].To == "" {
			t.Errorf("the changes are %+v", d.Changes)
		}
		fixture.Equal(t, "the release after the same input", before+1, f.MustDeploy(in).Release.Number)
		other := f.MustDeploy(model.DeployAppInput{Env: model.Map{"A": name}})
		fixture.Equal(t, "after another change", runtime, withoutSecretIDs(other.Release.Spec.Runtime))
		reset := f.MustDeploy(model.DeployAppInput{Reset: []string{name}})
		fixture.Equal(t, "after a reset", model.Runtime{}, reset.Release.Spec.Runtime)
	})
}

func TestRuntime_EachFieldReachesTheAgent(t *testing.T) {
	t.Parallel()
	eachRuntimeField(t, func(t *testing.T, _ string, runtime model.Runtime) {
		dir := t.TempDir()
		w := fixture.Open(t, fixture.Setup{Dir: dir})
		fixture.SetSecret(t, w.Registry, "example", "swordfish")
		a := &fixture.AgentMemory{}
		register := func(features []string) {
			in := fixture.NodeInput("a", 4, 4096)
			in.Features = features
			in.HostPaths = []string{"/dev/net"}
			if a.Node != nil {
				in.UID = &a.Node.UID
			}
			out, err := w.NodeSync.RegisterNode(fixture.Ctx, in)
			if err != nil {
				t.Fatal(err)
			}
			a.Node = out.Node
		}
		in := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"x"}, Runtime: runtime}
		register(slices.DeleteFunc(model.Features(), func(f string) bool { return slices.Contains(runtime.RequiredFeatures(), f) }))
		_, _, err := w.Services.DeployService(fixture.Ctx, in)
		fixture.WantCode(t, err, model.NoCapacity) // an older agent would ignore the field
		w.Stop()
		restore := fixture.Snapshot(t, dir)

		w = fixture.Open(t, fixture.Setup{Dir: dir})
		w.Returns(t, a.Node)
		register(append(model.Features(), runtime.RequiredFeatures()...))
		if _, _, err := w.Services.DeployService(fixture.Ctx, in); err != nil {
			t.Fatal(err)
		}
		a.RunServices(t, w.Server)
		check := func(when string) {
			a.Reports(t, w.Server)
			fixture.Equal(t, "the service "+when, runtime, withoutSecretIDs(a.Assigned(t, w.Server, "web").Runtime))
			ofInstance := runtime
			ofInstance.UserNamespace = cmp.Or(runtime.UserNamespace, a.Desired.Instances[0].Runtime.UserNamespace) // a default
			fixture.Equal(t, "the instance "+when, ofInstance, withoutSecretIDs(a.Desired.Instances[0].Runtime))
		}
		check("at first")
		w.Stop()
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		check("after a restart")
		w.Stop()
		restore()
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		check("after a restore")
	})
}

func TestRuntime_TheDeadlineCoversTheStopGrace(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	in := fixture.WebApp(1)
	in.Runtime.StopGrace = new(20 * time.Minute)
	fixture.Equal(t, "the deadline", model.DefaultDeadline+20*time.Minute, f.MustDeploy(in).App.Rollout.Deadline)
	for _, bad := range []time.Duration{-1, model.MaxStopGrace + 1} {
		in.Runtime.StopGrace = &bad
		_, err := f.Apps.DeployApp(fixture.Ctx, in)
		fixture.WantCode(t, err, model.Invalid)
	}
}

func TestRelease_EachFieldOfItsSpecNeedsARollout(t *testing.T) {
	t.Parallel()
	for field := range reflect.TypeFor[model.DeployServiceInput]().Fields() {
		var changed model.Release
		fillValue(reflect.ValueOf(&changed.Spec).Elem().FieldByIndex(field.Index))
		if changed.SameReplicas(&model.Release{}) {
			t.Errorf("a change of %s replaces no replica", field.Name)
		}
	}
}
