package registry_test

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestCanonicalInput(t *testing.T) {
	t.Parallel()
	zero, drain := time.Duration(0), model.DefaultDrainFor
	for name, c := range map[string]struct {
		input any
		want  string
	}{
		"nothing":             {model.DeployServiceInput{}, `{}`},
		"empty lists":         {model.LaunchInstanceInput{Image: "minimal", Command: []string{}, Env: model.Map{}, Volumes: []model.VolumeMount{}}, `{}`},
		"a default":           {model.DeployServiceInput{DrainFor: &drain}, `{}`},
		"a zero that is none": {model.DeployServiceInput{DrainFor: &zero}, `{"drainFor":0}`},
		"an empty value":      {model.LaunchInstanceInput{Image: "minimal", Env: model.Map{"B": "", "A": "1"}}, `{"env":{"A":"1","B":""}}`},
		"an empty word":       {model.DeployServiceInput{Command: []string{"echo", ""}}, `{"command":["echo",""]}`},
		"any free port":       {model.DeployServiceInput{Publish: &model.Published{Protocol: model.TCP}}, `{"publish":{}}`},
		"a moment":            {model.CreateAccessKeyInput{ExpiresAt: new(time.Unix(0, 0).UTC())}, `{"expiresAt":"1970-01-01T00:00:00Z"}`},
		"embedded settings":   {model.RegisterServiceInput{Name: "db", Port: 5432, Labels: model.Map{"a": "1"}}, `{"labels":{"a":"1"},"name":"db","port":5432}`},
		"defaults in a list":  {model.RegisterServiceInput{Checks: []model.Check{{Tries: 1}, {Tries: 2}}}, `{"checks":[{"failAfter":0,"interval":0,"passAfter":0},{"failAfter":0,"interval":0,"passAfter":0,"tries":2}]}`},
	} {
		if got := canonicalInput(c.input); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// TestCanonicalInput_Defaults fills in what the API does for absent fields: none of it
// may be in the canonical input, or the next field with a default breaks retries.
func TestCanonicalInput_Defaults(t *testing.T) {
	t.Parallel()
	schema := apischema.Load()
	inputs := map[string]reflect.Type{
		"launchInstance":  reflect.TypeFor[model.LaunchInstanceInput](),
		"deployService":   reflect.TypeFor[model.DeployServiceInput](),
		"registerService": reflect.TypeFor[model.RegisterServiceInput](),
		"createAccessKey": reflect.TypeFor[model.CreateAccessKeyInput](),
		"deployApp":       reflect.TypeFor[model.DeployAppInput](),
		"rollbackApp":     reflect.TypeFor[model.RollbackAppInput](),
		"restartApp":      reflect.TypeFor[model.RestartAppInput](),
		"applyCompose":    reflect.TypeFor[model.ComposeInput](),
		"applyProject":    reflect.TypeFor[model.ApplyProjectInput](),
		"rollbackProject": reflect.TypeFor[model.RollbackProjectInput](),
		"runJob": reflect.TypeFor[struct {
			Name      string `json:"name"`
			RequestID string `json:"requestId"`
		}](),
		"removeProject": reflect.TypeFor[model.RemoveProjectInput](),
	}
	// Package graph compares the inputs of all other mutations with a requestId, and tests that none is forgotten.
	for name, input := range inputs {
		checkDefaults(t, schema, schema.Mutation.Fields.ForName(name).Arguments[0].Type.Name(), input)
	}
}

// checkDefaults checks an input type and those of its fields.
func checkDefaults(t *testing.T, schema *ast.Schema, name string, input reflect.Type) {
	t.Helper()
	sent := reflect.New(input).Elem()
	for _, f := range schema.Types[name].Fields {
		field := fieldOf(sent, f.Name)
		if !field.IsValid() {
			t.Errorf("%s.%s has no field of that name in the JSON of %s", name, f.Name, input)
			continue
		}
		if f.DefaultValue != nil {
			set(t, field, f.DefaultValue.Raw)
		}
		inner := field.Type()
		for inner.Kind() == reflect.Pointer || inner.Kind() == reflect.Slice {
			inner = inner.Elem()
		}
		if schema.Types[f.Type.Name()].Kind == ast.InputObject {
			checkDefaults(t, schema, f.Type.Name(), inner)
		}
	}
	if got := canonicalInput(sent.Interface()); got != "{}" {
		t.Errorf("%s with its defaults is %s: add them to inputDefaults", name, got)
	}
}

func fieldOf(v reflect.Value, name string) reflect.Value {
	for _, f := range reflect.VisibleFields(v.Type()) {
		if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); tag == name {
			return v.FieldByIndex(f.Index)
		}
	}
	return reflect.Value{}
}

// set gives a field a value as it is in the schema.
func set(t *testing.T, field reflect.Value, text string) {
	t.Helper()
	if field.Kind() == reflect.Pointer {
		field.Set(reflect.New(field.Type().Elem()))
		field = field.Elem()
	}
	number, err := strconv.ParseInt(text, 10, 64)
	switch {
	case field.Type() == reflect.TypeFor[time.Duration]():
		var d time.Duration
		d, err = time.ParseDuration(text)
		field.SetInt(int64(d))
	case field.CanInt():
		field.SetInt(number)
	case field.Kind() == reflect.String:
		field.SetString(text)
		err = nil
	case field.Kind() == reflect.Bool:
		field.SetBool(text == "true")
		err = nil
	default:
		t.Fatalf("a default %q of a %s", text, field.Type())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestRequestID_AnEmptyListIsNotAnAbsentOne(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	f.MustDeploy(fixture.WebApp(0))
	for _, field := range reflect.VisibleFields(reflect.TypeFor[model.DeployAppInput]()) {
		absent := model.DeployAppInput{Name: "web", RequestID: field.Name}
		empty := absent
		switch value := reflect.ValueOf(&empty).Elem().FieldByIndex(field.Index); {
		case len(field.Index) == 1: // not a setting
			continue
		case value.Kind() == reflect.Slice:
			value.Set(reflect.MakeSlice(field.Type, 0, 0))
		case value.Kind() == reflect.Map:
			value.Set(reflect.MakeMap(field.Type))
		default:
			continue
		}
		f.MustDeploy(absent)
		if _, err := f.Apps.DeployApp(fixture.Ctx, empty); model.CodeOf(err) != model.Conflict {
			t.Errorf("an empty %s is taken for a retry: %v", field.Name, err)
		}
	}
}

// Release e1b7151 has stored the hashes of these texts. A retry after the upgrade gets the earlier result.
func TestRequestID_HashesOfTheSecondReleaseMatch(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	first := f.MustDeploy(fixture.WebApp(0))
	for text, retry := range map[string]func() (*apps.Deployment, error){
		`["muster.RestartAppInput",{"id":"web","requestId":"r"}]`: func() (*apps.Deployment, error) {
			return f.Apps.RestartApp(fixture.Ctx, model.RestartAppInput{ID: "web", RequestID: "r"})
		},
		`["muster.RollbackAppInput",{"id":"web","requestId":"r"}]`: func() (*apps.Deployment, error) {
			return f.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "web", RequestID: "r"})
		},
		`{"AppSettings":{"port":81},"name":"web","requestId":"r"}`: func() (*apps.Deployment, error) {
			settings := model.AppSettings{Port: new(81), Checks: []model.Check{}}
			return f.Apps.DeployApp(fixture.Ctx, model.DeployAppInput{Name: "web", AppSettings: settings, RequestID: "r"})
		},
	} {
		fixture.Commit(t, f.Registry, func(_ registry.View, w *registry.Writes) error {
			w.Request(&model.Request{
				Principal: model.PrincipalOf(fixture.Ctx).Identity(),
				RequestID: "r",
				Hash:      fmt.Sprintf("%x", sha256.Sum256([]byte(text))),
				ObjectID:  first.Release.ID,
				At:        time.Now(),
			})
			return nil
		})
		if d, err := retry(); err != nil || d.Release.ID != first.Release.ID {
			t.Errorf("%s: %+v, %v", text, d, err)
		}
	}
}

func canonicalInput(input any) string { return string(base.CanonicalInput(input)) }
