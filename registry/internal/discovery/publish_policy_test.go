package discovery_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/liveness"
)

func setFlaw(f *fixture.Feed, flaw string) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.FoundFlaw = flaw
}

func TestGate_OpensWhenStableAndClosesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture.Feed{}
		h := fixture.NewHost(t, fixture.Setup{Feed: f})
		s := fixture.Registered(t, h, func(in *model.DeployServiceInput) {
			in.StableFor = 10 * time.Second
			in.Checks = []model.Check{{Name: "up", Kind: model.TCPCheck}}
		})
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthUnknown))
		fixture.WantEntries(t, h.Server, "web", 0)
		well := fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK)
		well.Checks = []model.CheckResult{{Name: "up", Status: model.CheckOK}}
		h.ReportStatus(t, model.Running, well)
		fixture.WantEntries(t, h.Server, "web", 0)
		if why := h.NotRegistered(h.Service(s.ID)); why == "" {
			t.Error("nothing says why it is not registered")
		}
		time.Sleep(10 * time.Second)
		got := fixture.WantEntries(t, h.Server, "web", 1)[0]
		if got.Address != h.Instance(h.TheInstance.ID).Addr || got.Port == nil || *got.Port != 80 || got.Annotations["node"] != "n1" || !got.Own {
			t.Errorf("the entry is %+v", got)
		}
		if kept := f.Entries(); len(kept) != 1 || !kept[0].Refresh {
			t.Errorf("the feed keeps %+v", kept)
		}
		bad := fixture.ServiceReport(s, model.ServiceRunning, model.HealthBad)
		bad.Checks = []model.CheckResult{{Name: "up", Status: model.CheckCritical}}
		h.ReportStatus(t, model.Running, bad)
		fixture.WantEntries(t, h.Server, "web", 0)
		if kept := f.Entries(); len(kept) != 0 {
			t.Errorf("the feed still keeps %+v", kept)
		}
		fixture.CheckLog(t, h.Server)
	})
}

// An entry of a service outlives three beats, so that a server which starts hears of its node in time; one by
// hand lives as long as it is told.
func TestGate_TTLs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{Feed: &fixture.Feed{}})
		least := 3 * liveness.DefaultInterval
		for k, c := range []struct {
			name        string
			given, want *time.Duration
		}{
			{"unset", nil, nil},
			{"never", new(model.RegistrationTTLForever), new(model.RegistrationTTLForever)},
			{"short", new(time.Second), &least},
			{"as-long", &least, &least},
			{"longer", new(time.Hour), new(time.Hour)},
		} {
			s := fixture.Registered(t, h, func(in *model.DeployServiceInput) {
				in.Name, in.Port, in.RegisterWhenStable[0].TTL = c.name, 81+k, c.given
			})
			h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
			if got := fixture.WantEntries(t, h.Server, c.name, 1)[0].TTL; (got == nil) != (c.want == nil) || got != nil && *got != *c.want {
				t.Errorf("%s: the entry lives for %v, want %v", c.name, got, c.want)
			}
		}
		in := model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.7", TTL: new(time.Second)}
		if e, _, err := h.Register(fixture.Ctx, in); err != nil || *e.TTL != time.Second {
			t.Errorf("got %+v, %v", e, err)
		}
		in.TTL = new(25 * time.Hour)
		_, _, err := h.Register(fixture.Ctx, in)
		fixture.WantField(t, err, "ttl")
		_, _, err = h.DeployService(fixture.Ctx, model.DeployServiceInput{
			InstanceID: &h.TheInstance.ID, Name: "x", Command: []string{"x"},
			RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}, {Cluster: "prod", Protocol: "https", TTL: in.TTL}},
		})
		fixture.WantField(t, err, "registerWhenStable.ttl")
	})
}

func TestGate_RefreshesOnceANodeIsHeardOf(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		again := fixture.Setup{Dir: t.TempDir(), Feed: &fixture.Feed{}}
		h := fixture.NewHost(t, again)
		s := fixture.Registered(t, h, nil)
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		fixture.WantEntries(t, h.Server, "web", 1)
		h.Stop()
		w := fixture.Open(t, again)
		fixture.WantEntries(t, w, "web", 1)
		if kept := again.Feed.Entries(); len(kept) != 1 || kept[0].Refresh {
			t.Fatalf("before a beat the feed keeps %+v", kept)
		}
		if _, err := w.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: h.TheNode.UID, Incarnation: 1}); err != nil {
			t.Fatal(err)
		}
		fixture.WantEntries(t, w, "web", 1)
		if kept := again.Feed.Entries(); len(kept) != 1 || !kept[0].Refresh {
			t.Errorf("after a beat the feed keeps %+v", kept)
		}
	})
}

func TestGate_OwnersShareAnEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		port := 443
		shared := func(name string, own int) func(*model.DeployServiceInput) {
			return func(in *model.DeployServiceInput) {
				in.Name, in.Port = name, own
				in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http", Service: "shared", Address: "192.0.2.9", Port: &port}}
			}
		}
		a, b := h.Deploy(t, shared("a", 81)), h.Deploy(t, shared("b", 82))
		both := []model.ServiceReportInput{fixture.ServiceReport(a, model.ServiceRunning, model.HealthOK), fixture.ServiceReport(b, model.ServiceRunning, model.HealthOK)}
		h.ReportStatus(t, model.Running, both...)
		if got := fixture.WantEntries(t, h.Server, "shared", 1)[0]; len(got.Owners) != 2 {
			t.Errorf("its owners are %v", got.Owners)
		}
		h.ReportStatus(t, model.Running, fixture.ServiceReport(a, model.ServiceFailed, model.HealthBad), both[1])
		if got := fixture.WantEntries(t, h.Server, "shared", 1)[0]; len(got.Owners) != 1 || got.Owners[0] != string(b.ID) {
			t.Errorf("its owners are %v", got.Owners)
		}
		h.ReportStatus(t, model.Running, fixture.ServiceReport(a, model.ServiceFailed, model.HealthBad), fixture.ServiceReport(b, model.ServiceFailed, model.HealthBad))
		fixture.WantEntries(t, h.Server, "shared", 0)
	})
}

func TestGate_ByHand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture.Feed{}
		dir := t.TempDir()
		w := fixture.Open(t, fixture.Setup{Dir: dir, Feed: f})
		port := 5432
		in := model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.7", Port: &port}
		e, _, err := w.Register(fixture.Ctx, in)
		if err != nil || e.Priority != model.DefaultPriority {
			t.Fatalf("registered: %+v, %v", e, err)
		}
		revision := w.ServerInfo().Revision
		if _, _, err := w.Register(fixture.Ctx, in); err != nil || w.ServerInfo().Revision != revision {
			t.Errorf("the same again made a change, or %v", err)
		}
		w.Stop()
		w = fixture.Open(t, fixture.Setup{Dir: dir, Feed: f})
		fixture.WantEntries(t, w, "db", 1)
		registrar := model.WithPrincipal(fixture.Ctx, model.Principal{Name: "ci", Role: model.Registrar, Scope: model.KeyScope{Services: []string{"web*"}}})
		_, _, err = w.Deregister(registrar, model.DeregisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.7", Port: &port})
		fixture.WantCode(t, err, model.Forbidden)
		if _, _, err := w.Deregister(fixture.Ctx, model.DeregisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.7", Port: &port}); err != nil {
			t.Fatal(err)
		}
		fixture.WantEntries(t, w, "db", 0)
		fixture.CheckLog(t, w)
	})
}

// What is wrong with a feed that can be reached is a condition for as long as it is.
func TestClusterHealth_FeedFlawed(t *testing.T) {
	t.Parallel()
	f := &fixture.Feed{}
	w := fixture.Open(t, fixture.Setup{Feed: f})
	for _, flaw := range []string{"", "one of the entries is not taken", ""} {
		setFlaw(f, flaw)
		h := w.ClusterHealth()
		at := slices.IndexFunc(h.Conditions, func(c *model.Condition) bool { return c.Name == model.FeedFlawed })
		switch {
		case (at >= 0) != (flaw != ""), (h.Status == model.ClusterDegraded) != (flaw != ""):
			t.Errorf("with the flaw %q it is %+v", flaw, h)
		case at >= 0 && (h.Conditions[at].Reason != flaw || h.Conditions[at].Since.Unix() != 1000):
			t.Errorf("got %+v", h.Conditions[at])
		}
	}
}

// Others write what is ours too: a lookup has it once, as ours, whatever theirs says.
func TestGate_TheSameEntryOfOthers(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
	port := 80
	in := model.RegisterInput{Cluster: "prod", Protocol: "http", Service: "web", Address: "192.0.2.5", Port: &port}
	if _, _, err := w.Register(fixture.Ctx, in); err != nil {
		t.Fatal(err)
	}
	theirs := model.Registration{Cluster: "prod", Protocol: "http", Service: "web", Address: "192.0.2.5", Port: &port, Priority: 1}
	if err := w.TakeForeign(fixture.Ctx, []registry.Foreign{{Subject: "a", Entry: &theirs, Origin: "x"}}); err != nil {
		t.Fatal(err)
	}
	for _, preferred := range []bool{false, true} {
		found, err := w.Registrations(model.RegistrationFilter{Service: "web"}, preferred)
		if err != nil || len(found.Entries) != 1 || !found.Entries[0].Own || found.Entries[0].Priority != model.DefaultPriority {
			t.Errorf("preferred %t: found %+v, %v", preferred, found.Entries, err)
		}
	}
	if _, _, err := w.Deregister(fixture.Ctx, model.DeregisterInput{Cluster: "prod", Protocol: "http", Service: "web", Address: "192.0.2.5", Port: &port}); err != nil {
		t.Fatal(err)
	}
	if found := fixture.Entries(t, w, "web"); len(found) != 1 || found[0].Own || found[0].Origin != "x" {
		t.Errorf("without ours: %+v", found)
	}
}

func TestGate_ForeignEntries(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	port := 80
	entry := model.Registration{Cluster: "prod", Protocol: "http", Service: "web", Address: "2001:db8::5", Port: &port, Priority: 10}
	four := entry
	four.Address, four.Priority = "192.0.2.5", 20
	news := []registry.Foreign{{Subject: "a", Entry: &entry, Origin: "x"}, {Subject: "b", Entry: &four}}
	if err := w.TakeForeign(fixture.Ctx, news); err != nil {
		t.Fatal(err)
	}
	revision := w.ServerInfo().Revision
	if err := w.TakeForeign(fixture.Ctx, news); err != nil || w.ServerInfo().Revision != revision {
		t.Errorf("a refresh made a change, or %v", err)
	}
	found := fixture.Entries(t, w, "web")
	if len(found) != 2 || found[0].Address != "192.0.2.5" {
		t.Errorf("found %+v", found)
	}
	preferred, err := w.Registrations(model.RegistrationFilter{Cluster: "*", Service: "web"}, true)
	if err != nil || len(preferred.Entries) != 1 || preferred.Entries[0].Priority != 10 {
		t.Errorf("preferred: %+v, %v", preferred, err)
	}
	if err := w.TakeForeign(fixture.Ctx, []registry.Foreign{{Subject: "a", Reason: "Remove"}}); err != nil {
		t.Fatal(err)
	}
	if found := fixture.Entries(t, w, "web"); len(found) != 1 {
		t.Errorf("after a removal: %+v", found)
	}
	fixture.CheckLog(t, w)
}

func TestGate_AddressAndAnnotationsFromTemplates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s := h.Deploy(t, func(in *model.DeployServiceInput) {
			in.RegisterWhenStable = []model.RegistrationSpec{
				{Cluster: "prod", Protocol: "http", Address: "{{ .Node.Addr }}", Annotations: model.Map{"on": `{{ if .Service.Publish }}{{ .Node.ID }}{{ else }}{{ .Instance.ID }}{{ end }}`}},
				{Cluster: "prod", Protocol: "http", Address: "{{ .Node.ID }}"},
			}
		})
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		got := fixture.WantEntries(t, h.Server, "web", 1)[0]
		if got.Address != h.TheNode.Addr || got.Annotations["on"] != string(h.TheInstance.ID) {
			t.Errorf("the entry is %+v", got)
		}
		if problems := h.EntryProblems(h.Service(s.ID)); len(problems) != 1 || !strings.Contains(problems[0], "not an IP address") {
			t.Errorf("problems: %q", problems)
		}
	})
}
