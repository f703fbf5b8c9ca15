package hosts_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// The change log has one entry for each status of a domain, and none for a server restart or for time that passes.
func TestHosts_StatusIsWrittenOnlyWhenItChanges(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		_, err := f.TryHosts("web", model.HostInput{Host: "a.internal", Logins: []string{"ann:hunter2"}})
		fixture.Equal(t, "the error", nil, err)
		f.RestartServer()
		f.Wait(2 * time.Minute)
		fixture.Equal(t, "logins", 1, len(f.Table.Site("a.internal").Routes[0].Users))
		_, _, err = f.Fleet.LabelNode(fixture.Ctx, model.LabelInput{ID: "n1", Set: model.Map{"ingress": "off"}})
		fixture.Equal(t, "the error", nil, err)
		f.Wait(2 * time.Minute)
		changes, err := f.Database.ChangesOfAfter(fixture.Ctx, "host:a.internal", 0, 100)
		fixture.Equal(t, "the error", nil, err)
		var statuses []string
		for _, c := range changes {
			statuses = append(statuses, c.Status)
		}
		fixture.Equal(t, "statuses", []string{"PENDING", "READY", "FAILING"}, statuses)
	})
}
