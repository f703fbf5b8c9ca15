package registry_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestAppSettings_HaveTheFormOfTheInputAndNoValues(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
		in := sized(model.AppSettings{Checks: []model.Check{}, Runtime: model.Runtime{StopGrace: new(time.Minute)}})
		in.Alerts = new(false)
		in.Env = model.Map{"KEY": "secret"}
		f.deployApp(in)
		s := f.AppSettings(ctx, "web")
		given, _ := json.Marshal(s.Given)
		same(t, "the given settings", `{"alerts":false,"checks":[],"command":["serve"],"replicas":1,`+
			`"runtime":{"stopGrace":"1m0s"},"stableFor":"0s"}`, string(given))
		same(t, "defaults and variables", []any{512, "5s", nil},
			[]any{s.Effective["memLimitMb"], s.Effective["drainFor"], s.Effective["env"]})
		same(t, "the names", []string{"KEY"}, s.EnvNames)
	})
}

func TestAppSettings_AnOldVersionIsRefused(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
		first := sized(model.AppSettings{})
		first.IfVersion = model.NoSettingsVersion
		f.deployApp(first)
		version := f.AppSettings(ctx, "web").Version
		f.pass(10 * time.Second)
		same(t, "the version after the rollout", version, f.AppSettings(ctx, "web").Version)
		_, err := f.DeployApp(ctx, first)
		wantCode(t, err, model.Conflict)
		for _, in := range []model.DeployAppInput{
			{Env: model.Map{"A": "1"}},
			{Env: model.Map{"A": "2"}},
			{Replicas: new(2)},
			{Hosts: []model.HostInput{{Host: "web.internal", Port: new(80)}}},
		} {
			in.Name = "web"
			in.IfVersion = f.AppSettings(ctx, "web").Version
			in.RequestID = in.IfVersion
			f.deployApp(in)
			f.deployApp(in) // a retry is no conflict
			in.RequestID = ""
			_, err := f.DeployApp(ctx, in)
			wantCode(t, err, model.Conflict)
		}
	})
}

func TestAppSettings_ARollbackDoesWhatItsPlanSays(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
		back := model.RollbackAppInput{ID: "web"}
		f.runs(sized(model.AppSettings{}))
		_, err := f.PlanRollback(ctx, back)
		wantCode(t, err, model.Conflict)
		f.runs(model.DeployAppInput{Name: "web", Env: model.Map{"A": "1"}})

		plan, err := f.PlanRollback(ctx, back)
		same(t, "the error", nil, err)
		want := []model.FieldChange{{Field: "env.A", From: "(a value)"}}
		same(t, "the planned changes", want, plan.Changes)
		same(t, "the step", model.ReplaceReplica, plan.Placements[0].Action)
		same(t, "the target after the plan", 2, f.View().AppAt("web").TargetRelease)

		d, err := f.RollbackApp(ctx, back)
		same(t, "the error", nil, err)
		same(t, "the changes", want, d.Changes)
		compared, _ := f.CompareRelease(d.Release, 2)
		same(t, "the comparison", want, compared)
		_, found := f.CompareRelease(d.Release, 0)
		same(t, "a release before the first", false, found)
	})
}
