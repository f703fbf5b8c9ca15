package fleet_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An operator's edits apply on top of the labels that the agent registers with, also after it has registered again.
func TestLabelNode_EditsOverrideTheLabelsOfTheAgent(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	registration := firstRegistration(nodeSpec{ID: "n1"})
	registration.Labels = model.Map{"zone": "a", "disk": "ssd"}
	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, registration)
	fixture.NoError(t, err)

	edited, _, err := server.Fleet.LabelNode(fixture.Ctx, model.LabelInput{
		ID:     "n1",
		Set:    model.Map{"zone": "b", "rack": "7"},
		Remove: []string{"disk"},
	})
	fixture.NoError(t, err)
	fixture.Equal(t, "labels after the edit", model.Map{"zone": "b", "rack": "7"}, edited.Labels)

	// The agent restarts with other labels. Only the one that the operator has not touched applies.
	registration.UID = &registered.Node.UID
	registration.Incarnation++
	registration.Labels = model.Map{"zone": "c", "disk": "hdd", "gpu": "yes"}
	registered, err = server.NodeSync.RegisterNode(fixture.Ctx, registration)
	fixture.NoError(t, err)
	want := model.Map{"zone": "b", "rack": "7", "gpu": "yes"}
	fixture.Equal(t, "labels after the restart", want, registered.Node.Labels)
	wantConsistentChangeLog(t, server)
}

// An edit must change something, must not contradict itself, and must be text.
func TestLabelNode_RefusesInvalidEdits(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	for _, test := range []struct {
		name   string
		set    model.Map
		remove []string
	}{
		{name: "no edit"},
		{name: "one label both set and removed", set: model.Map{"zone": "a"}, remove: []string{"zone"}},
		{name: "a NUL in a value", set: model.Map{"zone": "\x00"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, _, err := server.Fleet.LabelNode(fixture.Ctx, model.LabelInput{ID: "n1", Set: test.set, Remove: test.remove})

			fixture.WantCode(t, err, model.Invalid)
		})
	}
}

// Setting a label that an instance already has commits nothing.
func TestLabelInstance_RepeatingAnEditChangesNothing(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	instance := server.Launch(t, fixture.Launch(model.Nano))
	edit := model.LabelInput{ID: string(instance.ID), Set: model.Map{"app": "web"}}

	labelled, _, err := server.Fleet.LabelInstance(fixture.Ctx, edit)
	fixture.NoError(t, err)
	fixture.Equal(t, "the label app", "web", labelled.Labels["app"])

	revision := server.Insight.ServerInfo().Revision
	_, _, err = server.Fleet.LabelInstance(fixture.Ctx, edit)
	fixture.NoError(t, err)
	fixture.Equal(t, "revision after the repetition", revision, server.Insight.ServerInfo().Revision)
	wantConsistentChangeLog(t, server)
}
