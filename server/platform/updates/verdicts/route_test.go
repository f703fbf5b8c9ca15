package verdicts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// route returns what visitors of shop.internal get.
func (f *frontPageShop) route() *model.Host { return hosts.RouteOf(f.View(), "shop.internal", "") }

// deployAndWait deploys an app of the project shop as muster deploy does, and lets its deadline pass.
func (f *frontPageShop) deployAndWait(in model.DeployAppInput) *model.App {
	f.T.Helper()
	in.Project = "shop"
	fixture.NoError(f.T, fixture.ErrOf(f.Apps.DeployApp(fixture.Ctx, in)))
	f.Advance(time.Minute)
	return appstate.AppAt(f.View(), "shop/"+in.Name)
}

// hostOfWeb returns a deployment that only changes shop.internal.
func hostOfWeb(h model.HostInput) model.DeployAppInput {
	h.Host = "shop.internal"
	return model.DeployAppInput{Name: "web", Hosts: []model.HostInput{h}}
}

// fileAt returns a shop whose domain leads to a port of web, which answers only at 9091.
func fileAt(port int) model.ApplyProjectInput {
	return fixture.HostedAt(port, fixture.ShopFile("web=at-9091"))
}

// fileWithLogin returns a shop whose login service answers only at 9091.
func fileWithLogin(web, url string) model.ApplyProjectInput {
	in := fixture.HostedAt(80, fixture.ShopFile("web="+web, "auth=at-9091"))
	in.Apps[0].App.Hosts[0].ForwardAuth = &url
	return in
}

func TestRoute_AWrongPortFailsTheUpdateAndVisitorsKeepTheOldOne(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.Up(fileAt(9091))

		f.Apply(fileAt(81))
		f.Advance(10 * time.Second)
		f.Reach(model.ProjectDeploying, "keeps its previous route until the new one answers: web gives no answer at port 81")
		f.restart()
		f.Reach(model.ProjectFailed, "the change of shop.internal has failed, and visitors keep the previous route")

		fixture.Equal(t, "the port", 9091, f.route().Port)
		fixture.Equal(t, "whether a rollback may return to it", false, appstate.VersionsOf(f.View(), "shop")[0].HasWorked())
		f.Has(f.Explain("shop"), "web gives no answer at port 81", "muster up")
		f.Advance(time.Minute)
		f.WritesNothing()

		f.Apply(fileAt(81))
		f.Advance(10 * time.Second)
		fixture.Equal(t, "the status of a second attempt", model.ProjectDeploying, f.Applied().Status)
		f.Reach(model.ProjectFailed, "has failed")
		f.Up(fileAt(9091))
		fixture.Equal(t, "the reason after a correction", "", appstate.AppAt(f.View(), "shop/web").StatusReason)
	})
}

func TestRoute_ChangesWhenItsNewPortAnswers(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.Up(fileAt(9091))
		f.Apply(fileAt(81))
		f.Advance(10 * time.Second)
		fixture.Equal(t, "the port before the answer", 9091, f.route().Port)

		f.repaired.Store(true)
		f.Reach(model.ProjectRunning, "")

		fixture.Equal(t, "the port", 81, f.route().Port)
		f.Advance(5 * time.Second)
		f.wantVerdicts("WORKED WORKED", false)
	})
}

func TestRoute_OneThatDoesNotWorkChangesAtOnce(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.Up(fileAt(81))

		f.Apply(fileAt(82))
		f.Advance(time.Second)

		fixture.Equal(t, "the port", 82, f.route().Port)
	})
}

// The new port may have the login that replaces the old password.
func TestRoute_RestrictionsBeginAtOnceAndEndWithTheSwitch(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.deployAndWait(fileAt(9091).Apps[0].App)
		restricted := model.HostInput{Port: new(81), Logins: []string{"ann:first-password"}, AllowFrom: []string{"10.0.0.0/8"}}

		f.deployAndWait(hostOfWeb(restricted))
		fixture.Equal(t, "the port", 9091, f.route().Port)
		fixture.Equal(t, "the users", "ann", strings.Join(f.route().Users, " "))
		fixture.Equal(t, "the networks", "10.0.0.0/8", strings.Join(f.route().AllowFrom, " "))

		opened := hostOfWeb(model.HostInput{Port: new(81), Logins: []string{}, AllowFrom: []string{}, Public: new(true)})
		f.deployAndWait(opened)
		fixture.Equal(t, "the users after a failure", "ann", strings.Join(f.route().Users, " "))

		f.repaired.Store(true)
		f.deployAndWait(opened)
		fixture.Equal(t, "the port after the answer", 81, f.route().Port)
		fixture.Equal(t, "the users after the answer", "", strings.Join(f.route().Users, " "))
	})
}

func TestRoute_ASingleAppReportsAWrongPortUntilItsDomainIsDeployedAgain(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.deployAndWait(fileAt(9091).Apps[0].App)

		app := f.deployAndWait(hostOfWeb(model.HostInput{Port: new(81)}))

		fixture.Equal(t, "the port", 9091, f.route().Port)
		fixture.Equal(t, "the code that fails a wait", model.BecauseRouteFailed, app.ReasonCode())
		why, _ := f.Insight.Why(fixture.Ctx, "shop/web", false)
		fixture.Equal(t, "the severity", model.SeverityWarning, why.Severity)
		f.Has(f.Explain("shop/web"), "web gives no answer at port 81", "muster deploy shop/web --host 'shop.internal'")

		app = f.deployAndWait(hostOfWeb(model.HostInput{}))
		fixture.Equal(t, "the reason after the advice", "", app.StatusReason)
	})
}

func TestRoute_AWrongAddressOfALoginFailsTheUpdate(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.Up(fileWithLogin("good", "http://auth:9091/"))

		f.Apply(fileWithLogin("good", "http://auth:9090/"))

		f.Reach(model.ProjectFailed, "its login service auth gives no answer at port 9090")
		fixture.Equal(t, "the login", "http://auth:9091/", f.route().ForwardAuth)
		f.Must(f.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"}))
		f.Reach(model.ProjectRunning, "")
	})
}

func TestRoute_AMissingLoginServiceAppliesOnceThatIsAcknowledged(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.Up(fileWithLogin("good", "http://auth:9091/"))
		in := fileWithLogin("good", "http://later:9091/")
		in.Acknowledge = []string{"AUTH_APP_MISSING"}

		f.Apply(in)
		f.Advance(time.Second)

		fixture.Equal(t, "the login", "http://later:9091/", f.route().ForwardAuth)
	})
}

func TestRoute_ANewReleaseDoesNotStartWithoutItsNewLogin(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.Up(fileWithLogin("good", "http://auth:9091/"))

		f.Apply(fileWithLogin("better", "http://auth:9090/"))

		f.Reach(model.ProjectFailed, "its login service auth gives no answer at port 9090")
		f.Running("at-9091 n1, good n1")
		f.repaired.Store(true)
		f.Up(fileWithLogin("better", "http://auth:9090/"))
		fixture.Equal(t, "the login once it answers", "http://auth:9090/", f.route().ForwardAuth)
	})
}

// A flag of muster up pins the domain. The file doesn't have that flag, so the next update must not repeat the failure.
func TestRoute_TheNextUpdateDoesNotContinueAFailedLogin(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		pinned := func(url string) model.ApplyProjectInput {
			in := fileWithLogin("good", url)
			in.Apps[0].App.Hosts[0].Pinned = new(true)
			return in
		}
		f.Up(pinned("http://auth:9091/"))
		f.Apply(pinned("http://auth:9090/"))
		f.Reach(model.ProjectFailed, "gives no answer at port 9090")

		f.Up(fixture.ShopFile("web=better", "auth=at-9091"))

		fixture.Equal(t, "the login", "http://auth:9091/", f.route().ForwardAuth)
	})
}

// A first forward authentication keeps strangers out, so it doesn't wait for an answer.
func TestVerdict_AWrongPortOfAFirstLoginBreaksTheVersion(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(_ *testing.T, f *frontPageShop) {
		f.Up(fileWithLogin("good", ""))

		f.Apply(fileWithLogin("good", "http://auth:9090/"))
		f.Advance(hosts.ShortPatience + 10*time.Second)

		f.Reach(model.ProjectDegraded, "its login service auth gives no answer at port 9090")
		f.wantVerdicts("WORKED BROKEN", true)
	})
}

func TestRoute_DoesNotMoveToAnUnchangedServiceWhosePageFails(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		f.Up(fixture.HostedAt(80, fixture.ShopFile("web", "site=500")))

		f.Apply(fixture.HostedAt(80, fixture.ShopFile("site=500", "web")))

		f.Reach(model.ProjectFailed, "site gives 500 at port 80")
		fixture.Equal(t, "the app of the domain", "shop/web", f.route().AppName)
	})
}

func TestRestriction_EndsOnlyWhenEveryReleaseHasCompleted(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
		protected := siteFile("first")
		protected.Apps[0].App.Hosts[0].Logins = []string{"ann:first-password"}
		f.Up(protected)
		opened := func(payments string) model.ApplyProjectInput {
			in := fixture.HostedAt(80, fixture.ShopFile("web=second", "payments="+payments))
			in.Apps[0].App.Hosts[0].Public = new(true)
			return in
		}
		f.Acts["crashing"] = "fail"

		f.Apply(opened("crashing"))
		f.Reach(model.ProjectFailed, "shop.internal keeps its login until the update has succeeded")
		f.Advance(time.Minute)
		fixture.Equal(t, "the users after the failure", "ann", strings.Join(f.route().Users, " "))

		f.Up(opened("working"))
		fixture.Equal(t, "the users after the correction", "", strings.Join(f.route().Users, " "))
	})
}
