package registry_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
)

func setSecret(t *testing.T, r *registry.Registry, name, value string) *model.SetSecretPayload {
	t.Helper()
	out, err := r.SetSecret(ctx, model.SetSecretInput{Name: name, Value: []byte(value)})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// withPassword runs a test with an app whose variable has the secret pw.
func withPassword(t *testing.T, test func(*testing.T, *farm)) {
	inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
		in := webApp(1)
		in.Runtime.SecretEnv = []model.SecretVariable{{Variable: "PW", Name: "pw"}}
		setSecret(t, f.Registry, "other/pw", "another")
		_, err := f.DeployApp(ctx, in)
		wantCode(t, err, model.NotFound)
		setSecret(t, f.Registry, "pw", "swordfish1")
		f.runs(in)
		test(t, f)
	})
}

// getsPassword checks what the node of the replica gets after a rollout.
func (f *farm) getsPassword(t *testing.T, want string) {
	t.Helper()
	f.pass(time.Minute)
	f.is(model.AppRunning, "")
	n := f.nodeOf(f.first())
	value, err := f.AssignedSecret(ctx, n.UID, n.Incarnation, f.first().Runtime.SecretEnv[0].ID)
	wantCode(t, err, "")
	same(t, "the value", want, string(value))
}

func TestNamedSecrets_RollOutAndNeverReturn(t *testing.T) {
	t.Parallel()
	withPassword(t, func(t *testing.T, f *farm) {
		same(t, "with the same value", []string{}, setSecret(t, f.Registry, "pw", "swordfish1").Apps)
		same(t, "in another project", []string{}, setSecret(t, f.Registry, "other/pw", "third").Apps)
		f.deployApp(model.DeployAppInput{Env: model.Map{"A": "b"}})
		f.getsPassword(t, "swordfish1")
		same(t, "with a new value", []string{"web"}, setSecret(t, f.Registry, "main/pw", "swordfish2").Apps)
		f.getsPassword(t, "swordfish2")

		_, err := f.RollbackApp(ctx, model.RollbackAppInput{ID: "web"})
		wantCode(t, err, "")
		f.getsPassword(t, "swordfish2")
		same(t, "the variable after the rollback", "first", f.first().Env["A"])

		_, _, err = f.RemoveSecret(ctx, "pw")
		wantCode(t, err, model.Conflict)
		f.deployApp(model.DeployAppInput{Reset: []string{"secretEnv"}})
		f.pass(time.Minute)
		_, _, err = f.RemoveSecret(ctx, "pw")
		wantCode(t, err, "")
		_, err = f.RollbackApp(ctx, model.RollbackAppInput{ID: "web"})
		wantCode(t, err, model.NotFound)
		var left []string
		for o := range f.View().Objects() {
			if o.Kind == model.KindSecretValue {
				left = append(left, string(o.Sealed))
			}
		}
		same(t, "the stored values", []string{"third"}, left)
	})
}

func TestNamedSecrets_AFailedValueIsNotQuoted(t *testing.T) {
	t.Parallel()
	withPassword(t, func(t *testing.T, f *farm) {
		old := f.first().InstanceID
		f.alter = func(_ *model.Node, m *model.InstanceReportInput) {
			if m.ID != old && len(m.Services) > 0 {
				m.Services[0].Status = model.ServiceFailed
				m.Services[0].Reason = "wrong password swordfish2"
			}
		}
		setSecret(t, f.Registry, "pw", "swordfish2\n")
		f.getsPassword(t, "swordfish1")
		list, err := f.Secrets(ctx, model.PageInput{})
		wantCode(t, err, "")
		same(t, "the outdated users", []string{"web"}, list.Edges[0].Node.Outdated)
		changes, err := f.History.ChangesAfter(ctx, 0, 10_000)
		wantCode(t, err, "")
		text, _ := json.Marshal(changes)
		same(t, "a value in a change", "", string(regexp.MustCompile(`swordfish|c3dvcmRmaXNo`).Find(text)))
		same(t, "its name in a change", true, strings.Contains(string(text), "wrong password $PW"))

		f.alter = nil
		same(t, "the version of a repetition", 2, setSecret(t, f.Registry, "pw", "swordfish2\n").Secret.Version)
		f.getsPassword(t, "swordfish2\n")
	})
}

func TestNamedSecrets_StartNoStoppedApp(t *testing.T) {
	t.Parallel()
	withPassword(t, func(t *testing.T, f *farm) {
		_, _, err := f.StopApp(ctx, "web")
		wantCode(t, err, "")
		f.pass(time.Minute)
		setSecret(t, f.Registry, "pw", "swordfish2")
		f.pass(model.DefaultDeadline + time.Minute)
		f.is(model.AppStopped, "")
		_, _, err = f.StartApp(ctx, "web")
		wantCode(t, err, "")
		f.getsPassword(t, "swordfish2")
	})
}

func TestNamedSecrets_RefuseBadInput(t *testing.T) {
	t.Parallel()
	withPassword(t, func(t *testing.T, f *farm) {
		for _, in := range []model.SetSecretInput{
			{Name: "empty"},
			{Name: "a/b/c", Generate: true},
			{Name: "..", Generate: true},
			{Name: "both", Generate: true, Value: []byte("x")},
			{Name: "large", Value: make([]byte, model.MaxSecretBytes+1)},
			{Name: "pw", Value: []byte("no\x00variable")},
		} {
			_, err := f.SetSecret(ctx, in)
			same(t, in.Name, model.Invalid, model.CodeOf(err))
		}
		_, err := f.DeployApp(ctx, model.DeployAppInput{Name: "web", Env: model.Map{"PW": "plain"}})
		wantCode(t, err, model.Invalid)
		_, err = f.SetSecret(ctx, model.SetSecretInput{Name: "pw", Generate: true, IfMissing: true})
		wantCode(t, err, "")
		f.getsPassword(t, "swordfish1")
	})
}

func TestHosts_SendTheirKeysOnlyToNodes(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		f.giveHost("web", "web.internal")
		f.wait(time.Second)
		person := model.WithPrincipal(untilEnd(t), model.Principal{Key: "key-1", Name: "ann", Role: model.Admin})
		err := f.Hosts().ServeNode(person, f.nodes[0].UID, f.nodes[0].Incarnation, func(*model.DirectoryPart) error {
			return model.Errorf(model.Invalid, "the routes were sent")
		})
		wantCode(t, err, model.Forbidden)
	})
}
