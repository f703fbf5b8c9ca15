package e2e_test

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// connectionsPause is how long TestConnections pauses in everything. When it is less than a minute, servers ask for signs
// of life so often that it is still longer than their time-outs.
const connectionsPause = "connections.pause"

// connections are long connections to a server, from the host of the second node. They concern an instance of the first.
type connections struct {
	*hosts
	box   *client.Instance
	pause time.Duration
}

func newConnections(t *testing.T) *connections {
	t.Helper()
	c := &connections{pause: flag.Lookup(connectionsPause).Value.(flag.Getter).Get().(time.Duration)}
	if c.pause < time.Minute {
		t.Setenv("MUSTER_PING_INTERVAL", "2s") // 5 s without a sign of life are the end
	}
	c.hosts = newLightHosts(t)
	c.box = c.launch(c.light[0], model.Small, model.Running, "mkfifo /tmp/say; while :; do cat /tmp/say; done")
	return c
}

// script makes a script that runs where the callers are. Its command says MUSTER ARGUMENTS, its instance is $I, $P is the
// pause in seconds, and $T a separate directory.
func (c *connections) script(t *testing.T, text string) *exec.Cmd {
	t.Helper()
	process := c.light[1].on("bash", "-c", text)
	process.Env = append(os.Environ(), "MUSTER_SERVER=https://"+addressOf(hostServer)+":9000",
		"MUSTER_CA="+filepath.Join(c.dir, "server", "ca", "ca.crt"), "MUSTER_KEY_FILE="+filepath.Join(c.dir, "server", "admin.key"),
		"I="+string(c.box.ID), "P="+strconv.Itoa(int(c.pause.Seconds())), "T="+t.TempDir())
	return process
}

// TestConnections has connections that are quiet, busy, one-sided and paused for longer than every time-out, and others
// whose peer dies. `make proof ONLY=connections` runs it with the time-outs that are usual.
func TestConnections(t *testing.T) {
	c := newConnections(t)
	t.Run("pauses", c.pauses)
	t.Run("a caller is cut off", c.callerIsCutOff)
	t.Run("an agent is frozen", c.agentIsFrozen)
	if c.pause >= time.Minute { // clients have a time-out that is no setting
		t.Run("a node is cut off", c.nodeIsCutOff)
		t.Run("the server is frozen", c.serverIsFrozen)
	}
}

// pausing returns scripts that pause, and what they write.
func pausing() map[string]struct{ script, want string } {
	return map[string]struct{ script, want string }{
		"quiet":             {`muster exec $I -- sh -c "sleep $P; echo end; exit 7"; echo $?`, "end\n7\n"},
		"busy":              {`muster exec $I -- sh -c "for i in 1 2 3 4 5; do sleep $((P/5)); echo \$i; done"`, "1\n2\n3\n4\n5\n"},
		"output taken late": {`muster exec $I -- sh -c "head -c 8000000 /dev/zero; exit 7" | (sleep $P; wc -c); echo ${PIPESTATUS[0]}`, "8000000\n7\n"},
		"input late":        {`(sleep $P; echo word) | muster exec $I -- cat`, "word\n"},
		"input taken late":  {`head -c 8000000 /dev/zero | muster exec $I -- sh -c "sleep $P; wc -c"`, "8000000\n"},
		"input never taken": {`head -c 8000000 /dev/zero | muster exec $I -- sh -c "sleep $P; echo end"`, "end\n"},
		"input closed":      {`head -c 8000000 /dev/zero | muster exec $I -- sh -c "exec <&-; sleep $P; echo end"`, "end\n"},
		"Ctrl-S and Ctrl-Q": {`(printf 'stty -echo; PS1=\n\023'; sleep $P; printf '\021echo end; exit 7\n'; sleep 1) | muster exec $I --tty -- sh | tail -n 1; echo ${PIPESTATUS[1]}`, "end\r\n7\n"},
		"suspended": {`muster exec $I -- sh -c "echo begun; sleep 2; echo end; exit 7" >$T/out & until [ -s $T/out ]; do sleep 0.1; done
			kill -STOP $!; sleep $P; kill -CONT $!; wait $!; echo $?; cat $T/out`, "7\nbegun\nend\n"},
		"suspended while busy": {`muster exec $I -- sh -c "echo begun; sleep 1; head -c 8000000 /dev/zero; exit 7" >$T/out &
			until [ -s $T/out ]; do sleep 0.1; done; kill -STOP $!; sleep $P; kill -CONT $!; wait $!; echo $?; wc -c <$T/out`, "7\n8000006\n"},
		"a log": {`muster logs -f --tail 0 $I >$T/out 2>$T/err & sleep $P; muster exec $I -- sh -c "echo word >/tmp/say"
			until grep -q word $T/out; do sleep 0.1; done; kill $!; grep -x word $T/out; cat $T/err`, "word\n"},
		"a log read late": {`mkfifo $T/pipe; muster logs -f $I >$T/pipe 2>/dev/null & exec 3<$T/pipe; muster exec $I -- sh -c "seq 30000 >/tmp/say"
			sleep $P; head -n 30000 <&3 | uniq | wc -l; kill $!`, "30000\n"},
		"health": {`muster watch >$T/out 2>$T/err & sleep $P; kill $!; grep -c connection $T/err`, "0\n"},
		"registrations": {`muster registration watch >$T/out 2>&1 & sleep $P; muster registration add test tcp late 10.0.0.1 --port 80 >/dev/null
				until grep -q late $T/out; do sleep 0.1; done; kill $!; grep -c connect $T/out`, "0\n"},
		"an image from a pipe": {`mkdir -p $T/usr/bin; head -c 100000 /dev/urandom >$T/usr/bin/x; tar -C $T -cf $T/tar usr
				(head -c 50000 $T/tar; sleep $P; tail -c +50001 $T/tar) | muster image import late - >/dev/null; echo $?`, "0\n"},
	}
}

func (c *connections) pauses(t *testing.T) {
	type outcome struct {
		text []byte
		err  error
	}
	scripts, outcomes := pausing(), map[string]chan outcome{}
	for name, one := range scripts {
		process, ended := c.script(t, one.script), make(chan outcome, 1)
		outcomes[name] = ended
		go func() {
			var text bytes.Buffer
			process.Stdout, process.Stderr, process.SysProcAttr = &text, &text, &syscall.SysProcAttr{Setpgid: true}
			err := process.Start()
			if err == nil {
				late := time.AfterFunc(c.pause+time.Minute, func() { _ = syscall.Kill(-process.Process.Pid, syscall.SIGKILL) })
				defer late.Stop()
				err = process.Wait()
			}
			ended <- outcome{text.Bytes(), err}
		}()
	}
	for name, one := range scripts {
		t.Run(name, func(t *testing.T) {
			if got := <-outcomes[name]; string(got.text) != one.want {
				t.Errorf("it wrote %q, want %q; %v", got.text, one.want, got.err)
			}
		})
	}
}
