package audit_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// installExamples copies examples/javascript and apollo.mjs to a directory whose npm packages lead to clients.mjs.
func installExamples(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	bundle, err := filepath.Abs("clients.mjs")
	script, unread := os.ReadFile("apollo.mjs")
	files := fstest.MapFS{"apollo.mjs": {Data: script}}
	for _, name := range []string{"graphql-ws", "@apollo/client"} {
		files["node_modules/"+name+"/package.json"] = &fstest.MapFile{Data: []byte(`{"exports": "./index.mjs"}`)}
		files["node_modules/"+name+"/index.mjs"] = &fstest.MapFile{Data: fmt.Appendf(nil, "export * from %q", bundle)}
	}
	err = errors.Join(err, unread, os.CopyFS(dir, files), os.CopyFS(dir, os.DirFS("../../../examples/javascript")))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// With the cache settings of the examples, Apollo Client keeps objects apart that its default cache would merge, and
// those settings name nothing that the schema lacks.
func TestExample_ApolloCache(t *testing.T) {
	const want = `default cache 1
without key a b c
with key a b c
version then 1 now 2
merged true
cached priority 20
not in the schema:
`
	if out := node(t, filepath.Join(installExamples(t), "apollo.mjs"), serve(t).http); out != want {
		t.Errorf("got\n%swant\n%s", out, want)
	}
}

// watcher is the running example.
type watcher struct {
	t        *testing.T
	events   *json.Decoder
	failures *bufio.Scanner
	stop     func()
}

func startWatcher(t *testing.T, dir, url string) *watcher {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	script := exec.CommandContext(ctx, "node", "watch.mjs", "--url", url, "--timeout", "1500")
	script.Dir = dir
	out, noOut := script.StdoutPipe()
	failures, noFailures := script.StderrPipe()
	stop := sync.OnceFunc(func() {
		cancel()
		_ = script.Wait()
	})
	t.Cleanup(stop)
	if err := errors.Join(noOut, noFailures, script.Start()); err != nil {
		t.Fatal(err)
	}
	return &watcher{t, json.NewDecoder(out), bufio.NewScanner(failures), stop}
}

// expect reads the next events. It skips problems, conditions of the cluster, and SYNCED unless that is wanted.
func (w *watcher) expect(want ...string) {
	w.t.Helper()
	for len(want) > 0 {
		var e struct {
			Type, Kind, ObjectID string
			Problem              any
		}
		err := w.events.Decode(&e)
		switch got := strings.TrimSpace(e.Type + " " + e.ObjectID); {
		case e.Problem != nil:
		case got == want[0]:
			want = want[1:]
		case err != nil || e.Kind == "INSTANCE" || e.Type == "RESTART":
			w.t.Fatalf("got %q, %v, want %s", got, err, want[0])
		}
	}
}

// The JavaScript watcher of the examples misses no change when the server hangs, is killed or restarts, or when the
// watcher itself restarts. Against another database, the watcher begins anew.
func TestExample_Watcher(t *testing.T) {
	s, dir := serve(t), installExamples(t)
	queue := func() string {
		i, err := s.api.LaunchInstance(t.Context(), model.LaunchInstanceInput{Type: model.Nano, Queue: true})
		if err != nil {
			t.Fatal(err)
		}
		return string(i.ID)
	}
	first := queue()
	w := startWatcher(t, dir, s.ws)
	w.expect("RESTART", "PRESENT "+first, "SYNCED")

	_ = s.process.Process.Signal(syscall.SIGSTOP)
	if !w.failures.Scan() {
		t.Fatal("the watcher does not notice a silent server")
	}
	_ = s.process.Process.Signal(syscall.SIGCONT)
	w.expect("CHANGE " + queue())

	s.end(os.Kill)
	s.start()
	w.expect("CHANGE "+queue(), "CHANGE "+queue())

	s.end(os.Interrupt)
	s.start()
	w.expect("SYNCED") // so the cursor of the last change is stored
	w.stop()
	missed := queue()
	s.end(os.Kill)
	w = startWatcher(t, dir, s.ws)
	w.failures.Scan()
	s.start()
	w.expect("CHANGE " + missed)

	s.end(os.Kill)
	s.args = append(s.args, "--data-dir", filepath.Join(t.TempDir(), "another"))
	s.start()
	w.expect("RESTART", "SYNCED")
	w.expect("CHANGE " + queue())
}
