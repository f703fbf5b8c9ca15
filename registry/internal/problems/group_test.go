package problems_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// wantGroups compares id, severity and counts of the groups, and whether they have an uptime.
func (s *uptimeSite) wantGroups(caller context.Context, want ...string) {
	s.t.Helper()
	s.Advance(2 * time.Second)
	var got []string
	for _, group := range groupsOf(s.t, caller, s.Server, model.ServiceGroupFilter{WithRemoved: true}) {
		uptime, _ := group.Uptime(caller, 1)
		counts := group.Counts
		got = append(got, fmt.Sprintf("%s %s %d/%d%s%s", group.ID(), group.Severity, counts.OK, counts.Total(),
			fixture.When(group.Removed, " removed"), fixture.When(uptime != nil, " uptime")))
	}
	fixture.Equal(s.t, "the groups", want, got)
}

func TestGroups_Severity(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		unchecked := database(3)
		unchecked.Checks = nil
		fixture.WantCode(s.t, fixture.ErrOf3(s.RegisterService(fixture.Ctx, unchecked)), "")
		s.wantGroups(fixture.Ctx, "service/main/db OK 0/1")
		s.addDatabase(1)
		s.addDatabase(2)
		s.wantGroups(fixture.Ctx, "service/main/db OK 2/3 uptime")
		s.report(1, model.CheckCritical)
		s.wantGroups(fixture.Ctx, "service/main/db WARNING 1/3 uptime")
		maintain(s.t, s.Server, model.SetMaintenanceInput{ServiceID: "svc-3"})
		s.wantGroups(fixture.Ctx, "service/main/db CRITICAL 0/3 uptime")
		fixture.Equal(s.t, "the reason", "198.51.100.1:5432: its check alive is CRITICAL", uptimeOf(s.t, s.Server, "db").Outages[0].Reason)
		for _, id := range []model.ServiceID{"svc-1", "svc-2", "svc-3"} {
			fixture.WantCode(s.t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, id)), "")
		}
		s.wantGroups(fixture.Ctx, "service/main/db IDLE 0/0 removed uptime")
		fixture.Equal(s.t, "the present groups", 0, len(groupsOf(s.t, fixture.Ctx, s.Server, model.ServiceGroupFilter{})))
	})
}

func TestGroups_Pages(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		s.addDatabase(1)
		s.Runs(fixture.WebApp(2))
		s.Silent[s.Machines[0].UID] = true
		s.Advance(time.Minute)
		for worstFirst, want := range map[bool][]string{false: {"db", "web"}, true: {"web", "db"}} {
			var got []string
			page := model.PageInput{First: new(1)}
			for hasMore := true; hasMore; {
				found, err := s.ServiceGroups(fixture.Ctx, nil, page, worstFirst)
				fixture.WantCode(s.t, err, "")
				fixture.Equal(s.t, "the counts", model.SeverityCounts{OK: 1, Critical: 1}, found.Counts)
				got = append(got, found.Nodes()[0].Name)
				page.After, hasMore = found.PageInfo.EndCursor, found.PageInfo.HasNextPage
			}
			fixture.Equal(s.t, "the order", want, got)
			_, err := s.ServiceGroups(fixture.Ctx, nil, page, !worstFirst)
			fixture.WantCode(s.t, err, model.Invalid)
		}
		fixture.Equal(s.t, "the outages of an app on a silent node", 1, uptimeOf(s.t, s.Server, "web").OutageCount)
	})
}

func TestGroups_AKeyWithAScopeLearnsNothingOfOthers(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		for _, project := range []string{"Shop", "blog"} {
			in := fixture.WebApp(1)
			in.Project = project
			s.MustDeploy(in)
		}
		s.addDatabase(1)
		s.report(1, model.CheckCritical)
		listed := database(2)
		listed.NodeID = "n1"
		fixture.WantCode(s.t, fixture.ErrOf3(s.RegisterService(fixture.Ctx, listed)), "")
		s.Advance(30 * time.Second)
		s.wantGroups(fixture.Ctx, "app/blog/web OK 1/1 uptime", "service/main/db WARNING 1/2 uptime", "app/shop/web OK 1/1 uptime")
		keys := &externalSite{Server: s.Server, t: s.t}
		shop := keys.key("shop", model.Deployer, &model.KeyScope{Project: "shop"})
		s.wantGroups(shop, "app/shop/web OK 1/1 uptime")
		s.wantGroups(keys.key("n1", model.Viewer, &model.KeyScope{Nodes: []string{"n1"}}), "service//db OK 1/1")
		s.wantGroups(keys.key("n2", model.Viewer, &model.KeyScope{Nodes: []string{"n2"}}))

		// The next app with the name may have another owner.
		fixture.WantCode(s.t, fixture.ErrOf3(s.RemoveApp(fixture.Ctx, "Shop/web")), "")
		s.Advance(30 * time.Second)
		s.wantGroups(shop)
		next := fixture.WebApp(1)
		next.Project = "shop"
		s.MustDeploy(next)
		s.Advance(30 * time.Second)
		s.wantGroups(shop, "app/shop/web OK 1/1")
		s.follow(oneDay)
		s.Advance(time.Second)
		got, _ := groupsOf(s.t, shop, s.Server, model.ServiceGroupFilter{})[0].Uptime(shop, 90)
		fixture.Equal(s.t, "the beginning of its history", time.Now().UTC().Truncate(oneDay), got.Since)
	})
}

func TestGroups_AWarningThatEmptiesTheFeedIsAnOutage(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		s.addDatabase(1)
		s.report(1, model.CheckWarning)
		s.wantGroups(fixture.Ctx, "service/main/db CRITICAL 0/1 uptime")
		fixture.Equal(s.t, "the outages", 1, uptimeOf(s.t, s.Server, "db").OutageCount)
		unpublished := model.UpdateServiceInput{ID: "db", RegisterWhenStable: []model.RegistrationSpec{}}
		fixture.WantCode(s.t, fixture.ErrOf3(s.UpdateService(fixture.Ctx, unpublished)), "")
		s.wantGroups(fixture.Ctx, "service/main/db WARNING 0/1 uptime")
	})
}

func TestGroups_AnOutageByWarningsIsOneCriticalProblem(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		s.addDatabase(1)
		s.addDatabase(2)
		board := newBoard(s.t, s.Server, model.HealthFilter{})
		wantCritical := func(want int) {
			s.t.Helper()
			s.Advance(5 * time.Minute)
			board.wantAgreement()
			problems := 0
			for service := range s.View().Services() {
				if state.HasCriticalProblem(s.View(), string(service.ID)) {
					problems++
				}
			}
			fixture.Equal(s.t, "the critical problems", want, problems)
			group := groupsOf(s.t, fixture.Ctx, s.Server, model.ServiceGroupFilter{})[0]
			fixture.Equal(s.t, "the critical members", want, group.Counts.Critical)
		}
		s.report(1, model.CheckWarning)
		wantCritical(0)
		s.report(2, model.CheckWarning)
		wantCritical(1)
		s.report(2, model.CheckOK)
		wantCritical(0)
	})
}

func TestWhy_ANameOfSeveralExternalServicesMeansTheWorst(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		s.addDatabase(1)
		s.addDatabase(2)
		s.report(2, model.CheckCritical)
		why, err := s.Why(fixture.Ctx, "db", false)
		fixture.WantCode(s.t, err, "")
		fixture.Equal(s.t, "the subject", "svc-2", why.ID)
		fixture.Equal(s.t, "the last cause", "2 services are named db, with problems in 1: select one with db@ADDRESS",
			why.Because[len(why.Because)-1])
	})
}
