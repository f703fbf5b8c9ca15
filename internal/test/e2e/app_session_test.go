package e2e_test

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// sessionScript deploys an app that answers with the checksum of a connection's input, and works in it.
const sessionScript = `
is() { want=$1; shift; got=$("$@"); [ "$got" = "$want" ]; }
fails() { code=$1 text=$2; shift 2; "$@" 2>said && exit 1; [ $? = "$code" ]; cat said; grep -q "$text" said; }
mkdir -p files tree/sub; echo uploaded >files/note
muster deploy prod/web --upload files --volume data:/data:shared --user 1234 --env A=app --env B=app --replicas 0 --port 7000 \
	--check none --cpus 0.5 --memory 64M --stable-for 0s --drain-for 0s --wait -- nc -ll -p 7000 -e sha256sum

show='echo $(hostname) $(id -u) $A $B $(cat note)'
echo input | fails 7 'web-run 1234 app app uploaded' muster run prod/web sh -c "$show >&2; cat >/data/made; exit 7"
muster app scale prod/web 2 --wait
is 'web-2 1234 app mine uploaded' muster exec prod/web --replica 2 -e B=mine sh -c "$show"
is 'web-1 1234 uploaded' muster exec prod/web-1 sh -c "$show"
fails 125 'did you mean prod/web' muster exec web true

muster cp prod/web:/data/made .
is input cat made
head -c 2000000 /dev/urandom >"tree/sub/-a b$(printf %0120d 0)"; ln -s ../sub tree/sub/link; chmod 700 tree
muster cp tree prod/web:/data/new
is '1234 700' muster exec prod/web stat -c '%u %a' /data/new
muster cp prod/web:/data/new/. back
diff -r --no-dereference tree back
fails 1 'No such file' muster cp prod/web:missing .
fails 1 'No such file' muster cp tree prod/web:/no/where
`

func TestApp_ExecRunCopyAndForward(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newAppSite(t, 1)
	script := s.beside("sh", "-exc", sessionScript)
	script.Dir = t.TempDir()
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if run, err := s.api.Service(t.Context(), "web-run"); err == nil && run.Desired != model.WantTerminated {
		t.Errorf("the one-off service is left: %+v", run)
	}

	r, w, err := os.Pipe()
	check(t, err)
	defer r.Close()
	forward := s.beside("muster", "forward", "prod/web", "7000", "7001:9")
	forward.Stdout, forward.Stderr = w, w
	check(t, forward.Start())
	defer func() { _, _ = forward.Process.Kill(), forward.Wait() }()
	check(t, w.Close())
	lines := bufio.NewScanner(r)
	printed := func(want string) {
		check(t, r.SetReadDeadline(time.Now().Add(waitLimit)))
		for !strings.Contains(lines.Text(), want) {
			if !lines.Scan() {
				t.Fatalf("forward has not printed %q: %v", want, lines.Err())
			}
		}
	}
	printed("forwarding 127.0.0.1:7001 to port 9 of prod/web")
	s.exchange("7001", "")
	printed("no program listens on port 9")
	text := strings.Repeat("more than a window", 100_000)
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
	says(t, s.exchange("7000", text), sum)
	s.deploy("--env", "A=next", "--replicas", "1")
	until(t, "the new replica answers", func() bool { return strings.Contains(s.exchange("7000", text), sum) })
}

// exchange sends a text to a port of the server's host, ends the input, and returns the answer or the error.
func (s *appSite) exchange(port, text string) string {
	conn, err := s.net.dial(s.t.Context(), hostServer, "tcp", "127.0.0.1:"+port)
	check(s.t, err)
	defer conn.Close()
	check(s.t, conn.SetDeadline(time.Now().Add(waitLimit)))
	_, _ = io.WriteString(conn, text)
	_ = conn.(*net.TCPConn).CloseWrite()
	answer, err := io.ReadAll(conn)
	if err != nil {
		return err.Error()
	}
	return string(answer)
}
