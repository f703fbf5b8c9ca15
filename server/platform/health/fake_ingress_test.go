package health_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// This file simulates what surrounds an app: the ingress in front of it, and the external services behind it.

// fakeIngress is the ingress of n2. It reports in each round of RunFor.
type fakeIngress struct {
	domain string
	report model.ReportIngressInput
}

// deployBehindIngress starts an ingress on n2, and runs the project shop with one app on n1. When it returns, the app's
// domain is served and its volume has a backup.
func deployBehindIngress(t *testing.T, cluster *testCluster, app appSpec) *fakeIngress {
	t.Helper()
	cluster.editNode("n2", func(node *model.Node) {
		node.Features = append(slices.Clip(node.Features), model.IngressFeature(80, 443))
	})
	const beyondEveryRevision = 1 << 30
	ingress := &fakeIngress{
		domain: app.Domain,
		report: model.ReportIngressInput{UID: cluster.node("n2").UID, Incarnation: 1, Applied: beyondEveryRevision},
	}
	cluster.repeated["ingress of n2"] = func() {
		ingress.report.Sequence++
		_, err := cluster.Hosts.Report(fixture.Ctx, ingress.report)
		fixture.NoError(t, err)
	}
	cluster.keepReportingConditions(t, "n2")
	cluster.createBackupKey(t)
	cluster.deployAndWait(t, shopProject(app))
	cluster.RunFor(2 * time.Minute)
	wantDomain(t, cluster, domainState{Status: model.HostReady, State: "READY"})
	return ingress
}

// outage is what an ingress has seen of the requests to its domain.
type outage struct {
	Cause          routing.Cause
	Partial        bool // other replicas, or the front page, still answer
	FailingPaths   int  // if most requests succeed
	NamesNoReplica bool // otherwise it names web-1
}

// reportOutage reports an outage from now on.
func (i *fakeIngress) reportOutage(seen outage) {
	reported := model.HostOutageInput{
		Host:    i.domain,
		App:     "app-1",
		Replica: "web-1",
		Cause:   string(seen.Cause),
		Partial: seen.Partial,
		Paths:   seen.FailingPaths,
	}
	if seen.NamesNoReplica {
		reported.Replica = ""
	}
	i.report.Outages = []model.HostOutageInput{reported}
}

func (i *fakeIngress) reportNoOutage() { i.report.Outages = nil }

// reportSuccessfulRequests reports from now on that the app has answered a visitor with a status of 2xx.
func (i *fakeIngress) reportSuccessfulRequests() {
	i.report.Requests = []model.RequestCountInput{{
		App:       "app-1",
		Statuses:  []int64{0, 1, 0, 0, 0}, // 1xx to 5xx
		Latencies: make([]int64, len(model.LatencyBounds())+1),
	}}
}

func (i *fakeIngress) reportNoRequests() { i.report.Requests = nil }

// keepReportingOutage lets n1 report from now on that the requests to a domain of the first app fail.
func (c *testCluster) keepReportingOutage(t *testing.T, domain string, cause routing.Cause) {
	c.keepReportingOutages(t, []model.HostOutageInput{{Host: domain, App: "app-1", Cause: string(cause)}})
}

// keepReportingNoOutage lets n1 report from now on that no requests fail.
func (c *testCluster) keepReportingNoOutage(t *testing.T) { c.keepReportingOutages(t, nil) }

func (c *testCluster) keepReportingOutages(t *testing.T, outages []model.HostOutageInput) {
	c.repeated["outages of n1"] = func() {
		_, err := c.Hosts.Report(fixture.Ctx,
			model.ReportIngressInput{UID: c.node("n1").UID, Incarnation: 1, Outages: outages})
		fixture.NoError(t, err)
	}
}

// externalService is a service outside of the cluster, whose simulated host the server checks by TCP.
type externalService struct {
	ID       string
	Address  string
	FeedName string // the host name by which apps reach it
	hosts    *outside.Hosts
}

// addExternalService registers a service with a TCP check, which passes.
func addExternalService(t *testing.T, cluster *testCluster, name string) *externalService {
	t.Helper()
	return registerExternalService(t, cluster, serviceWithTCPCheck(name, "198.51.100.5"))
}

// registerExternalService restarts the server with a simulated network, and registers a service whose host accepts
// connections.
func registerExternalService(t *testing.T, cluster *testCluster, input model.RegisterServiceInput) *externalService {
	t.Helper()
	service := &externalService{
		Address:  input.Address,
		FeedName: input.Name + ".main.feed.internal",
		hosts:    &outside.Hosts{},
	}
	cluster.ReachOutside(service.hosts, input)
	for registered := range cluster.View().ServicesNamed(input.Name) {
		service.ID = string(registered.ID)
	}
	return service
}

func serviceWithTCPCheck(name, address string) model.RegisterServiceInput {
	return model.RegisterServiceInput{
		Name:    name,
		Address: address,
		Port:    5432,
		Checks:  []model.Check{{Name: "tcp", Kind: model.TCPCheck}},
	}
}

func (s *externalService) acceptConnections() { s.hosts.Set(outside.Accepts, s.Address) }
func (s *externalService) refuseConnections() { s.hosts.Set(outside.Refuses, s.Address) }
func (s *externalService) letChecksTimeOut()  { s.hosts.Set(outside.Silent, s.Address) }
