package apps_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestNamedSecrets_RollOutAndNeverReturn(t *testing.T) {
	t.Parallel()
	fixture.WithPassword(t, func(t *testing.T, f *fixture.Cluster) {
		fixture.Equal(t, "with the same value", []string{}, fixture.SetSecret(t, f.Registry, "pw", "swordfish1").Apps)
		fixture.Equal(t, "in another project", []string{}, fixture.SetSecret(t, f.Registry, "other/pw", "third").Apps)
		f.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "b"}})
		f.GetsPassword(t, "swordfish1")
		fixture.Equal(t, "with a new value", []string{"web"}, fixture.SetSecret(t, f.Registry, "main/pw", "swordfish2").Apps)
		f.GetsPassword(t, "swordfish2")

		_, err := f.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "web"})
		fixture.NoError(t, err)
		f.GetsPassword(t, "swordfish2")
		fixture.Equal(t, "the variable after the rollback", "first", f.First().Env["A"])

		_, _, err = f.Catalog.RemoveSecret(fixture.Ctx, "pw")
		fixture.WantCode(t, err, model.Conflict)
		f.MustDeploy(model.DeployAppInput{Reset: []string{"secretEnv"}})
		f.Advance(time.Minute)
		_, _, err = f.Catalog.RemoveSecret(fixture.Ctx, "pw")
		fixture.NoError(t, err)
		_, err = f.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "web"})
		fixture.WantCode(t, err, model.NotFound)
		var left []string
		for o := range f.View().Objects() {
			if o.Kind == model.KindSecretValue {
				left = append(left, string(o.Sealed))
			}
		}
		fixture.Equal(t, "the stored values", []string{"third"}, left)
	})
}

func TestNamedSecrets_AFailedValueIsNotQuoted(t *testing.T) {
	t.Parallel()
	fixture.WithPassword(t, func(t *testing.T, f *fixture.Cluster) {
		old := f.First().InstanceID
		f.Alter = func(_ *model.Node, m *model.InstanceReportInput) {
			if m.ID != old && len(m.Services) > 0 {
				m.Services[0].Status = model.ServiceFailed
				m.Services[0].Reason = "wrong password swordfish2"
			}
		}
		fixture.SetSecret(t, f.Registry, "pw", "swordfish2\n")
		f.GetsPassword(t, "swordfish1")
		list, err := f.Catalog.Secrets(fixture.Ctx, model.PageInput{})
		fixture.NoError(t, err)
		fixture.Equal(t, "the outdated users", []string{"web"}, list.Edges[0].Node.Outdated)
		changes, err := f.History.ChangesAfter(fixture.Ctx, 0, 10_000)
		fixture.NoError(t, err)
		text, _ := json.Marshal(changes)
		fixture.Equal(t, "a value in a change", "", string(regexp.MustCompile(`swordfish|c3dvcmRmaXNo`).Find(text)))
		fixture.Equal(t, "its name in a change", true, strings.Contains(string(text), "wrong password $PW"))

		f.Alter = nil
		fixture.Equal(t, "the version of a repetition", 2, fixture.SetSecret(t, f.Registry, "pw", "swordfish2\n").Secret.Version)
		f.GetsPassword(t, "swordfish2\n")
	})
}

func TestNamedSecrets_StartNoStoppedApp(t *testing.T) {
	t.Parallel()
	fixture.WithPassword(t, func(t *testing.T, f *fixture.Cluster) {
		_, _, err := f.StopApp(fixture.Ctx, "web")
		fixture.NoError(t, err)
		f.Advance(time.Minute)
		fixture.SetSecret(t, f.Registry, "pw", "swordfish2")
		f.Advance(model.DefaultDeadline + time.Minute)
		f.Is(model.AppStopped, "")
		_, _, err = f.Apps.StartApp(fixture.Ctx, "web")
		fixture.NoError(t, err)
		f.GetsPassword(t, "swordfish2")
	})
}

func TestNamedSecrets_RefuseBadInput(t *testing.T) {
	t.Parallel()
	fixture.WithPassword(t, func(t *testing.T, f *fixture.Cluster) {
		for _, in := range []model.SetSecretInput{
			{Name: "empty"},
			{Name: "a/b/c", Generate: true},
			{Name: "..", Generate: true},
			{Name: "both", Generate: true, Value: []byte("x")},
			{Name: "large", Value: make([]byte, model.MaxSecretBytes+1)},
			{Name: "pw", Value: []byte("no\x00variable")},
		} {
			_, err := f.Apps.SetSecret(fixture.Ctx, in)
			fixture.Equal(t, in.Name, model.Invalid, model.CodeOf(err))
		}
		_, err := f.Apps.DeployApp(fixture.Ctx, model.DeployAppInput{Name: "web", Env: model.Map{"PW": "plain"}})
		fixture.WantCode(t, err, model.Invalid)
		_, err = f.Apps.SetSecret(fixture.Ctx, model.SetSecretInput{Name: "pw", Generate: true, IfMissing: true})
		fixture.NoError(t, err)
		f.GetsPassword(t, "swordfish1")
	})
}

func TestHosts_SendTheirKeysOnlyToNodes(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("web", "web.internal")
		f.Wait(time.Second)
		person := model.WithPrincipal(fixture.UntilEnd(t), model.Principal{Key: "key-1", Name: "ann", Role: model.Admin})
		err := f.Hosts.ServeNode(person, f.Machines[0].UID, f.Machines[0].Incarnation, func(*model.DirectoryPart) error {
			return model.Errorf(model.Invalid, "the routes were sent")
		})
		fixture.WantCode(t, err, model.Forbidden)
	})
}
