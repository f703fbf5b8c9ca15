package problems_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

// wantGroups compares id, severity and counts of the groups, and whether they have an uptime.
func wantGroups(s *healthtest.UptimeSite, caller context.Context, want ...string) {
	s.T.Helper()
	s.Advance(2 * time.Second)
	var got []string
	for _, group := range healthtest.GroupsOf(s.T, caller, s.Server, model.ServiceGroupFilter{WithRemoved: true}) {
		uptime, _ := group.Uptime(caller, 1)
		counts := group.Counts
		got = append(got, fmt.Sprintf("%s %s %d/%d%s%s", group.ID(), group.Severity, counts.OK, counts.Total(),
			fixture.When(group.Removed, " removed"), fixture.When(uptime != nil, " uptime")))
	}
	fixture.Equal(s.T, "the groups", want, got)
}

func TestGroups_Severity(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		unchecked := healthtest.Database(3)
		unchecked.Checks = nil
		fixture.NoError(s.T, fixture.ErrOf3(s.RegisterService(fixture.Ctx, unchecked)))
		wantGroups(s, fixture.Ctx, "service/main/db OK 0/1")
		s.AddDatabase(1)
		s.AddDatabase(2)
		wantGroups(s, fixture.Ctx, "service/main/db OK 2/3 uptime")
		s.ReportDatabase(1, model.CheckCritical)
		wantGroups(s, fixture.Ctx, "service/main/db WARNING 1/3 uptime")
		healthtest.Maintain(s.T, s.Server, model.SetMaintenanceInput{ServiceID: "svc-3"})
		wantGroups(s, fixture.Ctx, "service/main/db CRITICAL 0/3 uptime")
		fixture.Equal(s.T, "the reason", "198.51.100.1:5432: its check alive is CRITICAL", healthtest.UptimeOf(s.T, s.Server, "db").Outages[0].Reason)
		for _, id := range []model.ServiceID{"svc-1", "svc-2", "svc-3"} {
			fixture.NoError(s.T, fixture.ErrOf3(s.RemoveService(fixture.Ctx, id)))
		}
		wantGroups(s, fixture.Ctx, "service/main/db IDLE 0/0 removed uptime")
		fixture.Equal(s.T, "the present groups", 0, len(healthtest.GroupsOf(s.T, fixture.Ctx, s.Server, model.ServiceGroupFilter{})))
	})
}

func TestGroups_Pages(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		s.AddDatabase(1)
		s.Runs(fixture.WebApp(2))
		s.Silent[s.Machines[0].UID] = true
		s.Advance(time.Minute)
		for worstFirst, want := range map[bool][]string{false: {"db", "web"}, true: {"web", "db"}} {
			var got []string
			page := model.PageInput{First: new(1)}
			for hasMore := true; hasMore; {
				found, err := s.ServiceGroups(fixture.Ctx, nil, page, worstFirst)
				fixture.NoError(s.T, err)
				fixture.Equal(s.T, "the counts", model.SeverityCounts{OK: 1, Critical: 1}, found.Counts)
				got = append(got, found.Nodes()[0].Name)
				page.After, hasMore = found.PageInfo.EndCursor, found.PageInfo.HasNextPage
			}
			fixture.Equal(s.T, "the order", want, got)
			_, err := s.ServiceGroups(fixture.Ctx, nil, page, !worstFirst)
			fixture.WantCode(s.T, err, model.Invalid)
		}
		fixture.Equal(s.T, "the outages of an app on a silent node", 1, healthtest.UptimeOf(s.T, s.Server, "web").OutageCount)
	})
}

func TestGroups_AppsAndExternalServicesAreSortedTogether(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		for _, project := range []string{"shop", "", "blog"} {
			in := fixture.WebApp(1)
			in.Project = project
			s.MustDeploy(in)
		}
		for k, name := range []string{"web-2", "web", "db", "web", "worker"} {
			in := healthtest.Database(k + 1)
			in.Name = name
			fixture.NoError(s.T, fixture.ErrOf3(s.RegisterService(fixture.Ctx, in)))
		}
		var got []string
		for _, group := range healthtest.GroupsOf(s.T, fixture.Ctx, s.Server, model.ServiceGroupFilter{}) {
			got = append(got, group.ID())
		}
		fixture.Equal(s.T, "the groups", []string{
			"app/blog/web", "service/main/db", "app/main/web", "service/main/web", "service/main/web-2",
			"service/main/worker", "app/shop/web",
		}, got)
	})
}

func TestGroups_AKeyWithAScopeLearnsNothingOfOthers(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		for _, project := range []string{"Shop", "blog"} {
			in := fixture.WebApp(1)
			in.Project = project
			s.MustDeploy(in)
		}
		s.AddDatabase(1)
		s.ReportDatabase(1, model.CheckCritical)
		listed := healthtest.Database(2)
		listed.NodeID = "n1"
		fixture.NoError(s.T, fixture.ErrOf3(s.RegisterService(fixture.Ctx, listed)))
		s.Advance(30 * time.Second)
		wantGroups(s, fixture.Ctx, "app/blog/web OK 1/1 uptime", "service/main/db WARNING 1/2 uptime", "app/shop/web OK 1/1 uptime")
		keys := &healthtest.ExternalSite{Server: s.Server, T: s.T}
		shop := keys.NewCaller("shop", model.Deployer, &model.KeyScope{Project: "shop"})
		wantGroups(s, shop, "app/shop/web OK 1/1 uptime")
		wantGroups(s, keys.NewCaller("n1", model.Viewer, &model.KeyScope{Nodes: []string{"n1"}}), "service//db OK 1/1")
		wantGroups(s, keys.NewCaller("n2", model.Viewer, &model.KeyScope{Nodes: []string{"n2"}}))

		// The next app with the name may have another owner.
		fixture.NoError(s.T, fixture.ErrOf3(s.RemoveApp(fixture.Ctx, "Shop/web")))
		s.Advance(30 * time.Second)
		wantGroups(s, shop)
		next := fixture.WebApp(1)
		next.Project = "shop"
		s.MustDeploy(next)
		s.Advance(30 * time.Second)
		wantGroups(s, shop, "app/shop/web OK 1/1")
		s.PassAsFollower(healthtest.OneDay)
		s.Advance(time.Second)
		got, _ := healthtest.GroupsOf(s.T, shop, s.Server, model.ServiceGroupFilter{})[0].Uptime(shop, 90)
		fixture.Equal(s.T, "the beginning of its history", time.Now().UTC().Truncate(healthtest.OneDay), got.Since)
	})
}

func TestGroups_AWarningThatEmptiesTheFeedIsAnOutage(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		s.AddDatabase(1)
		s.ReportDatabase(1, model.CheckWarning)
		wantGroups(s, fixture.Ctx, "service/main/db CRITICAL 0/1 uptime")
		fixture.Equal(s.T, "the outages", 1, healthtest.UptimeOf(s.T, s.Server, "db").OutageCount)
		unpublished := model.UpdateServiceInput{ID: "db", RegisterWhenStable: []model.RegistrationSpec{}}
		fixture.NoError(s.T, fixture.ErrOf3(s.UpdateService(fixture.Ctx, unpublished)))
		wantGroups(s, fixture.Ctx, "service/main/db WARNING 0/1 uptime")
	})
}

func TestGroups_AnOutageByWarningsIsOneCriticalProblem(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		s.AddDatabase(1)
		s.AddDatabase(2)
		board := healthtest.NewBoard(s.T, s.Server, model.HealthFilter{})
		wantCritical := func(want int) {
			s.T.Helper()
			s.Advance(5 * time.Minute)
			board.WantAgreement()
			problems := 0
			for service := range s.View().Services() {
				if state.HasCriticalProblem(s.View(), string(service.ID)) {
					problems++
				}
			}
			fixture.Equal(s.T, "the critical problems", want, problems)
			group := healthtest.GroupsOf(s.T, fixture.Ctx, s.Server, model.ServiceGroupFilter{})[0]
			fixture.Equal(s.T, "the critical members", want, group.Counts.Critical)
		}
		s.ReportDatabase(1, model.CheckWarning)
		wantCritical(0)
		s.ReportDatabase(2, model.CheckWarning)
		wantCritical(1)
		s.ReportDatabase(2, model.CheckOK)
		wantCritical(0)
	})
}

func TestWhy_ANameOfSeveralExternalServicesMeansTheWorst(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		s.AddDatabase(1)
		s.AddDatabase(2)
		s.ReportDatabase(2, model.CheckCritical)
		why, err := s.Why(fixture.Ctx, "db", false)
		fixture.NoError(s.T, err)
		fixture.Equal(s.T, "the subject", "svc-2", why.ID)
		fixture.Equal(s.T, "the last cause", "2 services are named db, with problems in 1: select one with db@ADDRESS",
			why.Because[len(why.Because)-1])
	})
}
