package simulation_test

import (
	"context"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// teamPrefix begins the names under which the teams red and blue act.
const teamPrefix = "team-"

func teamNames() []string { return []string{"red", "blue"} }

// actAsTeam sends a request as a DEPLOYER of a team. The ids that it names may be anybody's, and its selectors match
// the labels of other projects too.
func (o *operator) actAsTeam(ctx context.Context) {
	team := pick(o.random, teamNames())
	key := model.Principal{Name: teamPrefix + team, Role: model.Deployer, Scope: model.KeyScope{Project: team}}
	instance, service, host := o.anInstance(), o.aService(), o.anExternalHost()
	labels := model.Map{"team": "red", "pool": "0"}
	risks := []string{model.WarnFeedNameEmptied, model.WarnInstanceTerminated}
	launch := func(ctx context.Context, l *serverRun) error {
		in := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Name: "db", IfMissing: true, Labels: labels}
		launched, _, err := l.Fleet.LaunchInstance(ctx, in)
		if err == nil && launched.Project != team {
			o.c.fault("%s has got %s", team, encoded(launched))
		}
		return err
	}
	register := func(ctx context.Context, l *serverRun) error {
		in := model.RegisterServiceInput{Name: "shared", Address: host, Port: 80, IfMissing: true, Labels: labels}
		in.Checks = []model.Check{{Name: "up", Kind: model.TTLCheck}}
		_, _, err := l.RegisterService(ctx, in)
		return err
	}
	request := pick(o.random, []func(context.Context, *serverRun) error{
		launch, launch, register, register,
		func(ctx context.Context, l *serverRun) error {
			_, _, err := l.Fleet.RestartInstance(ctx, instance)
			return err
		},
		func(ctx context.Context, l *serverRun) error {
			_, _, err := l.RemoveService(ctx, service)
			return err
		},
		func(ctx context.Context, l *serverRun) error {
			in := model.TerminateInstancesInput{Selector: model.Map{"pool": "0"}, Acknowledge: risks}
			_, err := l.Fleet.TerminateInstances(ctx, in)
			return err
		},
		func(ctx context.Context, l *serverRun) error {
			in := model.SetMaintenanceInput{Selector: model.Map{"team": "red"}, Duration: new(time.Hour), Acknowledge: risks}
			_, err := l.SetMaintenance(ctx, in)
			return err
		},
	})
	refusals := []model.Code{model.NotFound, model.Conflict, model.NoCapacity, model.Invalid}
	retry(ctx, o, "act as "+team, refusals, func(ctx context.Context, l *serverRun) (bool, int64, error) {
		return true, 0, request(model.WithPrincipal(ctx, key), l)
	})
}

// verifyTeamLocked checks that a team has changed only its own instances and services.
func (b *changeLog) verifyTeamLocked(row *model.Change) {
	var project string
	switch {
	case row.Instance != nil:
		project = row.Instance.Project
	case row.Service != nil && row.Service.External != nil:
		project = row.Service.External.Project
	case row.Service != nil && b.instances[row.Service.InstanceID] != nil:
		project = b.instances[row.Service.InstanceID].Project
	default:
		return
	}
	if team, isByTeam := strings.CutPrefix(row.Actor, teamPrefix); isByTeam && team != project {
		b.c.fault("%s has changed %s of the project %q: %s", row.Actor, row.ObjectID, project, row.Reason)
	}
}
