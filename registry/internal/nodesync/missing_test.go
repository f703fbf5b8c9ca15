package nodesync_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// An agent starts with an older copy of its state directory, which lacks an instance that ran.
func TestRegister_FailsAnInstanceThatTheNodeHasLost(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name        string
		incarnation int64
		boot        string
		features    []string
		want        model.InstanceStatus
	}{
		{"a new start", 2, "", model.Features(), model.Failed},
		{"the same number in another boot", 1, "other", model.Features(), model.Failed},
		{"a late copy of the first registration", 1, "", model.Features(), model.Running},
		{"a program that reports later", 2, "", nil, model.Running},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{})
			a := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}
			kept, lost := w.Launch(t, fixture.Launch(model.Nano)), w.Launch(t, fixture.Launch(model.Nano))
			a.Fetches(t, w)
			a.Reports(t, w)
			waiting := w.Launch(t, fixture.Launch(model.Nano))

			in := fixture.NodeInput("a", 4, 4096)
			in.UID, in.Incarnation, in.Features = &a.Node.UID, c.incarnation, c.features
			in.BootID += c.boot
			for _, m := range a.Machines {
				if m.ID == kept.ID {
					in.Instances = append(in.Instances, m)
				}
			}
			if _, err := w.RegisterNode(fixture.Ctx, in); err != nil {
				t.Fatal(err)
			}
			fixture.WantStatus(t, w, kept.ID, model.Running)
			fixture.WantStatus(t, w, lost.ID, c.want)
			fixture.WantStatus(t, w, waiting.ID, model.Provisioning)
		})
	}
}
