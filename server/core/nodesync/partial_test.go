package nodesync_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/internal/protocol/nodelink"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// When an instance gets a further service, only that service is transferred, in the assignments and in the report.
func TestPartialTransfer_HasOnlyTheNewService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// The node has one instance. Its three services have already been transferred in both directions.
		agent := startSyncedAgentWithServices(t, "api", "cache", "db")

		added := agent.addHealthyService(t, "added")

		fixture.Equal(t, "services in the assignments", []string{"added"}, agent.fetchChangedServices(t))
		fixture.Equal(t, "services in the report", []string{"added"}, agent.reportChangedServices(t))
		wantRunningService(t, agent.server, added, model.HealthOK)
	})
}

// A partial report omits unchanged services, so it can't say that a service is gone. A service that is being removed
// stays REMOVING until a whole report lacks it.
func TestPartialTransfer_DoesNotTakeAnOmittedServiceForGone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		agent := startSyncedAgentWithServices(t, "api", "cache", "db")
		server, api := agent.server, agent.serviceID("api")
		_, _, err := server.RemoveService(fixture.Ctx, api)
		fixture.NoError(t, err)
		fixture.Equal(t, "services in the assignments", []string{"api"}, agent.fetchChangedServices(t))

		// The other services change one by one, so that the agent sends partial reports, which omit api.
		for _, failing := range []string{"cache", "db"} {
			agent.setHealth(failing, model.HealthBad)
			fixture.Equal(t, "services in the report", []string{failing}, agent.reportChangedServices(t))
			wantRunningService(t, server, agent.serviceID(failing), model.HealthBad)
			fixture.Equal(t, "status of the omitted api", model.ServiceRemoving, server.View().Service(api).Status)
		}

		// Once api is gone, the next transfer in each direction has all services.
		agent.deleteService("api")
		fixture.Equal(t, "services in the report", []string{"cache", "db"}, agent.reportChangedServices(t))
		fixture.Equal(t, "status of api", model.ServiceRemoved, server.View().Service(api).Status)
		agent.addHealthyService(t, "added") // changes the instance, so that it is in the next assignments
		fixture.Equal(t, "services in the assignments", []string{"cache", "db", "added"}, agent.fetchChangedServices(t))
	})
}

// An agent asks for partial assignments, with only the changed services, by sending back the PartialTag of the last
// answer. An old agent does not know that field, so all services of a changed instance are transferred.
func TestPartialTransfer_IsUsedOnlyWithThePartialTag(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		agent := startSyncedAgentWithServices(t, "api", "cache")
		agent.ignoresPartialTag = true // from the next answer on, it acts as an old agent

		// The agent has kept the PartialTag from the set-up, so the first answer is still partial.
		agent.addHealthyService(t, "third")
		fixture.Equal(t, "services in the assignments", []string{"third"}, agent.fetchChangedServices(t))

		// The agent has ignored the PartialTag of that answer, so it now gets all services, and reports all.
		agent.addHealthyService(t, "fourth")
		all := []string{"api", "cache", "third", "fourth"}
		fixture.Equal(t, "services in the assignments", all, agent.fetchChangedServices(t))
		fixture.Equal(t, "services in the report", all, agent.reportChangedServices(t))
	})
}

// The server merges a partial report, which has only the changed services of an instance, into the last one. It refuses
// a report that is valid by itself, but can't be merged.
func TestPartialTransfer_RefusesAReportThatCannotBeMerged(t *testing.T) {
	t.Parallel()
	agent := startSyncedAgentWithServices(t, "api", "cache")
	lastAccepted := agent.lastSequence
	for _, test := range []struct {
		name string
		edit func(*model.ReportInstancesInput)
	}{
		{
			name: "it names no earlier report",
			edit: func(report *model.ReportInstancesInput) { report.Since = 0 },
		},
		{
			name: "the earlier report lacks its machine",
			edit: func(report *model.ReportInstancesInput) { report.Instances[0].Machine = "other-i-1-1" },
		},
		{
			name: "both reports together have too many services",
			edit: func(report *model.ReportInstancesInput) {
				// This report alone has the most services allowed. All are new, so api and cache add to them.
				const firstUnusedID = 100
				services := slices.Repeat(report.Instances[0].Services[:1], model.MaxServices)
				for k := range services {
					services[k].ID = model.ServiceIDOf(int64(firstUnusedID + k))
				}
				report.Instances[0].Services = services
			},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			// Since names the report to merge into, and Partial lists the containers whose services are to be merged.
			report := agent.nextWholeReport()
			report.Since = lastAccepted
			test.edit(&report)
			report.Partial = []string{report.Instances[0].Machine}
			fixture.NoError(t, report.Validate())

			_, _, err := agent.server.NodeSync.ReportInstances(fixture.Ctx, report)

			fixture.WantCode(t, err, model.Invalid)
		})
	}
}

// An agent repeats the record of each service, a text with the server's last order, in every whole report. All other
// commits wait while a report is applied, so the server must not parse a record that it knows. Parsing allocates
// memory, so the test compares the allocations of reports with and without records.
func TestReportInstances_DoesNotParseKnownRecordsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const services, runs, maxAllocationsPerRecord = 40, 10, 2
		agent := startAgentWithInstance(t)
		for number := range services {
			agent.addHealthyService(t, fmt.Sprint("api", number))
		}
		sendWholeReport := func() {
			agent.send(t, agent.nextWholeReport())
			synctest.Wait()
		}
		withoutRecords := testing.AllocsPerRun(runs, sendWholeReport)

		// From now on, the agent repeats the records that the server has sent it.
		for k, assigned := range agent.fetchAssignments(t).Instances[0].Services {
			agent.services[k].Record = assigned.Record
		}
		withRecords := testing.AllocsPerRun(runs, sendWholeReport)

		if perRecord := (withRecords - withoutRecords) / services; perRecord > maxAllocationsPerRecord {
			t.Errorf("%.0f allocations for each known record, want at most %d", perRecord, maxAllocationsPerRecord)
		}
	})
}

// partialAgent has one running instance. Like a real agent, it uses package nodelink to transfer only changes.
type partialAgent struct {
	*fakeNode
	link              nodelink.Link
	instanceID        model.InstanceID
	services          []model.ServiceReportInput // what it reports next
	ignoresPartialTag bool
}

// startAgentWithInstance starts a server with one node, whose instance has no services.
func startAgentWithInstance(t *testing.T) *partialAgent {
	t.Helper()
	node := joinNode(t, fixture.Open(t, fixture.Setup{}), firstRegistration("n1"))
	return &partialAgent{fakeNode: node, instanceID: launchRunningInstance(t, node).ID}
}

// startSyncedAgentWithServices also adds healthy services, and makes the first transfers, which must have all of them.
func startSyncedAgentWithServices(t *testing.T, names ...string) *partialAgent {
	t.Helper()
	agent := startAgentWithInstance(t)
	for _, name := range names {
		agent.addHealthyService(t, name)
	}
	fixture.Equal(t, "services in the first assignments", names, agent.fetchChangedServices(t))
	fixture.Equal(t, "services in the first report", names, agent.reportChangedServices(t))
	return agent
}

// addHealthyService registers a service in the instance. The agent reports it as healthy from now on.
func (a *partialAgent) addHealthyService(t *testing.T, name string) model.ServiceID {
	t.Helper()
	input := model.RegisterServiceInput{InstanceID: a.instanceID, Name: name}
	service, _, err := a.server.RegisterService(fixture.Ctx, input)
	fixture.NoError(t, err)
	a.services = append(a.services, fixture.ServiceReport(service, model.ServiceRunning, model.HealthOK))
	return service.ID
}

func (a *partialAgent) nameOf(service model.ServiceReportInput) string {
	return a.server.View().Service(service.ID).Name
}

func (a *partialAgent) indexOf(name string) int {
	hasName := func(service model.ServiceReportInput) bool { return a.nameOf(service) == name }
	return slices.IndexFunc(a.services, hasName)
}

func (a *partialAgent) serviceID(name string) model.ServiceID { return a.services[a.indexOf(name)].ID }

func (a *partialAgent) setHealth(name string, health model.ServiceHealth) {
	a.services[a.indexOf(name)].Health = health
}

func (a *partialAgent) deleteService(name string) {
	k := a.indexOf(name)
	a.services = slices.Delete(a.services, k, k+1)
}

// nextWholeReport returns a report with all services.
func (a *partialAgent) nextWholeReport() model.ReportInstancesInput {
	return a.nextReport(instanceReport{ID: a.instanceID, Status: model.Running, Services: slices.Clone(a.services)})
}

// fetchChangedServices fetches the assignments, and returns the names of the services that were transferred. It expects
// the same services if the answer is lost once, and that the changes add up to the whole assignments.
func (a *partialAgent) fetchChangedServices(t *testing.T) (names []string) {
	t.Helper()
	namesIn := func(changes *model.AssignmentChanges) (names []string) {
		for _, service := range changes.Assignments.Instances[0].Services {
			names = append(names, service.Name)
		}
		return names
	}
	merged, err := a.link.Assignments(func(tag string) (*model.AssignmentChanges, error) {
		lost := fetchChangesSince(t, a.fakeNode, tag)
		received := fetchChangesSince(t, a.fakeNode, tag)
		names = namesIn(received)
		fixture.Equal(t, "services in the lost answer", names, namesIn(lost))
		if a.ignoresPartialTag {
			received.PartialTag = ""
		}
		return received, nil
	})
	fixture.NoError(t, err)
	fixture.Equal(t, "merged assignments", a.fetchAssignments(t), merged)
	return names
}

// reportChangedServices sends a report, and returns the names of the services that were transferred.
func (a *partialAgent) reportChangedServices(t *testing.T) (names []string) {
	t.Helper()
	_, err := a.link.Report(a.nextWholeReport(), func(report model.ReportInstancesInput) ([]string, error) {
		for _, service := range report.Instances[0].Services {
			names = append(names, a.nameOf(service))
		}
		return a.send(t, report), nil
	})
	fixture.NoError(t, err)
	return names
}

func wantRunningService(t *testing.T, server *fixture.Server, id model.ServiceID, health model.ServiceHealth) {
	t.Helper()
	service := server.Service(id)
	fixture.Equal(t, "status of "+service.Name, model.ServiceRunning, service.Status)
	fixture.Equal(t, "health of "+service.Name, health, server.Services.ServiceHealth(service))
}
