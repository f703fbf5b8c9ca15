package external_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// labelledDB returns the service db without checks, which is in the feed at once.
func labelledDB(address string, labels model.Map) model.RegisterServiceInput {
	return model.RegisterServiceInput{Name: "db", Address: address, Port: dbPort, Labels: labels}
}

func addressesOf(services []*model.Service) (addresses []string) {
	for _, service := range services {
		addresses = append(addresses, service.Address())
	}
	return addresses
}

func risksIn(warnings []model.Warning) (risks []string) {
	for _, warning := range warnings {
		risks = append(risks, warning.Risk)
	}
	return risks
}

// A lease repeats its registration with Replace. That keeps the labels that an operator has set, and writes nothing.
// Only an empty map removes them.
func TestLabels_SurviveARegistrationWithoutLabels(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		registrar := newRegistrarOfDB(t, server, "db")
		lease := leasedDB(hostA)
		lease.Replace = true
		db := registerAs(t, server, registrar, lease)
		update(t, server, model.UpdateServiceInput{ID: db.ID, SetLabels: model.Map{"team": "shop", "tier": "1"}})
		update(t, server, model.UpdateServiceInput{ID: db.ID, RemoveLabels: []string{"tier"}})
		revision := server.Service(db.ID).Revision

		repeated := registerAs(t, server, registrar, lease)

		fixture.Equal(t, "labels", model.Map{"team": "shop"}, repeated.Labels)
		fixture.Equal(t, "revision", revision, repeated.Revision)
		lease.Labels = model.Map{}
		fixture.Equal(t, "labels after an empty map", 0, len(registerAs(t, server, registrar, lease).Labels))
	})
}

// A lease that returns after its expiry is a new service. It has the labels of the old one, so that a board which
// selects by those labels shows its next outage too.
func TestLabels_SurviveTheExpiryOfALease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		registrar := newRegistrarOfDB(t, server, "db")
		expire := func() { time.Sleep(2 * (leaseTTL + leaseRemoveAfter)) }
		first := registerAs(t, server, registrar, leasedDB(hostA))
		update(t, server, model.UpdateServiceInput{ID: first.ID, SetLabels: model.Map{"team": "shop"}})
		expire()

		second := registerAs(t, server, registrar, leasedDB(hostA))
		fixture.Equal(t, "labels at the same address", model.Map{"team": "shop"}, second.Labels)
		fixture.Equal(t, "labels at another address", 0, len(registerAs(t, server, registrar, leasedDB(hostB)).Labels))

		update(t, server, model.UpdateServiceInput{ID: second.ID, RemoveLabels: []string{"team"}})
		expire()
		fixture.Equal(t, "labels after their removal", 0, len(registerAs(t, server, registrar, leasedDB(hostA)).Labels))
	})
}

// Any other update gives the checks the rights of its key, which starts them again. A change of labels does not.
func TestLabels_LeaveTheChecksAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		operator := newCaller(t, server, model.CreateAccessKeyInput{Name: "operator", Role: model.Operator})
		db := register(t, server, tcpCheckedDB(hostA))
		time.Sleep(checkInterval / 2)
		lastRun := firstCheckResult(server, db.ID)

		updateAs(t, server, operator, model.UpdateServiceInput{ID: db.ID, SetLabels: model.Map{"team": "shop"}})
		synctest.Wait()

		fixture.Equal(t, "checks have the rights of an ADMIN", true, server.Service(db.ID).External.ByAdmin)
		fixture.Equal(t, "last run of the check", lastRun, firstCheckResult(server, db.ID))
		wantDBEntriesAt(t, server, hostA)
	})
}

// Labels share the 32 MiB of annotations. A removed service frees its part, and keeps only its short labels.
func TestLabels_CountTowardsTheLimitOfAnnotations(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		oneMiB := model.Map{"team": "shop"}
		for k := range 253 {
			oneMiB[fmt.Sprint("l", k)] = strings.Repeat("x", model.MaxMapValueBytes)
		}
		for k := range 32 {
			register(t, server, labelledDB(hostAddress(k+1), oneMiB))
		}
		last := register(t, server, labelledDB(hostAddress(33), nil))
		relabel := model.UpdateServiceInput{ID: last.ID, Labels: oneMiB}

		_, _, err := server.RegisterService(fixture.Ctx, labelledDB(hostAddress(34), oneMiB))
		fixture.Equal(t, "error of a registration", model.Limit, model.CodeOf(err))
		_, _, err = server.UpdateService(fixture.Ctx, relabel)
		fixture.Equal(t, "error of an update", model.Limit, model.CodeOf(err))

		removed, _, err := server.RemoveService(fixture.Ctx, "svc-1")
		fixture.NoError(t, err)
		fixture.Equal(t, "labels of the removed service", model.Map{"team": "shop"}, removed.Labels)
		update(t, server, relabel)
	})
}

// A selector may take a part of a name out of the feed. Taking out its last entry is a risk, which a plan lists.
func TestSelector_EmptyingANameIsARisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		rack1, rack2 := model.Map{"rack": "1"}, model.Map{"rack": "2"}
		register(t, server, labelledDB(hostA, rack1))
		register(t, server, labelledDB(hostB, rack2))
		register(t, server, labelledDB(hostC, rack2))
		emptied := []string{"FEED_NAME_EMPTIED:main/tcp/db"}

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack1})
		wantDBEntriesAt(t, server, hostB, hostC)

		plan, err := server.Services.PlanMaintenance(fixture.Ctx, model.SetMaintenanceInput{Selector: rack2})
		fixture.NoError(t, err)
		fixture.Equal(t, "planned services", []string{hostB, hostC}, addressesOf(plan.Services))
		fixture.Equal(t, "planned risks", emptied, risksIn(plan.Warnings))
		_, err = server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{Selector: rack2})
		fixture.Equal(t, "risks of the maintenance", emptied, risksIn(model.RisksOf(err)))
		_, err = server.RemoveServices(fixture.Ctx, model.RemoveServicesInput{Selector: rack2})
		fixture.Equal(t, "risks of the removal", emptied, risksIn(model.RisksOf(err)))
		wantDBEntriesAt(t, server, hostB, hostC)

		_, err = server.RemoveServices(fixture.Ctx, model.RemoveServicesInput{Selector: rack2, Acknowledge: emptied})
		fixture.NoError(t, err)
		wantNoDBEntries(t, server)
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack1, End: true})
		wantDBEntriesAt(t, server, hostA)
	})
}

// Neither the window of a selector nor its end puts a service back that was taken out in another way.
func TestSelector_EndsOnlyItsOwnMaintenance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		shop, rack := model.Map{"team": "shop"}, model.Map{"rack": "1"}
		corrupt := register(t, server, labelledDB(hostA, shop))
		register(t, server, labelledDB(hostB, model.Map{"team": "shop", "rack": "1"}))
		register(t, server, labelledDB(hostC, nil))
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: corrupt.ID, Reason: "corrupt"})

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: shop, Duration: new(time.Minute)})
		time.Sleep(2 * time.Minute)
		wantDBEntriesAt(t, server, hostB, hostC)

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack})
		_, err := server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{Selector: shop, End: true})
		fixture.WantCode(t, err, model.Conflict)
		wantDBEntriesAt(t, server, hostC)

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack, End: true})
		wantDBEntriesAt(t, server, hostB, hostC)
		fixture.Equal(t, "the reason", "corrupt", server.View().Service(corrupt.ID).Maintenance.Reason)
	})
}

func TestMaintenance_KeepEndBeginsNone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		shop := model.Map{"team": "shop"}
		db := register(t, server, labelledDB(hostA, shop))

		for _, in := range []model.SetMaintenanceInput{{ServiceID: db.ID}, {Selector: shop}} {
			in.KeepEnd, in.Reason = true, "ticket 5"
			setMaintenance(t, server, in)
			wantDBEntriesAt(t, server, hostA)
		}
	})
}

// One unknown name stops the whole request, and so does an empty selector.
func TestSelection_ChangesAllServicesOrNone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		dbA := register(t, server, labelledDB(hostA, nil))
		dbB := register(t, server, labelledDB(hostB, nil))
		register(t, server, labelledDB(hostC, nil))
		withTypo := []model.ServiceID{dbA.ID, "typo"}

		_, err := server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceIDs: withTypo})
		fixture.Equal(t, "error of the maintenance", model.NotFound, model.CodeOf(err))
		_, err = server.RemoveServices(fixture.Ctx, model.RemoveServicesInput{IDs: withTypo})
		fixture.Equal(t, "error of the removal", model.NotFound, model.CodeOf(err))
		_, err = server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{Selector: model.Map{}})
		fixture.WantField(t, err, "selector")
		_, err = server.RemoveServices(fixture.Ctx, model.RemoveServicesInput{Selector: model.Map{}})
		fixture.WantField(t, err, "selector")
		wantDBEntriesAt(t, server, hostA, hostB, hostC)

		// The last name is that of dbA again.
		names := []model.ServiceID{dbA.ID, dbB.ID, "db@" + hostA}
		result, err := server.RemoveServices(fixture.Ctx, model.RemoveServicesInput{IDs: names})
		fixture.NoError(t, err)
		fixture.Equal(t, "removed services", []string{hostA, hostB}, addressesOf(result.Services))
		wantDBEntriesAt(t, server, hostC)
	})
}

// The selector of a REGISTRAR skips the services of other keys, although they have the labels.
func TestSelector_MatchesOnlyWhatTheKeyMayChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		shop := model.Map{"team": "shop"}
		mine, other := newRegistrarOfDB(t, server, "mine"), newRegistrarOfDB(t, server, "other")
		registerAs(t, server, mine, labelledDB(hostA, shop))
		registerAs(t, server, other, labelledDB(hostB, shop))
		register(t, server, labelledDB(hostC, shop))

		maintained, err := server.SetMaintenance(mine, model.SetMaintenanceInput{Selector: shop, Duration: new(time.Hour)})
		fixture.NoError(t, err)
		removed, err := server.RemoveServices(mine, model.RemoveServicesInput{Selector: shop})
		fixture.NoError(t, err)

		fixture.Equal(t, "services in maintenance", []string{hostA}, addressesOf(maintained.Services))
		fixture.Equal(t, "removed services", []string{hostA}, addressesOf(removed.Services))
		wantDBEntriesAt(t, server, hostB, hostC)
	})
}
