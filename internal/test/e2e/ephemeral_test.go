package e2e_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// exitNoResult is the exit code of --attach for a command that has not exited by itself.
const exitNoResult = 125

func TestEphemeral(t *testing.T) {
	c := newCloud(t)
	run := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			c.t = t
			test(t)
		})
		c.t = t
	}
	run("attach has the output and the exit code", c.attachToCommands)
	run("attach passes bytes whole, at the reader's pace", c.attachStreams)
	run("Ctrl-C terminates the instance", c.interruptAttach)
	run("a closed terminal or pipe leaves no instance", c.hangUp)
	run("a cut input never looks like its end", c.cutInput)
	run("a command outlives its session", c.outliveAgent)
	run("the node enforces the lifetime", c.expireAlone)
	run("a result survives an absent server", c.exitWithoutServer)
	run("the pool of runners", c.runPoolExample)

	c.until("nothing is left", func() bool { return len(c.leftovers()) == 0 })
	if problems := c.muster("cluster", "health"); strings.Contains(problems, " i-") {
		t.Errorf("an ephemeral instance is a problem:\n%s", problems)
	}
}

var launchAttached = []string{"muster", "instance", "launch", "--type", "SMALL", "--ephemeral", "--attach"}

func (c *cloud) attachToCommands(t *testing.T) {
	var thousands strings.Builder // more than the 4 KiB that the server stores
	for number := range 9000 {
		fmt.Fprintln(&thousands, number+1)
	}
	for _, test := range []struct {
		args              []string
		wantCode          int
		wantOut, wantNote string
	}{
		{args: []string{"--", "true"}},
		{args: []string{"--", "sh", "-c", "seq 9000; exit 3"}, wantCode: 3, wantOut: thousands.String()},
		{args: []string{"--volume", "cache:/cache", "--", "sh", "-c", "echo kept >/cache/note; exit 4"}, wantCode: 4},
		{args: []string{"--volume", "cache:/cache", "--", "cat", "/cache/note"}, wantOut: "kept\n"},
		{args: []string{"--", "no-such-program"}, wantCode: 127, wantNote: "could not be run"},
		{args: []string{"--", "/etc/passwd"}, wantCode: 126, wantNote: "could not be run"},
		{args: []string{"--", "sh", "-c", "kill -KILL $$"}, wantCode: 137},
		{args: []string{"--", "sh", "-c", "kill $$"}, wantCode: 143},
		{args: []string{"--", "sh", "-c", "cat; echo out; echo err >&2"}, wantOut: "out\n", wantNote: "err\n"},
		{args: []string{"--user-namespace", "--", "sh", "-c", "cat /dev/stdin; echo own >/dev/stdout"}, wantOut: "own\n"},
		{args: nil, wantCode: exitNoResult, wantNote: "nothing to attach to"},
		{args: []string{"--node", "absent", "--", "true"}, wantCode: exitNoResult, wantNote: "absent"},
		{
			args:     []string{"--max-lifetime", "3s", "--", "sh", "-c", "echo hangs; exec sleep 1000"},
			wantCode: exitNoResult,
			wantOut:  "hangs\n",
			wantNote: "maximum lifetime of 3s",
		},
	} {
		var out, notes strings.Builder
		launch := c.inside(slices.Concat(launchAttached, test.args)...)
		launch.Stdout, launch.Stderr = &out, &notes
		_ = launch.Run() // the exit code is checked
		if code := launch.ProcessState.ExitCode(); code != test.wantCode || out.String() != test.wantOut {
			t.Errorf("%q: exit code %d with %.80q, want %d with %.80q", test.args, code, &out, test.wantCode, test.wantOut)
		}
		if !strings.Contains(notes.String(), test.wantNote) || (test.wantNote == "" && notes.Len() > 0) {
			t.Errorf("%q: standard error = %q, want %q", test.args, &notes, test.wantNote)
		}
	}
}

func (c *cloud) interruptAttach(t *testing.T) {
	args := []string{"--label", "job=interrupted", "--", "sh", "-c", "echo ready; exec sleep 1000"}
	launch := c.inside(slices.Concat(launchAttached, args)...)
	out, err := launch.StdoutPipe()
	check(t, err)
	check(t, launch.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	check(t, err)

	check(t, launch.Process.Signal(os.Interrupt))

	const interrupted = 130
	if err := launch.Wait(); launch.ProcessState.ExitCode() != interrupted {
		t.Errorf("it ended with %v", err)
	}
	for instance, err := range c.api.AllInstances(t.Context(), &model.InstanceFilter{Labels: model.Map{"job": "interrupted"}}) {
		check(t, err)
		if ended := c.awaitStatus(string(instance.ID), model.Terminated); ended.ExitCode != nil || ended.Output != "ready\n" {
			t.Errorf("the instance has ended as %+v", ended)
		}
		return
	}
	t.Error("the instance is not listed")
}

// exitWithoutServer also replays the result from the change log, which itself has no output.
func (c *cloud) exitWithoutServer(t *testing.T) {
	labels := model.Map{"job": "alone"}
	instance, err := c.api.LaunchInstance(t.Context(), model.LaunchInstanceInput{
		Type:      model.Small,
		Ephemeral: true,
		Labels:    labels,
		Command:   []string{"sh", "-c", "until [ -e /tmp/go ]; do sleep 0.1; done; sleep 1; echo alone; exit 7"},
	})
	check(t, err)
	c.comes(c.api, instance.ID, model.Running)
	filter := &model.InstanceFilter{Labels: labels, Status: []model.InstanceStatus{model.Terminated}}
	before := firstEvent(t, c.api, filter, "", model.EventSynced).Cursor
	c.muster("exec", string(instance.ID), "--", "touch", "/tmp/go")
	restartServer := func(meanwhile func() bool) {
		check(t, c.server.Process.Kill())
		_ = c.server.Wait() // it was killed
		c.until("the server may return", meanwhile)
		c.startServer()
	}

	restartServer(func() bool { return c.left()["processes"] == 0 })
	c.comes(c.api, instance.ID, model.Terminated)
	restartServer(func() bool { return true })

	ended := firstEvent(t, c.api, filter, before, model.EventChange).Instance
	if ended.ExitCode == nil || *ended.ExitCode != 7 || ended.Output != "alone\n" {
		t.Errorf("the event has %+v", ended)
	}
}

// firstEvent returns the first event of a type from instanceChanges.
func firstEvent(
	t *testing.T, api *client.Client, filter *model.InstanceFilter, since string, wanted model.EventType,
) (found client.Event) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	err := api.WatchInstances(ctx, filter, client.WatchOptions{Since: since}, func(e client.Event) error {
		if e.Type == wanted && found.Type == "" {
			found = e
			cancel()
		}
		return nil
	})
	if found.Type == "" {
		t.Fatalf("no event %s: %v", wanted, err)
	}
	return found
}

func (c *cloud) runPoolExample(t *testing.T) {
	pool := c.inside("node", "../../../examples/javascript/runners.mjs", "--size", "2", "--lifetime", "5s",
		"echo built", "exit 3", "exec sleep 1000", "echo tested")
	pool.Env = append(os.Environ(), "MUSTER_KEY="+c.teamKey("pool"))
	pool.Stderr = t.Output()

	out, _ := pool.Output() // the exit code is checked

	got := map[string]string{}
	for line := range strings.Lines(string(out)) {
		var result struct {
			Job, ReasonCode, Output string
			ExitCode                json.RawMessage
		}
		check(t, json.Unmarshal([]byte(line), &result))
		got[result.Job] += fmt.Sprintf("%s %s %q", result.ReasonCode, result.ExitCode, result.Output)
	}
	want := map[string]string{
		"echo built":      `EXITED 0 "built\n"`,
		"exit 3":          `EXITED 3 ""`,
		"exec sleep 1000": `LIFETIME_EXPIRED null ""`,
		"echo tested":     `EXITED 0 "tested\n"`,
	}
	if !maps.Equal(got, want) || pool.ProcessState.ExitCode() != 1 {
		t.Errorf("the pool has exited with %d after %q, want 1 after %q", pool.ProcessState.ExitCode(), got, want)
	}
}
