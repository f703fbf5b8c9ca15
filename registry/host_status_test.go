package registry_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestHosts_StatusIsWrittenOnlyWhenItChanges(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		_, err := f.tryHosts("web", model.HostInput{Host: "a.internal", Logins: []string{"ann:hunter2"}})
		same(t, "the error", nil, err)
		f.restartServer()
		f.wait(2 * time.Minute)
		same(t, "logins", 1, len(f.table.Site("a.internal").Routes[0].Users))
		_, _, err = f.LabelNode(ctx, model.LabelInput{ID: "n1", Set: model.Map{"ingress": "off"}})
		same(t, "the error", nil, err)
		f.wait(2 * time.Minute)
		changes, err := f.store.ChangesOfAfter(ctx, "host:a.internal", 0, 100)
		same(t, "the error", nil, err)
		var statuses []string
		for _, c := range changes {
			statuses = append(statuses, c.Status)
		}
		same(t, "statuses", []string{"PENDING", "READY", "FAILING"}, statuses)
	})
}
