package fleet_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/watch"
)

// guest is a running instance on a node with 1 GiB and all features.
type guest struct {
	*fixture.Host
	t  *testing.T
	id model.InstanceID
}

func withGuest(t *testing.T, restart model.RestartWhen, test func(*testing.T, guest)) {
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{})
		in := fixture.NodeInput("n1", 4, 1024)
		in.Features, in.Images = model.Features(), []string{"minimal", "debian"}
		_, err := w.RegisterNode(fixture.Ctx, in)
		fixture.NoError(t, err)
		i := w.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Restart: restart})
		g := guest{&fixture.Host{Server: w, TheNode: w.Node("n1"), TheInstance: i}, t, i.ID}
		g.report(model.Running, "")
		test(t, g)
	})
}

func (g guest) report(status model.InstanceStatus, code model.ReasonCode) {
	i, n, epoch := g.Instance(g.id), g.TheNode, g.ServerInfo().Epoch
	g.Sequence++
	_, _, err := g.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID: n.UID, Incarnation: n.Incarnation, Sequence: g.Sequence, Epoch: epoch,
		Instances: []model.InstanceReportInput{{
			Machine: i.Machine, Epoch: epoch, ID: i.ID, Generation: i.Generation,
			Status: status, Reason: string(code), ReasonCode: code,
		}},
	})
	fixture.NoError(g.t, err)
}

func (g guest) wait(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		g.Beat(g.t, g.TheNode)
	}
}

func (g guest) reportConditions(all ...model.NodeConditionInput) {
	for range 20 {
		conditions := append([]model.NodeConditionInput{}, all...)
		_, err := g.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: g.TheNode.UID, Incarnation: 1, Conditions: &conditions})
		fixture.NoError(g.t, err)
		time.Sleep(time.Second)
	}
}

func (g guest) request(do func(context.Context, model.InstanceID) (*model.Instance, int64, error), want model.Code) {
	g.t.Helper()
	_, _, err := do(fixture.Ctx, g.id)
	fixture.WantCode(g.t, err, want)
}

func (g guest) update(in model.UpdateInstanceInput, want model.Code) {
	g.t.Helper()
	in.ID = g.id
	_, _, err := g.UpdateInstance(fixture.Ctx, in)
	fixture.WantCode(g.t, err, want)
}

func (g guest) reservedMB() int { return g.View().Allocation(g.TheNode.UID).Held.MemoryMB }

func TestInstanceRestart_FollowsItsPolicy(t *testing.T) {
	for name, c := range map[string]struct {
		policy    model.RestartWhen
		end, want model.InstanceStatus
		code      model.ReasonCode
	}{
		"a crash by default":     {"", model.Failed, model.Failed, model.BecauseExited},
		"a reboot by default":    {"", model.Failed, model.Provisioning, model.BecauseRebooted},
		"a crash, on failure":    {model.RestartOnFailure, model.Failed, model.Provisioning, model.BecauseExited},
		"a poweroff, on failure": {model.RestartOnFailure, model.Stopped, model.Stopped, model.BecauseExited},
		"a poweroff, always":     {model.RestartAlways, model.Stopped, model.Provisioning, model.BecauseExited},
	} {
		withGuest(t, c.policy, func(t *testing.T, g guest) {
			g.report(c.end, c.code)
			g.report(c.end, c.code)
			fixture.Equal(t, name+": reserved", c.want == model.Provisioning, g.reservedMB() > 0)
			g.wait(3)
			fixture.Equal(t, name, c.want, g.Instance(g.id).Status)
		})
	}
}

func TestInstanceRestart_NeverUndoesAStop(t *testing.T) {
	for name, stop := range map[string]func(guest){
		"a stop":         func(g guest) { g.request(g.StopInstance, "") },
		"another policy": func(g guest) { g.update(model.UpdateInstanceInput{Restart: model.RestartNever}, "") },
		"the loss of its disk": func(g guest) {
			g.Sequence++
			g.Report(g.t, g.TheNode, g.Sequence, nil)
		},
		"a drain": func(g guest) {
			_, _, err := g.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", Deadline: new(time.Duration(0))})
			fixture.NoError(g.t, err)
		},
	} {
		withGuest(t, model.RestartAlways, func(t *testing.T, g guest) {
			g.report(model.Failed, model.BecauseExited)
			stop(g)
			g.wait(5)
			g.report(model.Failed, model.BecauseExited)
			fixture.Equal(t, "generation and memory after "+name, "1 0", fmt.Sprint(g.Instance(g.id).Generation, g.reservedMB()))
		})
	}
}

func TestInstanceRestart_ALoopBacksOffAndIsCritical(t *testing.T) {
	withGuest(t, "", func(t *testing.T, g guest) {
		var got []string
		for _, run := range []int{0, 0, 0, 0, 0, 0, 61} {
			g.wait(run)
			g.report(model.Failed, model.BecauseRebooted)
			pause := time.Until(*g.Instance(g.id).RestartAt)
			got = append(got, fmt.Sprintf("%s %s", pause, g.severity(string(g.id))))
			g.wait(int(pause.Seconds()) + 2)
			g.report(model.Running, "")
		}
		fixture.Equal(t, "pauses", []string{"1s BUSY", "2s BUSY", "4s BUSY", "8s BUSY", "16s BUSY", "32s CRITICAL", "1s BUSY"}, got)
	})
}

func TestInstanceRestart_ASlowCrashLoopBacksOff(t *testing.T) {
	withGuest(t, model.RestartOnFailure, func(t *testing.T, g guest) {
		for _, pause := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second} {
			g.wait(62)
			g.report(model.Failed, model.BecauseExited)
			fixture.Equal(t, "the pause", pause, time.Until(*g.Instance(g.id).RestartAt))
			g.wait(6)
			g.report(model.Running, "")
		}
	})
}

func TestUpdateInstance_ReservesAtOnceAndAppliesAtTheNextStart(t *testing.T) {
	withGuest(t, "", func(t *testing.T, g guest) {
		sizes := func() []int { return []int{g.Instance(g.id).MemLimitMB, g.reservedMB()} }
		g.update(model.UpdateInstanceInput{MemLimitMB: 1025}, model.NoCapacity)
		g.update(model.UpdateInstanceInput{MemLimitMB: 1024}, "")
		fixture.Equal(t, "before the restart", []int{128, 1024}, sizes())
		g.request(g.RestartInstance, "")
		g.update(model.UpdateInstanceInput{Type: model.Micro}, "")
		fixture.Equal(t, "while it still has the large size", []int{1024, 1024}, sizes())
		waiting := g.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Queue: true})
		fixture.RequireSameOnDisk(t, g.Server)
		g.request(g.RestartInstance, "")
		fixture.WantStatus(t, g.Server, waiting.ID, model.Provisioning)
		fixture.Equal(t, "after the restart", []int{256, 384}, sizes())
	})
}

func TestUpdateInstance_Protection(t *testing.T) {
	withGuest(t, "", func(t *testing.T, g guest) {
		s := g.Deploy(t, func(in *model.DeployServiceInput) { in.InstanceID, in.Type = nil, new(model.Nano) })
		g.id = s.InstanceID
		g.update(model.UpdateInstanceInput{Protected: new(true)}, "")
		g.request(g.TerminateInstance, model.Conflict)
		_, _, err := g.RemoveService(fixture.Ctx, s.ID)
		fixture.WantCode(t, err, model.Conflict)
		_, _, err = g.RemoveNode(fixture.Ctx, "n1")
		fixture.NoError(t, err)
		_, _, err = g.ForgetNode(fixture.Ctx, "n1")
		fixture.NoError(t, err)
	})
}

func TestInstanceSettings_AreRefusedForOlderAgents(t *testing.T) {
	h := fixture.NewHost(t, fixture.Setup{})
	g := guest{h, t, h.TheInstance.ID}
	g.request(g.RescueInstance, model.Conflict)
	g.update(model.UpdateInstanceInput{StopGrace: new(time.Minute)}, model.Conflict)
	g.update(model.UpdateInstanceInput{Type: model.Small, Restart: model.RestartAlways}, "")
}

func TestFirstBoot_IsCheckedAndKeptSecret(t *testing.T) {
	withGuest(t, "", func(t *testing.T, g guest) {
		for _, in := range []model.LaunchInstanceInput{
			{Image: "debian", SSHKeys: []string{"ssh-ed25519 AAAA"}},
			{Image: "debian", UserData: strings.Repeat("#", model.MaxUserDataBytes+1)},
			{Image: "debian", UserData: "#!/bin/sh", Command: []string{"sh"}},
			{Image: "debian", UserData: "IyEvYmluL3No"},
			{Image: "debian", UserData: "#cloud-config\nruncmd:\n\t- ls"},
			{Image: "minimal", UserData: "#!/bin/sh"},
		} {
			in.Type = model.Nano
			_, _, err := g.LaunchInstance(fixture.Ctx, in)
			fixture.WantCode(t, err, model.Invalid)
		}
		i := g.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "debian", UserData: "\ufeff#!/bin/sh\r\ns3cret"})
		other := g.Join(t, "n2", 1, 1024)
		g.wait(3)
		data, _ := g.AssignedSecret(fixture.Ctx, g.TheNode.UID, 1, i.FirstBoot.UserDataID)
		fixture.Equal(t, "what its node gets", "#!/bin/sh\ns3cret", string(data))
		fixture.WantCode(t, fixture.ErrOf(g.AssignedSecret(fixture.Ctx, other.UID, 1, i.FirstBoot.UserDataID)), model.NotFound)
		logged, _ := json.Marshal(i)
		fixture.Equal(t, "in the change log", false, strings.Contains(string(logged), "s3cret"))
	})
}

func (g guest) severity(id string) model.Severity {
	why, err := g.Why(fixture.Ctx, id, false)
	fixture.NoError(g.t, err)
	return why.Severity
}

func TestSeverity_OnlyFailuresAreCritical(t *testing.T) {
	withGuest(t, "", func(t *testing.T, g guest) {
		events := g.Follow(t, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{})
		s := g.Deploy(t, nil)
		last := map[string]model.Severity{}
		want := func(step, severities string) {
			t.Helper()
			for _, e := range events() {
				last[e.ObjectID] = *g.EventSeverity(fixture.Ctx, e)
			}
			fixture.Equal(t, "events of "+step, severities, fmt.Sprintf("%s %s", last["i-1"], last["svc-1"]))
			fixture.Equal(t, "why after "+step, severities, fmt.Sprintf("%s %s", g.severity("i-1"), g.severity("svc-1")))
		}
		serve := func() {
			g.report(model.Running, "")
			g.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		}
		serve()
		g.request(g.StopInstance, "")
		want("a stop", "BUSY BUSY")
		g.report(model.Stopped, model.BecauseStopped)
		want("its end", "IDLE IDLE")
		g.request(g.StartInstance, "")
		want("a start", "BUSY BUSY")
		g.report(model.Failed, model.BecauseStartFailed)
		want("its failure", "CRITICAL CRITICAL")
		g.request(g.RescueInstance, "")
		serve()
		want("a rescue", "IDLE IDLE")
		g.request(g.RestartInstance, "")
		serve()
		want("a restart", "OK OK")
		g.report(model.Failed, model.BecauseRebooted)
		want("a reboot", "BUSY BUSY")
		g.wait(3)
		g.report(model.Provisioning, model.BecauseBooting)
		want("a boot", "BUSY BUSY")
		g.reportConditions(model.NodeConditionInput{Code: model.SlowBoot, Object: "i-1", Message: "it waits"})
		want("a boot that hangs", "WARNING CRITICAL")
		g.reportConditions()
		serve()
		g.report(model.Provisioning, model.BecauseBooting)
		want("a boot after a reboot of the node", "BUSY BUSY")
		g.reportConditions(model.NodeConditionInput{Code: model.SlowBoot, Object: "i-1", Message: "it waits"})
		want("such a boot that hangs", "WARNING CRITICAL")
		g.reportConditions()
		serve()
		want("its end", "OK OK")
		g.report(model.Stopped, model.BecauseExited)
		want("an exit under a service", "IDLE CRITICAL")
		_, _, err := g.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1"})
		fixture.NoError(t, err)
		time.Sleep(time.Minute)
		want("a silent node", "IDLE CRITICAL")
		fixture.Equal(t, "a drained node", "WARNING WARNING", fmt.Sprintf("%s %s", last[string(g.TheNode.UID)], g.severity("n1")))
	})
}
