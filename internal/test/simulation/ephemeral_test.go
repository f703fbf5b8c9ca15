package simulation_test

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/model"
)

// makeSomeEphemeral turns a third of an operator's launches into ephemeral ones. A command that doesn't exit by itself
// gets a lifetime, so that each of these instances has to end.
func (o *operator) makeSomeEphemeral(in *model.LaunchInstanceInput) {
	random := newRandom(o.c.seed, in.RequestID+"/ephemeral")
	in.Ephemeral = random.chance(0.33)
	exits := len(in.Command) > 0 && in.Command[0] == "exit"
	if in.Ephemeral && (!exits || random.chance(0.5)) {
		in.MaxLifetime = new(random.span(time.Second, time.Minute))
	}
}

// verifyEphemeralLocked checks a change of an ephemeral instance: it is never a problem, never starts again, and its
// result is that of its command and never changes.
func (b *changeLog) verifyEphemeralLocked(row *model.Change, was *model.Instance) {
	i := row.Instance
	lingering := []model.InstanceStatus{model.Stopped, model.Failed, model.Lost}
	if slices.Contains(lingering, i.Status) || i.Generation > 1 {
		b.c.fault("revision %d: the ephemeral %s is %s in generation %d", row.Revision, i.ID, i.Status, i.Generation)
	}
	if i.Status == model.Terminated && (i.EndedAt == nil || i.StatusReason == "") {
		b.c.fault("revision %d: the ephemeral %s is terminated without a result: %+v", row.Revision, i.ID, i)
	}
	exits := len(i.Command) > 1 && i.Command[0] == "exit"
	if i.ExitCode != nil && exits && strconv.Itoa(*i.ExitCode) != i.Command[1] {
		b.c.fault("revision %d: %s ran %q, and has the exit code %d", row.Revision, i.ID, i.Command, *i.ExitCode)
	}
	if was != nil && was.EndedAt != nil && resultOf(was) != resultOf(i) {
		b.c.fault("revision %d changes the result of %s from %s to %s", row.Revision, i.ID, resultOf(was), resultOf(i))
	}
}

func resultOf(i *model.Instance) string {
	if i.ExitCode == nil {
		return string(i.ReasonCode())
	}
	return fmt.Sprint(i.ReasonCode(), " ", *i.ExitCode)
}

// relaunched checks that a node starts no ephemeral instance a second time.
func (b *changeLog) relaunched(n *node, machine string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, i := range b.instances {
		if i.Ephemeral && i.Machine == machine {
			b.c.fault("%s starts the ephemeral %s again", n.name, i.ID)
		}
	}
}

// useEphemeral ends an ephemeral instance in each way that needs no fault, and checks its result.
func (w *world) useEphemeral(p *project, _ string) {
	if w.demand == nil {
		return
	}
	launch := func(input fields) *plainInstance {
		i := &plainInstance{w, w.chooseHost(p, "any"), fmt.Sprint("job", w.requests), instanceState{generation: 1, memoryMB: 64}}
		input["name"], input["nodeId"], input["ephemeral"] = i.name, i.host.name, true
		input["cpuLimit"], input["memLimitMb"] = 25, 64
		w.demandEffect("launchInstance", input, i.runs)
		return i
	}
	exiting := launch(fields{})
	w.wantRefusal(request{mutation: "restartInstance", input: fields{"id": exiting.name}})
	_, container := exiting.observe()
	exiting.host.host.Exit(container, 3, "")
	w.require(exiting.hasResult("EXITED 3"))

	rebooting := launch(fields{})
	_, container = rebooting.observe()
	rebooting.host.host.Reboot(container)
	w.require(rebooting.hasResult("REBOOTED"))

	stopped := launch(fields{})
	stopped.send("stopInstance", fields{}, stopped.hasResult("STOPPED"))

	w.require(launch(fields{"maxLifetime": "30s"}).hasResult("LIFETIME_EXPIRED"))
}

// hasResult is the goal that an ephemeral instance is terminated with a result, and that its container is gone.
func (i *plainInstance) hasResult(wanted string) goal {
	return func() error {
		for listed := range i.w.view().InstancesNamed(i.name) {
			isGone := listed.Status == model.Terminated && len(i.containers()) == 0
			return want(isGone && resultOf(listed) == wanted, "want %s, got %s with %s", wanted, listed.Status, resultOf(listed))
		}
		return fmt.Errorf("%s is not listed", i.name)
	}
}
