package discovery_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/liveness"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// By default, the entry of a service has the address of its instance and the port of the service.
func TestEntries_HaveTheAddressOfTheInstanceByDefault(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startClusterWithOneInstance(t, fixture.Setup{})
		// Asks for an entry, and sets neither its address nor its port.
		web := deployService(t, cluster, serviceWithEntry("web"))

		reportServices(t, cluster, healthy(web))

		entry := wantOneEntry(t, cluster.Server, "web")
		fixture.Equal(t, "address", cluster.TheInstance.Addr, entry.Address)
		fixture.Equal(t, "port", &web.Port, entry.Port)
		fixture.Equal(t, "the entry is this cluster's own", true, entry.Own)
	})
}

// The address and the annotations of an entry are Go templates. An entry whose template gives no IP address is left out
// and reported as a problem, but does not hold back the other entries of its service.
func TestEntries_FillTemplatesForAddressAndAnnotations(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startClusterWithOneInstance(t, fixture.Setup{})
		valid := model.RegistrationSpec{
			Cluster:  "prod",
			Protocol: "http",
			Address:  "{{ .Node.Addr }}",
			Annotations: model.Map{
				"node": "{{ .Node.ID }}",
				// The service publishes no port on its node, so this gives the id of the instance.
				"on": "{{ if .Service.Publish }}{{ .Node.ID }}{{ else }}{{ .Instance.ID }}{{ end }}",
			},
		}
		// The id of the node is n1, which is no IP address.
		nameAsAddress := model.RegistrationSpec{Cluster: "prod", Protocol: "http", Address: "{{ .Node.ID }}"}
		input := serviceWithEntry("web")
		input.RegisterWhenStable = []model.RegistrationSpec{valid, nameAsAddress}
		web := deployService(t, cluster, input)

		reportServices(t, cluster, healthy(web))

		entry := wantOneEntry(t, cluster.Server, "web")
		fixture.Equal(t, "address", cluster.TheNode.Addr, entry.Address)
		wantAnnotations := model.Map{"node": "n1", "on": string(cluster.TheInstance.ID)}
		fixture.Equal(t, "annotations", wantAnnotations, entry.Annotations)
		problems := cluster.Discovery.EntryProblems(cluster.Service(web.ID))
		if len(problems) != 1 || !strings.Contains(problems[0], "not an IP address") {
			t.Errorf("problems = %q, want one about the address", problems)
		}
	})
}

// Services that ask for the same address and port share one entry, which stays until the last of them has failed.
func TestEntries_AreSharedByServicesWithTheSameAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startClusterWithOneInstance(t, fixture.Setup{})
		sameEntry := []model.RegistrationSpec{
			{Cluster: "prod", Protocol: "http", Service: "shared", Address: "192.0.2.9", Port: new(443)},
		}
		input := model.DeployServiceInput{Command: []string{"httpd"}, RegisterWhenStable: sameEntry}
		input.Name, input.Port = "first", 81
		first := deployService(t, cluster, input)
		input.Name, input.Port = "second", 82
		second := deployService(t, cluster, input)

		reportServices(t, cluster, healthy(first), healthy(second))
		entry := wantOneEntry(t, cluster.Server, "shared")
		fixture.Equal(t, "owners", []string{string(first.ID), string(second.ID)}, entry.Owners)

		reportServices(t, cluster, failed(first), healthy(second))
		entry = wantOneEntry(t, cluster.Server, "shared")
		fixture.Equal(t, "owners after one has failed", []string{string(second.ID)}, entry.Owners)

		reportServices(t, cluster, failed(first), failed(second))
		wantNoEntry(t, cluster.Server, "shared")
	})
}

// The TTL of a service's entry is raised to three heartbeats. A server that restarts needs that long to hear from the
// node, and only then refreshes the entry. A longer TTL, or none, stays as it is.
func TestEntries_OfAServiceLiveForAtLeastThreeHeartbeats(t *testing.T) {
	t.Parallel()
	threeHeartbeats := new(3 * liveness.DefaultInterval)
	forever := new(model.RegistrationTTLForever)
	for _, test := range []struct {
		name         string
		ttl, wantTTL *time.Duration
	}{
		{name: "the default", ttl: nil, wantTTL: nil},
		{name: "forever", ttl: forever, wantTTL: forever},
		{name: "too short", ttl: new(time.Second), wantTTL: threeHeartbeats},
		{name: "just long enough", ttl: threeHeartbeats, wantTTL: threeHeartbeats},
		{name: "longer", ttl: new(time.Hour), wantTTL: new(time.Hour)},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: &fixture.Feed{}})
				input := serviceWithEntry("web")
				input.RegisterWhenStable[0].TTL = test.ttl
				web := deployService(t, cluster, input)

				reportServices(t, cluster, healthy(web))

				fixture.Equal(t, "TTL", test.wantTTL, wantOneEntry(t, cluster.Server, "web").TTL)
			})
		})
	}
}

// The feed decides how long an entry may live. A longer TTL is refused, for an entry by hand and for that of a service.
func TestEntries_TTLIsLimitedByTheFeed(t *testing.T) {
	t.Parallel()
	cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: &fixture.Feed{}})
	tooLong := new(25 * time.Hour) // the fake feed allows a day

	byHand := model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.7", TTL: tooLong}
	_, _, err := cluster.Discovery.Register(fixture.Ctx, byHand)
	wantInvalidField(t, err, "ttl")

	service := serviceWithEntry("web")
	service.InstanceID = &cluster.TheInstance.ID
	service.RegisterWhenStable = []model.RegistrationSpec{
		{Cluster: "prod", Protocol: "http"},
		{Cluster: "prod", Protocol: "https", TTL: tooLong},
	}
	_, _, err = cluster.Services.DeployService(fixture.Ctx, service)
	wantInvalidField(t, err, "registerWhenStable[1].ttl")
}
