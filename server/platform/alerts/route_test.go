package alerts_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// team is a target with a selector, beside the default target of an AlertCluster.
type team struct {
	*fixture.AlertCluster
	inbox *inbox.Inbox
	read  int
}

// want compares the new messages with texts such as "problem app/a0".
func (t *team) want(want ...string) []notify.Message {
	t.T.Helper()
	all := t.Decode(t.inbox.Accepted()[t.read:])
	t.read += len(all)
	var got []string
	for _, m := range all {
		got = append(got, m.Type+" "+m.Subject)
	}
	fixture.Equal(t.T, "the messages of the team", want, got)
	return all
}

// withTeams runs a test for targets that select red and blue by project, and again for ones that select them by label.
func withTeams(t *testing.T, test func(a *fixture.AlertCluster, red, blue *team)) {
	for name, selectorOf := range map[string]func(string) model.AddAlertTargetInput{
		"project": func(name string) model.AddAlertTargetInput { return model.AddAlertTargetInput{Project: &name} },
		"labels":  func(name string) model.AddAlertTargetInput { return model.AddAlertTargetInput{Labels: labelsOf(name)} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teams := map[string]*team{"red": {inbox: inbox.HTTP(t)}, "blue": {inbox: inbox.HTTP(t)}}
			fixture.WithAlerts(t, func(_ *testing.T, a *fixture.AlertCluster) {
				for name, team := range teams {
					in := selectorOf(name)
					in.Name, in.URL, team.AlertCluster = name, team.inbox.URL, a
					a.AddTarget(in)
				}
				test(a, teams["red"], teams["blue"])
			})
		})
	}
}

func labelsOf(team string) model.Map { return model.Map{"team": team} }

// launchFor runs an instance in an open project, because the nodes of the fixture have no filter.
func launchFor(a *fixture.AlertCluster, project string, node *model.Node) *model.Instance {
	idle := model.DeployAppInput{Name: "idle", Project: project, Replicas: new(0)}
	idle.Command = []string{"idle"}
	_, err := a.Apps.DeployApp(fixture.Ctx, idle)
	fixture.NoError(a.T, err)
	in := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Project: project, Labels: labelsOf(project)}
	in.NodeID = new(string(node.ID))
	instance, _, err := a.Fleet.LaunchInstance(fixture.Ctx, in)
	fixture.NoError(a.T, err)
	a.Wait(10 * time.Second)
	return instance
}

func TestAlerts_ReachTheTeamOfTheirSubject(t *testing.T) {
	t.Parallel()
	withTeams(t, func(a *fixture.AlertCluster, red, blue *team) {
		healthtest.StartApps(a, 1, func(_ int, in *model.DeployAppInput) { in.Project, in.Labels = "red", labelsOf("red") })

		a.Acts["a0"] = "sick"
		a.WantAlerts(90*time.Second, "problem app/red/a0")
		red.want("problem app/red/a0")

		delete(a.Acts, "a0")
		relabelled := model.DeployAppInput{Name: "a0", Project: "red"}
		relabelled.Labels = labelsOf("green")
		fixture.NoError(a.T, fixture.ErrOf(a.Apps.DeployApp(fixture.Ctx, relabelled)))
		a.WantAlerts(3*time.Minute, "resolved app/red/a0")
		red.want("resolved app/red/a0")
		blue.want()
	})
}

func TestAlerts_OfADeadNodeReachTheTeamsThatAreOnIt(t *testing.T) {
	t.Parallel()
	withTeams(t, func(a *fixture.AlertCluster, red, blue *team) {
		dead := a.Machines[0]
		own, foreign := launchFor(a, "red", dead), launchFor(a, "green", dead)
		launchFor(a, "blue", a.Machines[1])
		node := "node/" + string(dead.ID)

		a.Silent[dead.UID] = true
		a.WantAlerts(2*time.Minute, "problem "+node)
		m := red.want("problem " + node)[0]
		fixture.Equal(a.T, "what is affected", []string{"instance/" + string(own.ID)}, m.Affected)
		if strings.Contains(fmt.Sprint(m), string(foreign.ID)) {
			a.T.Errorf("the message names the instance of another team: %+v", m)
		}
		clear(a.Silent)
		a.WantAlerts(2*time.Minute, "resolved "+node)
		red.want("resolved " + node)

		// The silence of a team mutes its subjects, and not their cause.
		silence := model.SilenceAlertsInput{Labels: labelsOf("red"), Duration: 2 * time.Hour}
		fixture.NoError(a.T, fixture.ErrOf3(a.Alerts.Silence(a.SystemKeyOf("red"), silence)))
		a.Wait(15 * time.Minute)
		a.Silent[dead.UID] = true
		a.WantAlerts(2*time.Minute, "problem "+node)
		red.want()
		blue.want()
	})
}

func TestAlerts_NeedADefaultTarget(t *testing.T) {
	t.Parallel()
	withTeams(t, func(a *fixture.AlertCluster, _, _ *team) {
		narrowed := model.AddAlertTargetInput{Name: "hook", URL: a.Hook.URL, Replace: true, Project: new("green")}
		fixture.WantText(a.T, fixture.ErrOf(a.Alerts.AddTarget(fixture.Ctx, narrowed)), "nobody would get the other alerts")
		fixture.WantCode(a.T, fixture.ErrOf3(a.Alerts.RemoveTarget(fixture.Ctx, "hook")), model.Conflict)

		fixture.NoError(a.T, fixture.ErrOf3(a.Alerts.RemoveTarget(fixture.Ctx, "hook", model.WarnAlertsUnrouted)))
		a.Silent[a.Machines[0].UID] = true
		a.Wait(2 * time.Minute)
		listed := a.Alerts.List(fixture.Ctx).Alerts
		fixture.Equal(a.T, "an alert without a target is listed", true, len(listed) == 1 && len(listed[0].Targets) == 0)
	})
}
