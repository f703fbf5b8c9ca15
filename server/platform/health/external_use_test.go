package health_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// updateWithoutAlerts updates the only app of the project shop, and requires that no alert follows within a minute.
func updateWithoutAlerts(t *testing.T, cluster *testCluster, app appSpec) {
	t.Helper()
	cluster.deployAndWait(t, shopProject(app))
	cluster.RunFor(time.Minute)
	wantNoNewAlerts(t, cluster)
}

// If a domain's pages fail while an external service of its app is down, that service is the cause. Only the service
// gets an alert, and every explanation of the outage begins with it.
func TestExternalUse_IsTheFirstCauseOfADomain(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Command: "serve-v1", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)
		ledger := addExternalService(t, cluster, "ledger")
		// An update adds the host name of ledger to the environment of web, so the server knows that web uses it.
		web.Command, web.Uses = "serve-v2", ledger
		updateWithoutAlerts(t, cluster, web)

		ledger.refuseConnections()
		cluster.RunFor(15 * time.Second)
		ingress.reportOutage(outage{Cause: routing.BrokenPages, Partial: true}) // some pages get server errors
		cluster.RunFor(2 * time.Minute)

		const cause = "shop/web uses the external service ledger, which is down"
		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "service/" + ledger.ID})
		ofService := openProblems(t, cluster, "SERVICE_UNHEALTHY")[0]
		ofDomain := openProblems(t, cluster, "HOST_NOT_SERVED")[0]
		fixture.Equal(t, "the cause of the domain's problem", &ofService.ID, ofDomain.CauseID)
		fixture.Equal(t, "its severity", model.SeverityWarning, ofDomain.Severity) // because the outage is partial
		fixture.Equal(t, "its first reason", cause, ofDomain.Because[0])
		for _, object := range []string{"shop", "shop/web"} {
			why := askWhy(t, fixture.Ctx, cluster.Server, object)
			fixture.Equal(t, "the first reason for "+object, cause, why.Because[0])
			fixture.Equal(t, "the first fix for "+object, "muster why "+ledger.ID, why.Remedies[0].Command)
		}
	})
}

// If an app is unhealthy while its external service is down, only the service gets an alert, and why advises neither a
// rollback nor a restore. If the app still fails after the service's return, it gets its own alert and advice.
func TestExternalUse_IsTheFirstCauseOfAnApp(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Command: "serve-v1", Domain: "shop.localhost", BackedUpVolume: "data"}
		deployBehindIngress(t, cluster, web)
		ledger := addExternalService(t, cluster, "ledger")
		// An update adds the host name of ledger to the environment of web, so the server knows that web uses it. That
		// recent update would also be a reason to advise a rollback.
		web.Command, web.Uses = "serve-v2", ledger
		updateWithoutAlerts(t, cluster, web)

		ledger.refuseConnections()
		cluster.RunFor(15 * time.Second)
		cluster.simulateCommand("serve-v2", runsUnhealthy)
		cluster.RunFor(2 * time.Minute)

		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "service/" + ledger.ID})
		why := whyText(t, cluster, "shop/web")
		wantContains(t, why, "CRITICAL", "ledger, which is down")
		wantNotContains(t, why, "rollback", "volume restore")

		ledger.acceptConnections()
		cluster.RunFor(5 * time.Minute)

		wantNewAlerts(t, cluster,
			alert{Type: notify.Resolved, Subject: "service/" + ledger.ID},
			alert{Type: notify.Problem, Subject: "app/shop/web"})
		wantContains(t, whyText(t, cluster, "shop/web"), "ledger is back, but shop/web still fails", "rollback")
		firstFix := askWhy(t, fixture.Ctx, cluster.Server, "shop").Remedies[0]
		fixture.Equal(t, "the first fix for the project", "muster app restart shop/web", firstFix.Command)
	})
}

// If the server's checks of an external service time out, apps may still reach that service. So it is only a possible
// cause: a failing app gets its own alert, and why still offers a rollback.
func TestExternalUse_ASilentServiceIsOnlyAPossibleCause(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Command: "serve-v1", Domain: "shop.localhost", BackedUpVolume: "data"}
		deployBehindIngress(t, cluster, web)
		ledger := addExternalService(t, cluster, "ledger")
		// An update adds the host name of ledger to the environment of web, so the server knows that web uses it. That
		// recent update would also be a reason to advise a rollback.
		web.Command, web.Uses = "serve-v2", ledger
		updateWithoutAlerts(t, cluster, web)

		ledger.letChecksTimeOut()
		cluster.RunFor(30 * time.Second)
		cluster.simulateCommand("serve-v2", runsUnhealthy)
		cluster.RunFor(2 * time.Minute)

		wantNewAlerts(t, cluster,
			alert{Type: notify.Problem, Subject: "service/" + ledger.ID},
			alert{Type: notify.Problem, Subject: "app/shop/web"})
		wantContains(t, whyText(t, cluster, "shop/web"), "that may be the cause", "rollback")
	})
}

// The only service of a name has a warning that lists the apps which use that name, since removing it would break them.
// The key of another project does not learn those apps. With a second service of that name, the warning ends.
func TestExternalUse_TheLastServiceOfANameNamesItsApps(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		ledger := addExternalService(t, cluster, "ledger")
		// Uses puts the host name of ledger into the environment of web.
		cluster.deployAndWait(t, shopProject(appSpec{Name: "web", Uses: ledger}))
		keyOfBlog := callerWithKey(t, cluster.Server, "ci", model.Deployer, model.KeyScope{Project: "blog"})

		// As an administrator.
		wantContains(t, warningsOfService(fixture.Ctx, cluster, ledger), "SERVICE_IN_USE", "is used by shop/web")
		wantNotContains(t, warningsOfService(keyOfBlog, cluster, ledger), "shop")

		// A second ledger, at another address.
		_, _, err := cluster.RegisterService(fixture.Ctx, serviceWithTCPCheck("ledger", "198.51.100.6"))
		fixture.NoError(t, err)
		cluster.RunFor(15 * time.Second)
		wantNotContains(t, warningsOfService(fixture.Ctx, cluster, ledger), "shop")
	})
}

// warningsOfService returns the warnings that a caller gets for a service as one text.
func warningsOfService(caller context.Context, cluster *testCluster, service *externalService) string {
	return fmt.Sprint(cluster.Insight.ServiceWarnings(caller, cluster.View().Service(model.ServiceID(service.ID))))
}

// The values of a project's stored variables are confidential. If such a value names an external service, only an
// administrator's why names that service as the cause of an outage. The project's key and the change log get its id.
func TestExternalUse_AStoredValueStaysOutOfTheChangeLog(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Command: "serve-v1", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)
		ledger := addExternalService(t, cluster, "ledger")
		_, err := cluster.SetProjectVariables(fixture.Ctx,
			model.SetProjectVariablesInput{Project: "shop", Variables: model.Map{"DB": ledger.FeedName}})
		fixture.NoError(t, err)
		revisionBefore := cluster.View().Head().Revision
		// An update makes web use ledger, through the stored variable only.
		web.Command = "serve-v2"
		update := shopProject(web)
		update.Apps[0].App.Env["DB"] = "{{muster.env:DB}}" // refers to the stored variable
		cluster.deployAndWait(t, update)
		wantContains(t, warningsOfService(fixture.Ctx, cluster, ledger), "shop/web") // the server has noticed the use

		// ledger goes down, and then both the app and its domain fail, so both get a problem with that cause.
		ledger.refuseConnections()
		cluster.RunFor(15 * time.Second)
		cluster.simulateCommand("serve-v2", runsUnhealthy)
		ingress.reportOutage(outage{Cause: routing.BrokenPages, Partial: true})
		cluster.RunFor(70 * time.Second)

		// An administrator gets the name.
		causeWithID := "uses an external service (" + ledger.ID + "), which is down"
		for _, object := range []string{"shop", "shop/web"} {
			wantContains(t, whyText(t, cluster, object), "uses the external service ledger, which is down")
			wantNotContains(t, whyText(t, cluster, object), causeWithID)
		}

		// The key of the project gets only the id.
		keyOfShop := callerWithKey(t, cluster.Server, "ci", model.Deployer, model.KeyScope{Project: "shop"})
		reasons := fmt.Sprint(askWhy(t, keyOfShop, cluster.Server, "shop/web").Because)
		wantContains(t, reasons, causeWithID)
		wantNotContains(t, reasons, "ledger")

		// Every change about the project has only the id too. The service's own alert may name both ledger and shop.
		const mostChanges = 1000
		changes, err := cluster.Database.ChangesAfter(fixture.Ctx, revisionBefore, mostChanges)
		fixture.NoError(t, err)
		var changesOfShop string
		for _, change := range changes {
			isAlertOfService := strings.Contains(change.Object, `"code":"SERVICE_UNHEALTHY"`)
			if strings.Contains(change.Object, "shop") && !isAlertOfService {
				wantNotContains(t, change.Object+change.Reason, "ledger", ledger.Address)
				changesOfShop += change.Object
			}
		}
		wantContains(t, changesOfShop, causeWithID)
	})
}
