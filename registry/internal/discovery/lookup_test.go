package discovery_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// others fills a registry with so many entries of others: ten of each service.
func others(t testing.TB, w *fixture.Server, entries int) {
	t.Helper()
	addr := netip.MustParseAddr("198.18.0.0")
	var news []registry.Foreign
	for k := range entries {
		addr = addr.Next()
		e := model.Registration{
			Cluster: "prod", Protocol: "http", Service: fmt.Sprint("s", k/10), Address: addr.String(), Port: new(80), Priority: 1 + k%10, Annotations: model.Map{"k": "v"},
		}
		news = append(news, registry.Foreign{Subject: fmt.Sprint("subject-", k), Entry: &e, Origin: "x"})
	}
	for batch := range slices.Chunk(news, 1000) {
		if err := w.TakeForeign(fixture.Ctx, batch); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRegistrations_CostWhatTheyFind looks one service's ten entries up among few and among very many: that takes
// as many allocations, no SQL and no word to the feed.
func TestRegistrations_CostWhatTheyFind(t *testing.T) {
	cost := func(t *testing.T, entries int) float64 {
		f := &fixture.Feed{}
		w := fixture.Open(t, fixture.Setup{Feed: f})
		others(t, w, entries)
		time.Sleep(time.Second) // the feed is told meanwhile
		synctest.Wait()
		before, kept := w.Database.Statements(), f.Keeps.Load()+f.Updates.Load()
		look := func() {
			found, err := w.Registrations(model.RegistrationFilter{Cluster: "prod", Protocol: "*", Service: "s3"}, false)
			if err != nil || len(found.Entries) != 10 {
				t.Fatalf("found %+v, %v", found, err)
			}
		}
		allocations := testing.AllocsPerRun(100, look)
		if after, calls := w.Database.Statements(), f.Keeps.Load()+f.Updates.Load(); after != before || calls != kept {
			t.Errorf("among %d it took %d SQL statements and spoke %d times to the feed", entries, after-before, calls-kept)
		}
		return allocations
	}
	var few, many float64
	synctest.Test(t, func(t *testing.T) { few = cost(t, 100) })
	synctest.Test(t, func(t *testing.T) { many = cost(t, 10_000) })
	t.Logf("%.0f allocations among 100 entries, %.0f among 10,000", few, many)
	if many > few+10 { // the index is deeper
		t.Errorf("10 of 10,000 entries take %.0f allocations, 10 of 100 take %.0f", many, few)
	}
	if many > 100 {
		t.Errorf("10 entries take %.0f allocations", many)
	}
}

// What is not stable is withheld, with its health, and never beside what is in the feed.
func TestWithheld_IsWhatIsNotStable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s := fixture.Registered(t, h, nil)
		withheld := func(f model.RegistrationFilter) []registry.Withheld {
			t.Helper()
			found, err := h.Withheld(f)
			if err != nil {
				t.Fatal(err)
			}
			return found
		}
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		fixture.WantEntries(t, h.Server, "web", 1)
		if found := withheld(model.RegistrationFilter{}); len(found) != 0 {
			t.Errorf("what is in the feed is withheld: %+v", found)
		}
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthBad))
		fixture.WantEntries(t, h.Server, "web", 0)
		if found := withheld(model.RegistrationFilter{Service: "web"}); len(found) != 1 || found[0].Service != "web" || found[0].Health != model.HealthBad {
			t.Errorf("withheld are %+v", found)
		}
		if found := withheld(model.RegistrationFilter{Service: "db"}); len(found) != 0 {
			t.Errorf("of another service are withheld %+v", found)
		}
		if _, _, err := h.StopService(fixture.Ctx, s.ID); err != nil {
			t.Fatal(err)
		}
		if found := withheld(model.RegistrationFilter{}); len(found) != 0 {
			t.Errorf("of what nobody wants are withheld %+v", found)
		}
	})
}

func BenchmarkRegistrations_TenOf10000(b *testing.B) {
	w := fixture.Open(b, fixture.Setup{})
	others(b, w, 10_000)
	b.ReportAllocs()
	for b.Loop() {
		if found, err := w.Registrations(model.RegistrationFilter{Service: "s3"}, false); err != nil || len(found.Entries) != 10 {
			b.Fatal(found, err)
		}
	}
}
