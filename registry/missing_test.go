package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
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
			w := open(t, setup{})
			a := &agentOf{node: w.join(t, "a", 4, 4096)}
			kept, lost := w.launch(t, launch(model.Nano)), w.launch(t, launch(model.Nano))
			a.fetches(t, w)
			a.reports(t, w)
			waiting := w.launch(t, launch(model.Nano))

			in := nodeInput("a", 4, 4096)
			in.UID, in.Incarnation, in.Features = &a.node.UID, c.incarnation, c.features
			in.BootID += c.boot
			for _, m := range a.machines {
				if m.ID == kept.ID {
					in.Instances = append(in.Instances, m)
				}
			}
			if _, err := w.RegisterNode(ctx, in); err != nil {
				t.Fatal(err)
			}
			wantStatus(t, w, kept.ID, model.Running)
			wantStatus(t, w, lost.ID, c.want)
			wantStatus(t, w, waiting.ID, model.Provisioning)
		})
	}
}
