package registry_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestAlerts_TenProblemsGiveTenMessagesAndAllClears(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.addTarget(model.AddAlertTargetInput{Name: "mail", URL: a.mail.URL})
		a.startApps(9, func(_ int, in *model.DeployAppInput) { in.NodeID = new("n1") })
		problems, ends := []string{"problem node/n3"}, []string{"resolved node/n3"}
		a.silent[a.nodes[2].UID] = true
		for k := range 9 {
			a.acts[fmt.Sprint("a", k)] = []string{"crash", "sick"}[k%2]
			problems = append(problems, fmt.Sprint("problem app/a", k))
			ends = append(ends, fmt.Sprint("resolved app/a", k))
		}
		a.gets(28 * time.Second)
		sent := a.gets(time.Minute, problems...)
		why := a.WhyApp(ctx, a.Seen(ctx).App("a0"))
		same(t, "the text", []any{why.Summary, why.Because, why.Remedies[0].Text},
			[]any{sent[0].Summary, sent[0].Because, sent[0].Remedies[0]})
		same(t, "the mails", 10, len(a.mail.Accepted()))
		a.reopen(setup{})
		a.gets(time.Minute)
		clear(a.acts)
		clear(a.silent)
		a.returns(t, a.nodes[2])
		alerts := map[string]int{}
		for _, m := range append(sent, a.gets(time.Minute, ends...)...) {
			alerts[m.Alert]++
		}
		same(t, "alerts, mails and open alerts", []int{10, 20, 0},
			[]int{len(alerts), len(a.mail.Accepted()), a.Alerts().List(ctx).AlertCount})
	})
}

func TestAlerts_ADeadMachineIsOneMessage(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.add(256 << 10)
		// Only n4 has room for these. They are pinned, have a volume, or wait for room elsewhere.
		a.startApps(20, func(k int, in *model.DeployAppInput) {
			in.MemLimitMB = new(8 << 10)
			switch k % 3 {
			case 0:
				in.NodeID = new("n4")
			case 1:
				in.Volumes = []model.VolumeMount{{Name: in.Name, Path: "/data"}}
			}
		})
		a.silent[a.nodes[3].UID] = true
		same(t, "the affected apps", 20, len(a.gets(80*time.Second, "problem node/n4")[0].Affected))
		clear(a.silent)
		a.gets(time.Minute, "resolved node/n4")
		a.silent[a.nodes[3].UID] = true
		a.gets(10*time.Minute, "problem node/n4") // which is held back until after the node was pruned
		a.reopen(setup{})
		a.gets(time.Minute)
	})
}

func TestAlerts_TheBrakeStandsForItsNodes(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(_ *testing.T, a *alerted) {
		a.startApps(3, nil)
		a.silent[a.nodes[0].UID] = true
		a.silent[a.nodes[1].UID] = true
		a.gets(2*time.Minute, "problem cluster/BRAKE")
		clear(a.silent)
		a.gets(2*time.Minute, "resolved cluster/BRAKE")
	})
}

func TestAlerts_ADependencyStandsForItsDependents(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		_, _, err := a.Versions().Apply(ctx, shopFile("db", "web db:STARTED"))
		wantCode(t, err, "")
		a.gets(20 * time.Second)
		a.acts["db"] = "crash"
		a.acts["web"] = "sick"
		a.gets(time.Minute, "problem app/shop/db")
		delete(a.acts, "db")
		a.gets(time.Minute)
		a.gets(2*time.Minute, "resolved app/shop/db", "problem app/shop/web")
	})
}

func TestAlerts_RolloutsAndDrainsSendNothing(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.runs(webApp(3))
		healthyAt := time.Now().Add(time.Minute)
		a.alter = func(_ *model.Node, m *model.InstanceReportInput) {
			for k, r := range m.Services {
				if a.View().Service(r.ID).Replica.Release == 2 && time.Now().Before(healthyAt) {
					m.Services[k].Health = model.HealthBad
				}
			}
		}
		a.deployApp(model.DeployAppInput{Env: model.Map{"A": "it starts slowly"}})
		a.gets(3 * time.Minute)
		same(t, "the release", 2, a.Seen(ctx).App("web").CurrentRelease)
		n := a.nodeOf(a.first())
		_, _, err := a.DrainNode(ctx, model.DrainNodeInput{ID: string(n.ID)})
		wantCode(t, err, "")
		a.gets(2 * time.Minute)
		a.silent[n.UID] = true
		a.gets(6 * time.Minute)
	})
}

func TestAlerts_AWarningThatTurnsCriticalIsSentAgain(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.runs(webApp(1))
		a.acts["bad"] = "crash"
		a.deployApp(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"bad"}}})
		same(t, "the severity", model.SeverityWarning, a.gets(11*time.Minute, "problem app/web")[0].Severity)
		a.acts["serve"] = "crash"
		same(t, "the severity", model.SeverityCritical, a.gets(time.Minute, "problem app/web")[0].Severity)
	})
}

func TestAlerts_AFlappingAppIsSentOnceInTenMinutes(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.startApps(1, nil)
		for range 12 {
			a.acts["a0"] = "sick"
			a.wait(time.Minute)
			clear(a.acts)
			a.wait(time.Minute)
		}
		got := a.gets(0, "problem app/a0", "resolved app/a0", "problem app/a0")
		if gap := got[2].At.Sub(got[0].At); gap < 10*time.Minute {
			t.Errorf("the second message came after %s", gap)
		}
		a.gets(15*time.Minute, "resolved app/a0")
	})
}

func TestAlerts_SilencesAndSettingsOfApps(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.startApps(5, func(k int, in *model.DeployAppInput) {
			in.AlertSettings = [5]model.AlertSettings{{Alerts: new(false)}, {AlertAfter: new(3 * time.Minute)}}[k]
			in.Project = [5]string{3: "blog"}[k]
		})
		for _, subject := range []string{"main/a2", "blog"} {
			_, _, err := a.Alerts().Silence(ctx, model.SilenceAlertsInput{Subject: subject, Duration: 90 * time.Second})
			wantCode(t, err, "")
		}
		a.reopen(setup{})
		for name := range strings.FieldsSeq("a0 a1 a2 a3 a4") {
			a.acts[name] = "sick"
		}
		a.gets(time.Minute, "problem app/a4")
		a.gets(time.Minute, "problem app/a2", "problem app/blog/a3")
		a.gets(2*time.Minute, "problem app/a1")
	})
}
