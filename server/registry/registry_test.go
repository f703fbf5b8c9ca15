package registry_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestRegistry_RefusesContradictingOptions(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]registry.Options{
		"a network that is too small": {InstanceNetwork: netip.MustParsePrefix("10.0.0.0/25")},
		"a network with host bits":    {InstanceNetwork: netip.MustParsePrefix("10.0.0.1/16")},
		"an IPv6 network":             {InstanceNetwork: netip.MustParsePrefix("fd00::/16")},
	} {
		t.Run(name, func(t *testing.T) { fixture.WantCode(t, o.Validate(), model.Invalid) })
	}
}

func TestRegistry_SurvivesARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	n := w.Join(t, "n1", 4, 4096)
	i := w.Launch(t, fixture.Launch(model.Small))
	w.Report(t, n, 1, map[model.InstanceID]model.InstanceStatus{i.ID: model.Running})
	before := w.Insight.ServerInfo()
	w.Stop()

	w = fixture.Open(t, fixture.Setup{Dir: dir})
	after := w.Insight.ServerInfo()
	if after.Cursor != before.Cursor || after.ClusterUID != before.ClusterUID {
		t.Fatalf("history: %+v, want %+v", after, before)
	}
	fixture.WantStatus(t, w, i.ID, model.Running)
	if held := w.Fleet.Allocated(n); held.MemoryMB != 512 || held.Instances != 1 {
		t.Errorf("allocated after the restart: %+v", held)
	}
	if got := w.View().LiveNode("n1"); got == nil || got.LastSeen.IsZero() {
		t.Errorf("the node's last beat was not flushed at shutdown: %+v", got)
	}
	if next := w.Launch(t, fixture.Launch(model.Nano)); next.ID != "i-2" {
		t.Errorf("next id is %s, want i-2", next.ID)
	}
}

func TestRegistry_ReadsIssueNoSQL(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 8, 8192)
	i := w.Launch(t, fixture.Launch(model.Nano))
	before := w.Database.Statements()
	for range 10 {
		w.View().Instance(i.ID)
		w.View().LiveNode("n1")
		w.ClusterHealth()
		uid := string(n.UID)
		if _, err := w.Insight.Instances(state.Everything, &model.InstanceFilter{NodeID: &uid}, model.PageInput{}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.NodeSync.Assignments(t.Context(), n.UID, n.Incarnation); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1}); err != nil {
			t.Fatal(err)
		}
	}
	if after := w.Database.Statements(); after != before {
		t.Errorf("%d SQL statements for reads and beats, want none", after-before)
	}
}

// withRow is a store that has a further row of the table objects.
type withRow struct {
	registry.Store
	row *model.Object
}

func (s withRow) Load(ctx context.Context) (*model.State, error) {
	state, err := s.Store.Load(ctx)
	if err == nil {
		state.Objects = append(state.Objects, s.row)
	}
	return state, err
}

func TestOpen_NamesARowOfAWrongType(t *testing.T) {
	st := fixture.Open(t, fixture.Setup{}).Database
	for id, body := range map[string]string{
		"host:shop.example":         `{"users": "ann"}`,
		"project:shop":              `{"applied": {"version": "one"}}`,
		"setting:former-hosts/shop": `[]`,
	} {
		kind, _, _ := strings.Cut(id, ":")
		row := &model.Object{ID: id, Kind: model.ChangeKind(strings.ToUpper(kind)), Body: body}
		_, err := registry.Open(fixture.Ctx, registry.Deps{Store: withRow{st, row}}, registry.Options{})
		if err == nil || !strings.Contains(err.Error(), id) {
			t.Errorf("%s: %v", id, err)
		}
	}
}
