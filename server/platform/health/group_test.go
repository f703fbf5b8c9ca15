package health_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// A service group is the replicas of one app, or the external services of one name. Its id is "app/PROJECT/NAME" or
// "service/PROJECT/NAME", and the default project is main.

// The addresses of simulated external hosts.
const (
	firstHost  = "198.51.100.1"
	secondHost = "198.51.100.2"
	thirdHost  = "198.51.100.3"
)

// timeToJudge is enough for the server to bring its groups up to date.
const timeToJudge = 2 * time.Second

// withNodeAndExternalHosts runs a parallel test on a cluster with the node n1. Each external host accepts connections.
func withNodeAndExternalHosts(t *testing.T, test func(*testing.T, *healthtest.UptimeSite)) {
	healthtest.WithUptime(t, func(cluster *healthtest.UptimeSite) { test(cluster.T, cluster) })
}

// registerService registers an external service.
func registerService(t *testing.T, cluster *healthtest.UptimeSite, input model.RegisterServiceInput) *model.Service {
	t.Helper()
	service, _, err := cluster.RegisterService(fixture.Ctx, input)
	fixture.NoError(t, err)
	return service
}

// registerHealthyService registers an external service whose check "alive" is OK until reportCheck says otherwise.
func registerHealthyService(t *testing.T, cluster *healthtest.UptimeSite, name, address string) *model.Service {
	t.Helper()
	service := registerService(t, cluster, model.RegisterServiceInput{
		Name:    name,
		Address: address,
		Port:    5432,
		Checks:  []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: 24 * time.Hour}},
	})
	synctest.Wait()
	reportCheck(t, cluster, service, model.CheckOK)
	return service
}

func reportCheck(t *testing.T, cluster *healthtest.UptimeSite, service *model.Service, status model.CheckStatus) {
	t.Helper()
	id := model.ServiceID(service.Name + "@" + service.Address())
	_, err := cluster.ReportCheck(fixture.Ctx, model.ReportCheckInput{ServiceID: id, Check: "alive", Status: status})
	fixture.NoError(t, err)
}

// deployWebAppIn deploys the app web with one replica in a project, and does not wait.
func deployWebAppIn(t *testing.T, cluster *healthtest.UptimeSite, project string) {
	t.Helper()
	app := webApp()
	app.Project = project
	_, err := cluster.Apps.DeployApp(fixture.Ctx, app)
	fixture.NoError(t, err)
}

// group is what a caller sees of a service group.
type group struct {
	ID        string
	Severity  model.Severity
	Members   int
	OKMembers int
	Removed   bool
	HasUptime bool
}

// wantGroups compares all groups that a caller sees, including removed ones, in their order.
func wantGroups(t *testing.T, caller context.Context, cluster *healthtest.UptimeSite, want ...group) {
	t.Helper()
	var got []group
	for _, seen := range healthtest.GroupsOf(t, caller, cluster.Server, model.ServiceGroupFilter{WithRemoved: true}) {
		const days = 1
		uptime, _ := seen.Uptime(caller, days)
		got = append(got, group{
			ID:        seen.ID(),
			Severity:  seen.Severity,
			Members:   seen.Counts.Total(),
			OKMembers: seen.Counts.OK,
			Removed:   seen.Removed,
			HasUptime: uptime != nil,
		})
	}
	fixture.Equal(t, "the groups", want, got)
}

func wantNoGroups(t *testing.T, caller context.Context, cluster *healthtest.UptimeSite) {
	t.Helper()
	wantGroups(t, caller, cluster)
}

// A group is all external services of one name, which are its members. It is WARNING while only some of its checked
// members work, and CRITICAL when none does. A member without a check counts neither way. After the removal of all
// members, the group remains only for its uptime.
func TestGroups_SeverityFollowsTheCheckedMembers(t *testing.T) {
	withNodeAndExternalHosts(t, func(t *testing.T, cluster *healthtest.UptimeSite) {
		const id = "service/main/db"
		unchecked := registerService(t, cluster, model.RegisterServiceInput{Name: "db", Address: thirdHost, Port: 5432})
		cluster.Advance(timeToJudge)
		wantGroups(t, fixture.Ctx, cluster,
			group{ID: id, Severity: model.SeverityOK, Members: 1, OKMembers: 0, HasUptime: false})

		first := registerHealthyService(t, cluster, "db", firstHost) // with a check named alive, on port 5432
		second := registerHealthyService(t, cluster, "db", secondHost)
		cluster.Advance(timeToJudge)
		wantGroups(t, fixture.Ctx, cluster,
			group{ID: id, Severity: model.SeverityOK, Members: 3, OKMembers: 2, HasUptime: true})

		reportCheck(t, cluster, first, model.CheckCritical)
		cluster.Advance(timeToJudge)
		wantGroups(t, fixture.Ctx, cluster,
			group{ID: id, Severity: model.SeverityWarning, Members: 3, OKMembers: 1, HasUptime: true})

		// The last working member goes into maintenance. The outage is blamed on the one that has failed.
		_, err := cluster.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: second.ID})
		fixture.NoError(t, err)
		cluster.Advance(timeToJudge)
		wantGroups(t, fixture.Ctx, cluster,
			group{ID: id, Severity: model.SeverityCritical, Members: 3, OKMembers: 0, HasUptime: true})
		fixture.Equal(t, "the reason of the outage", firstHost+":5432: its check alive is CRITICAL",
			healthtest.UptimeOf(t, cluster.Server, "db").Outages[0].Reason)

		for _, service := range []*model.Service{unchecked, first, second} {
			_, _, err := cluster.RemoveService(fixture.Ctx, service.ID)
			fixture.NoError(t, err)
		}
		cluster.Advance(timeToJudge)
		wantGroups(t, fixture.Ctx, cluster, group{ID: id, Severity: model.SeverityIdle, Removed: true, HasUptime: true})
		notRemoved := healthtest.GroupsOf(t, fixture.Ctx, cluster.Server, model.ServiceGroupFilter{WithRemoved: false})
		fixture.Equal(t, "the groups that are not removed", 0, len(notRemoved))
	})
}

// Groups come by name, or with the worst first. Each page has the counts of the whole list, and a cursor of one order
// is refused in the other. A group is the replicas of an app, or the external services of one name.
func TestGroups_ComeInPagesByNameOrWorstFirst(t *testing.T) {
	withNodeAndExternalHosts(t, func(t *testing.T, cluster *healthtest.UptimeSite) {
		// The group db is OK. The group web is CRITICAL, because the node of its two replicas is silent.
		registerHealthyService(t, cluster, "db", firstHost)
		web := webApp()
		web.Replicas = new(2)
		_, err := cluster.Apps.DeployApp(fixture.Ctx, web)
		fixture.NoError(t, err)
		cluster.Advance(30 * time.Second)
		fixture.Equal(t, "the status of web", model.AppRunning, appstate.AppAt(cluster.View(), "web").Status)
		cluster.Silent[cluster.View().LiveNode("n1").UID] = true // the only node
		cluster.Advance(time.Minute)
		fixture.Equal(t, "the outages of web", 1, healthtest.UptimeOf(t, cluster.Server, "web").OutageCount)

		for _, test := range []struct {
			worstFirst bool
			wantNames  []string
		}{
			{worstFirst: false, wantNames: []string{"db", "web"}},
			{worstFirst: true, wantNames: []string{"web", "db"}},
		} {
			var names []string
			next := model.PageInput{First: new(1)}
			for hasNextPage := true; hasNextPage; {
				page, err := cluster.Insight.ServiceGroups(fixture.Ctx, nil, next, test.worstFirst)
				fixture.NoError(t, err)
				fixture.Equal(t, "the counts", model.SeverityCounts{OK: 1, Critical: 1}, page.Counts)
				names = append(names, page.Nodes()[0].Name)
				next.After, hasNextPage = page.PageInfo.EndCursor, page.PageInfo.HasNextPage
			}
			fixture.Equal(t, "the order", test.wantNames, names)

			// next still has the cursor of the last page.
			_, errInOtherOrder := cluster.Insight.ServiceGroups(fixture.Ctx, nil, next, !test.worstFirst)
			fixture.WantCode(t, errInOtherOrder, model.Invalid)
		}
	})
}

// Groups are sorted by project and then by name, whether they are apps or external services. If both have the same
// name, the app comes first.
func TestGroups_AppsAndExternalServicesAreSortedTogether(t *testing.T) {
	withNodeAndExternalHosts(t, func(t *testing.T, cluster *healthtest.UptimeSite) {
		const defaultProject = "" // is named main, and also has the external services
		for _, project := range []string{"shop", defaultProject, "blog"} {
			deployWebAppIn(t, cluster, project)
		}
		for index, name := range []string{"web-2", "web", "db", "web", "worker"} { // both named web form one group
			registerService(t, cluster, serviceWithTCPCheck(name, fmt.Sprint("198.51.100.", index+1)))
		}

		var ids []string
		for _, group := range healthtest.GroupsOf(t, fixture.Ctx, cluster.Server, model.ServiceGroupFilter{}) {
			ids = append(ids, group.ID())
		}

		fixture.Equal(t, "the groups", []string{
			"app/blog/web",
			"service/main/db",
			"app/main/web",
			"service/main/web",
			"service/main/web-2",
			"service/main/worker",
			"app/shop/web",
		}, ids)
	})
}

// The key of a project sees only the groups of that project. The key of a node sees only the external services that are
// listed under that node, and neither their project nor the group's uptime, which would tell of other members.
func TestGroups_AKeyWithAScopeLearnsNothingOfOthers(t *testing.T) {
	withNodeAndExternalHosts(t, func(t *testing.T, cluster *healthtest.UptimeSite) {
		deployWebAppIn(t, cluster, "Shop") // the case of a project's name does not matter
		deployWebAppIn(t, cluster, "blog")
		failing := registerHealthyService(t, cluster, "db", firstHost)
		reportCheck(t, cluster, failing, model.CheckCritical)
		workingOnN1 := serviceWithTCPCheck("db", secondHost)
		workingOnN1.NodeID = "n1"
		registerService(t, cluster, workingOnN1)
		cluster.Advance(30 * time.Second)

		keyOfShop := callerWithKey(t, cluster.Server, "shop", model.Deployer, model.KeyScope{Project: "shop"})
		keyOfN1 := callerWithKey(t, cluster.Server, "n1", model.Viewer, model.KeyScope{Nodes: []string{"n1"}})
		keyOfN2 := callerWithKey(t, cluster.Server, "n2", model.Viewer, model.KeyScope{Nodes: []string{"n2"}})

		blog := group{ID: "app/blog/web", Severity: model.SeverityOK, Members: 1, OKMembers: 1, HasUptime: true}
		shop := group{ID: "app/shop/web", Severity: model.SeverityOK, Members: 1, OKMembers: 1, HasUptime: true}
		wholeDB := group{
			ID:        "service/main/db",
			Severity:  model.SeverityWarning,
			Members:   2,
			OKMembers: 1,
			HasUptime: true,
		}
		// The id of a group is KIND/PROJECT/NAME. The key of n1 sees no project, and only the member on n1.
		partOfDB := group{ID: "service//db", Severity: model.SeverityOK, Members: 1, OKMembers: 1, HasUptime: false}
		wantGroups(t, fixture.Ctx, cluster, blog, wholeDB, shop) // an administrator
		wantGroups(t, keyOfShop, cluster, shop)
		wantGroups(t, keyOfN1, cluster, partOfDB)
		wantNoGroups(t, keyOfN2, cluster)
	})
}

// A new app with the name of a removed one may have another owner. So the key of a project sees no removed groups, and
// sees the uptime of a new app only from the first day that the app has to itself.
func TestGroups_AKeyOfAProjectLearnsNothingOfARemovedApp(t *testing.T) {
	withNodeAndExternalHosts(t, func(t *testing.T, cluster *healthtest.UptimeSite) {
		const day = 24 * time.Hour
		keyOfShop := callerWithKey(t, cluster.Server, "shop", model.Deployer, model.KeyScope{Project: "shop"})
		deployWebAppIn(t, cluster, "Shop") // the project shop, because the case of a project's name does not matter
		cluster.Advance(30 * time.Second)

		_, _, err := cluster.RemoveApp(fixture.Ctx, "Shop/web")
		fixture.NoError(t, err)
		cluster.Advance(30 * time.Second)
		wantNoGroups(t, keyOfShop, cluster)

		// A new app takes the name. It shares today with the removed one, so the key sees no uptime yet.
		deployWebAppIn(t, cluster, "shop")
		cluster.Advance(30 * time.Second)
		wantGroups(t, keyOfShop, cluster,
			group{ID: "app/shop/web", Severity: model.SeverityOK, Members: 1, OKMembers: 1, HasUptime: false})

		cluster.PassAsFollower(day) // skips a day without simulating it
		cluster.Advance(time.Second)
		const daysAskedFor = 90
		web := healthtest.GroupsOf(t, keyOfShop, cluster.Server, model.ServiceGroupFilter{})[0]
		uptime, err := web.Uptime(keyOfShop, daysAskedFor)
		fixture.NoError(t, err)
		startOfToday := time.Now().UTC().Truncate(day)
		fixture.Equal(t, "the beginning of the history", startOfToday, uptime.Since)
	})
}

// A service whose check warns leaves the discovery feed. If it is the group's only member, clients find nothing, so the
// group is CRITICAL and has an outage. For a service that is not published, the warning is only a warning.
func TestGroups_AWarningThatEmptiesTheFeedIsAnOutage(t *testing.T) {
	withNodeAndExternalHosts(t, func(t *testing.T, cluster *healthtest.UptimeSite) {
		db := registerHealthyService(t, cluster, "db", firstHost) // published by default

		reportCheck(t, cluster, db, model.CheckWarning)
		cluster.Advance(timeToJudge)
		wantGroups(t, fixture.Ctx, cluster,
			group{ID: "service/main/db", Severity: model.SeverityCritical, Members: 1, OKMembers: 0, HasUptime: true})
		fixture.Equal(t, "the outages", 1, healthtest.UptimeOf(t, cluster.Server, "db").OutageCount)

		unpublish := model.UpdateServiceInput{ID: "db", RegisterWhenStable: []model.RegistrationSpec{}} // no entries
		_, _, err := cluster.UpdateService(fixture.Ctx, unpublish)
		fixture.NoError(t, err)
		cluster.Advance(timeToJudge)
		wantGroups(t, fixture.Ctx, cluster,
			group{ID: "service/main/db", Severity: model.SeverityWarning, Members: 1, OKMembers: 0, HasUptime: true})
	})
}

// If warnings take all members of a group out of the feed, that is one outage. So exactly one member becomes critical
// and has a critical problem, in all views, until some member works again.
func TestGroups_AnOutageByWarningsIsOneCriticalProblem(t *testing.T) {
	withNodeAndExternalHosts(t, func(t *testing.T, cluster *healthtest.UptimeSite) {
		// Both form the group db, and are published. A service whose check warns leaves the feed.
		first := registerHealthyService(t, cluster, "db", firstHost)
		second := registerHealthyService(t, cluster, "db", secondHost)
		subscriber := subscribeToSeverities(t, cluster.Server, model.HealthFilter{})

		for _, step := range []struct {
			name         string
			service      *model.Service
			report       model.CheckStatus
			wantCritical int
		}{
			{name: "one warns", service: first, report: model.CheckWarning, wantCritical: 0},
			{name: "both warn", service: second, report: model.CheckWarning, wantCritical: 1},
			{name: "one works again", service: second, report: model.CheckOK, wantCritical: 0},
		} {
			reportCheck(t, cluster, step.service, step.report)
			cluster.Advance(5 * time.Minute)

			wantAllViewsAgree(t, subscriber)
			criticalProblems := 0
			for _, member := range []*model.Service{first, second} {
				if state.HasCriticalProblem(cluster.View(), string(member.ID)) {
					criticalProblems++
				}
			}
			fixture.Equal(t, "critical problems when "+step.name, step.wantCritical, criticalProblems)
			db := healthtest.GroupsOf(t, fixture.Ctx, cluster.Server, model.ServiceGroupFilter{})[0]
			fixture.Equal(t, "critical members when "+step.name, step.wantCritical, db.Counts.Critical)
		}
	})
}

// If several external services share a name, why explains the worst of them, and says how to select another.
func TestWhy_ANameOfSeveralExternalServicesMeansTheWorst(t *testing.T) {
	withNodeAndExternalHosts(t, func(t *testing.T, cluster *healthtest.UptimeSite) {
		registerHealthyService(t, cluster, "db", firstHost)
		failing := registerHealthyService(t, cluster, "db", secondHost)
		reportCheck(t, cluster, failing, model.CheckCritical)

		why := askWhy(t, fixture.Ctx, cluster.Server, "db")

		fixture.Equal(t, "the subject", string(failing.ID), why.ID)
		fixture.Equal(t, "the last reason", "2 services are named db, with problems in 1: select one with db@ADDRESS",
			why.Because[len(why.Because)-1])
	})
}
