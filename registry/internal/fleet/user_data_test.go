package fleet_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestUserData_HasTheFirstResultOfItsNode(t *testing.T) {
	type step struct {
		status         model.InstanceStatus
		reported, want model.UserDataStatus
	}
	const pending, succeeded, failed = model.UserDataPending, model.UserDataSucceeded, model.UserDataFailed
	for name, steps := range map[string][]step{
		"a success": {
			{model.Running, pending, pending}, {model.Running, succeeded, succeeded}, {model.Running, "", succeeded},
		},
		"a failure":      {{model.Running, failed, failed}, {model.Running, succeeded, failed}},
		"a quick end":    {{model.Stopped, succeeded, succeeded}},
		"an older agent": {{model.Provisioning, "", pending}, {model.Running, "", ""}},
	} {
		withGuest(t, "", func(t *testing.T, g guest) {
			fixture.Equal(t, "the status without user data", nil, g.Instance(g.id).UserDataStatus)
			i := g.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "debian", UserData: "#!/bin/sh"})
			node, epoch := g.TheNode, g.ServerInfo().Epoch
			for _, step := range steps {
				g.Sequence++
				_, _, err := g.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
					UID: node.UID, Incarnation: node.Incarnation, Sequence: g.Sequence, Epoch: epoch,
					Instances: []model.InstanceReportInput{{
						Machine: i.Machine, Epoch: epoch, ID: i.ID, Generation: i.Generation, Status: step.status,
						UserDataStatus:     fixture.When(step.reported != "", &step.reported),
						UserDataFailedUnit: "a.service",
					}},
				})
				fixture.NoError(t, err)
				i = g.Instance(i.ID)
				fixture.Equal(t, "the status with "+name, step.want, core.ValueOrZero(i.UserDataStatus))
				fixture.Equal(t, "the unit with "+name, fixture.When(step.want == failed, "a.service"),
					i.UserDataFailedUnit)
			}
		})
	}
}
