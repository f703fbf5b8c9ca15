package e2e_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// bucketStall is how long a stalled bucket keeps each upload of a snapshot waiting.
const bucketStall = 15 * time.Second

// useStallingBucket makes a bucket the place, which stalls while the result is true.
func (s *appSite) useStallingBucket() *atomic.Bool {
	s.t.Setenv("AWS_ACCESS_KEY_ID", "test-key")
	s.t.Setenv("AWS_SECRET_ACCESS_KEY", "test-secret")
	s.serveS3(s.t.TempDir())
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "127.0.0.1:8333"})
	proxy.Transport = s.net.transport(hostServer)
	stalls, listener := &atomic.Bool{}, s.net.listen(s.t, hostServer)
	front := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if stalls.Load() && r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/snapshots/") {
			delay.Sleep(r.Context(), bucketStall)
		}
		proxy.ServeHTTP(w, r)
	})}
	go func() { _ = front.Serve(listener) }()
	s.t.Cleanup(func() { _ = front.Close() })
	in := model.SetVolumeBackupTargetInput{
		Place:           "s3://backups/volumes?endpoint=http://" + listener.Addr().String(),
		AccessKeyID:     "test-key",
		SecretAccessKey: "test-secret",
	}
	until(s.t, "the bucket answers in time", func() bool {
		_, err := s.api.SetVolumeBackupTarget(s.t.Context(), in)
		return err == nil
	})
	return stalls
}

func startStackWithBucket(t *testing.T) (s rehearsalStack, stalls *atomic.Bool) {
	s.realStack = &realStack{appSite: newAppSite(t, 1), name: "rehearsal", source: t.TempDir() + "/rehearsal", front: "web"}
	s.browser = &http.Client{Transport: s.net.transport(hostServer), Timeout: time.Minute}
	stalls = s.useStallingBucket()
	command(t, "sh", "-ec", `cp -r "$0" "$1"; chmod -R a+rX "$1"`, "testdata/stacks/rehearsal", s.source)
	s.createKey()
	for _, image := range []string{"toolbox", "postgres"} {
		s.mustCLI("image", "import", image, stackLayout(t, image))
	}
	s.up()
	return s, stalls
}

// longestWaitDuring returns the longest time that a visitor of the page waits during some work.
func (s rehearsalStack) longestWaitDuring(work func()) (longest time.Duration) {
	ctx, cancel := context.WithCancel(s.t.Context())
	address := "http://" + addressOf(s.host().k) + ":8000/"
	var visiting sync.WaitGroup
	visiting.Go(func() {
		for delay.Sleep(ctx, 20*time.Millisecond) {
			began := time.Now()
			var page []byte
			response, err := s.browser.Get(address)
			if err == nil {
				page, err = io.ReadAll(response.Body)
				_ = response.Body.Close()
			}
			if string(page) != "tea\n" {
				s.t.Errorf("the page is %q, %v", page, err)
			}
			longest = max(longest, time.Since(began))
		}
	})
	func() {
		defer visiting.Wait()
		defer cancel()
		work()
	}()
	return longest
}

// timeCopy returns how long cp -a takes for the files of the database that have changed since a time, and their size.
func (s rehearsalStack) timeCopy(since time.Time) (took time.Duration, size string) {
	to := s.t.TempDir()
	script := fmt.Sprintf("cd %s/volumes/rehearsal.data; find . -type f -newerct @%d -print0 >%s/list; sync",
		s.light[0].state, since.Unix(), to)
	command(s.t, "sh", "-ec", script)
	began := time.Now()
	command(s.t, "sh", "-c", fmt.Sprintf("cd %s/volumes/rehearsal.data; xargs -0 cp -a --parents -t %s <%[2]s/list || :",
		s.light[0].state, to))
	took = time.Since(began)
	size = strings.Fields(command(s.t, "du", "-sh", to))[0]
	command(s.t, "rm", "-r", to)
	return took, size
}

// TestBackups_VisitorsWait backs up a PostgreSQL with default settings, while rows all over its table change.
func TestBackups_VisitorsWait(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "weed")
	s, stalls := startStackWithBucket(t)
	rows := load.Size(20, 1000) * 1e6 / 2048
	s.sql(fmt.Sprintf(`CREATE TABLE bulk AS SELECT n, 0 AS version, (SELECT string_agg(sha512(int8send(n*30+k)), '')
		FROM generate_series(0, 29) k) FROM generate_series(1, %d) n; CREATE INDEX ON bulk (n)`, rows))
	s.sql("CHECKPOINT")
	// The checkpoints keep the file of the table changing, as a database does that is larger than its cache.
	writer := s.beside("muster", "exec", "rehearsal/web", "--", "sh", "-c", fmt.Sprintf(`while :; do psql -qc "
		UPDATE bulk SET version = version + 1 WHERE n = ANY (ARRAY(SELECT (random() * %d)::int FROM generate_series(1, 50)))
		" -c CHECKPOINT; usleep 200000; done`, rows))
	check(t, writer.Start())
	defer killProcess(writer)
	t.Logf("without a backup, a visitor waits up to %s", s.longestWaitDuring(func() { delay.Sleep(t.Context(), 5*time.Second) }))

	for _, name := range []string{"the first backup", "a later backup", "a stalled bucket"} {
		stalls.Store(name == "a stalled bucket")
		began := time.Now()
		waited := s.longestWaitDuring(func() { s.backUp("rehearsal.data") })
		copied, size := s.timeCopy(began)
		t.Logf("%s: a visitor waits up to %.2f s; cp -a takes %.2f s for the %s of changed files",
			name, waited.Seconds(), copied.Seconds(), size)
		if waited >= bucketStall || waited > copied && flag.Lookup(idleMachine).Value.String() == "true" {
			t.Error("that is too long")
		}
	}
}
