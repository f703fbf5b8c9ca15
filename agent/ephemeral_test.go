package agent_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// launchEphemeral assigns an ephemeral instance. The agent must be idle meanwhile.
func (c *cloud) launchEphemeral(command ...string) model.InstanceID {
	id := c.launch(command...)
	c.with(func() { c.instances[id].Ephemeral = true })
	return id
}

func TestEphemeral_IsNotStartedAgainAfterAReboot(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.cloud.launchEphemeral()
		first := w.start()
		pass(15 * time.Second)
		first.stop()
		w.host.Restart()
		w.boot = "boot-2"

		w.start()
		pass(15 * time.Second)

		if seen := w.cloud.seen(id); seen.Status != model.Failed || w.host.Launches(seen.Machine) != 1 {
			t.Errorf("after %d launches, it is reported as %+v", w.host.Launches(seen.Machine), seen)
		}
	})
}

// A server that was restored from a backup adopts an ephemeral instance as an ordinary one. Its command has run all the
// same, so a reboot must not start it again.
func TestEphemeral_RunsOnceEvenIfTheServerHasForgottenThatItIsEphemeral(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.cloud.launchEphemeral()
		first := w.start()
		pass(15 * time.Second)
		first.stop()
		w.cloud.with(func() { w.cloud.instances[id].Ephemeral = false })
		w.host.Restart()
		w.boot = "boot-2"

		w.start()
		pass(15 * time.Second)

		if seen := w.cloud.seen(id); seen.Status != model.Failed || w.host.Launches(seen.Machine) != 1 {
			t.Errorf("after %d launches, it is reported as %+v", w.host.Launches(seen.Machine), seen)
		}
	})
}

// The log outlasts the machine and a restart of the agent. After five minutes, no file of it is left.
func TestEphemeral_LeavesItsLogForFiveMinutes(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.cloud.launchEphemeral("exit", "3", "one\ntwo")
		first := w.start()
		pass(time.Second)
		machine := w.cloud.seen(id).Machine
		printed := w.host.Console(machine)
		w.cloud.terminate(id)
		pass(15 * time.Second)
		w.want(id, model.Terminated)
		first.stop()
		w.start()
		pass(4 * time.Minute)

		whole := w.cloud.ask(1, &model.LogRequest{Machine: machine, Limit: 100})
		if printed == "" || string(whole.Data) != printed {
			t.Errorf("log = %q, want %q", whole.Data, printed)
		}
		tail := w.cloud.ask(2, &model.LogRequest{Machine: machine, Offset: -1, Tail: 1, Limit: 100})
		if string(tail.Data) != "two\n" {
			t.Errorf("last line = %q, want two", tail.Data)
		}
		if end := w.cloud.ask(3, &model.LogRequest{Machine: machine, Offset: whole.End, Limit: 100}); !end.Ended {
			t.Errorf("the answer at the end of the log is %+v", end)
		}

		pass(time.Minute + 10*time.Second)
		if expired := w.cloud.ask(4, &model.LogRequest{Machine: machine, Limit: 100}); expired.Code == nil {
			t.Errorf("the answer after five minutes is %+v", expired)
		}
		if files, err := os.ReadDir(filepath.Join(w.dir, "kept-logs")); err != nil || len(files) > 0 {
			t.Errorf("files = %v, %v, want none", files, err)
		}
	})
}

// A wrong command or setting fails on every node, so only failures to create the container are a problem of the node.
// That problem expires, because the node gets no launches meanwhile.
func TestEphemeral_RepeatedFailuresOfTheNodeAreItsProblem(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.start()
		wantProblemAfter := func(launches int, failure error, command string, want bool) {
			t.Helper()
			pass(time.Second)
			w.host.OnLaunch(func(context.Context, driver.Spec) error { return failure })
			for range launches {
				w.cloud.launchEphemeral(command)
			}
			pass(21 * time.Second)
			got := false
			w.cloud.with(func() {
				isProblem := func(c model.NodeConditionInput) bool { return c.Code == model.LaunchesFailing }
				got = w.cloud.beat.Conditions != nil && slices.ContainsFunc(*w.cloud.beat.Conditions, isProblem)
			})
			if got != want {
				t.Errorf("after %d launches of %q with the error %v: problem = %t", launches, command, failure, got)
			}
		}
		fullDisk := errors.New("no space left on device")

		wantProblemAfter(3, nil, "no such program", false)
		wantProblemAfter(3, model.Errorf(model.Forbidden, "the bind mount is not allowed"), "idle", false)
		wantProblemAfter(2, fullDisk, "idle", false)
		wantProblemAfter(1, fullDisk, "idle", true)
		pass(20 * time.Second)
		wantProblemAfter(0, fullDisk, "idle", false)
		wantProblemAfter(1, fullDisk, "idle", true)
		wantProblemAfter(1, nil, "idle", false)
	})
}
