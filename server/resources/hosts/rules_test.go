package hosts_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// Forward authentication refuses requests while its app is missing, and new rules are refused while an ingress node has
// an older agent.
func TestHosts_RulesNeedTheirAppAndNewAgents(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		guarded := model.HostInput{Host: "a.internal", ForwardAuth: new("http://auth:9091/check")}
		_, err := f.TryHosts("web", guarded)
		fixture.Equal(t, "the error", nil, err)
		auth := func() routing.Route { return f.Table.Site("a.internal").Routes[0].Rules.Auth.Route }
		fixture.Equal(t, "it refuses", true, auth().Stopped)
		f.WantWhy("https://a.internal", "the app auth, which does not exist")
		f.GiveHost("auth", "auth.internal")
		fixture.Equal(t, "the target", "app-2 9091", fmt.Sprint(auth().App, " ", auth().Port))
		f.WantWhy("https://a.internal", "the app auth, which does not run")
		_, err = f.TryHosts("web", model.HostInput{Host: "b.internal", AuthHeaders: []string{"Remote-User"}})
		fixture.WantCode(t, err, model.Invalid)

		older := fixture.NodeInput("n2", 1, 1024)
		older.Features = []string{model.IngressFeature(80, 443)}
		joined, err := f.NodeSync.RegisterNode(fixture.Ctx, older)
		fixture.Equal(t, "the error", nil, err)
		_, err = f.Hosts.Report(fixture.Ctx, model.ReportIngressInput{UID: joined.Node.UID, Incarnation: 1, Applied: 1})
		fixture.Equal(t, "the error", nil, err)
		f.WantWhy("https://a.internal", "n2 answers 403")
		_, err = f.TryHosts("web", model.HostInput{Host: "b.internal", Headers: []string{"X-A: b"}})
		fixture.WantCode(t, err, model.Conflict)
	})
}

// A domain that an earlier muster served despite an untranslated middleware stays served with a warning, but a
// middleware that is new is refused.
func TestHosts_OfAnEarlierVersionStayServed(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		apply := func(pinned *bool, u *model.UntranslatedInput) (*model.ProjectPlan, error) {
			app := fixture.WebApp(0)
			app.Hosts = []model.HostInput{{Host: "a.internal", Pinned: pinned, Untranslated: u}}
			defer f.Wait(2 * time.Second)
			plan, _, err := f.Versions.Apply(fixture.Ctx, model.ApplyProjectInput{Name: "shop", Apps: []model.ProjectAppInput{{App: app}}})
			return plan, err
		}
		storeAsEarlier := func(pinned bool) {
			_, err := apply(&pinned, nil)
			fixture.Equal(t, "the error", nil, err)
			fixture.Commit(t, f.Registry, func(v state.View, w *state.Writes) error {
				const kind = state.Kind[model.Host](model.KindHost)
				h := *kind.Get(v, "a.internal")
				h.Waived = nil
				return kind.Put(w, h.Name, &h, []byte("{}"), "")
			})
		}
		wantServed := func(u *model.UntranslatedInput) {
			plan, err := apply(nil, u)
			fixture.Equal(t, "the error", nil, err)
			fixture.Equal(t, "networks", 0, len(f.Table.Site("a.internal").Routes[0].AllowFrom))
			warns := slices.ContainsFunc(plan.Warnings, func(w model.Warning) bool { return w.Code == model.WarnProtectionWaived })
			fixture.Equal(t, "a warning", u != nil, warns)
			fixture.Equal(t, "a change", u != nil, plan.Changed)
		}
		sso := &model.UntranslatedInput{Names: []string{"sso@file"}}

		storeAsEarlier(false)
		_, err := apply(nil, sso) // that version would have withheld it, so the label is new
		fixture.WantCode(t, err, model.Conflict)
		wantServed(&model.UntranslatedInput{Names: sso.Names, Overlooked: sso.Names})
		storeAsEarlier(true)
		wantServed(sso)
		storeAsEarlier(true)
		wantServed(nil)
		_, err = apply(nil, sso)
		fixture.WantCode(t, err, model.Conflict)
	})
}
