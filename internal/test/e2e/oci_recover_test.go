package e2e_test

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/model"
)

// postgresLayout returns an OCI layout with the PostgreSQL of this machine, whose data is in a VOLUME.
func postgresLayout(t *testing.T) string {
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	home, root := filepath.Dir(filepath.Dir(servers[len(servers)-1])), t.TempDir()
	copyInto(t, root, home+"/bin/postgres", home+"/bin/initdb", home+"/bin/pg_isready", home+"/lib/plpgsql.so",
		home+"/lib/dict_snowball.so", "/usr/share/zoneinfo/UTC", "/bin/busybox", "/usr/share/postgresql/"+filepath.Base(home))
	command(t, "sh", "-ec", `cd "$0"; chmod 755 .; mkdir -p etc data; chown 999:999 data; chmod 700 data
for dir in bin lib lib64; do test -e $dir || ln -s usr/$dir $dir; done; ln -s busybox bin/sh
echo postgres:x:999:999::/data:/bin/sh >etc/passwd; echo postgres:x:999: >etc/group`, root)
	const start = `test -s PG_VERSION || { initdb --no-sync -A trust && echo 'host all all all trust' >>pg_hba.conf; }
exec postgres -h '*' -k '' -c max_wal_size=48MB -c min_wal_size=32MB`
	dir, _ := ocitest.Layout(t, ocitest.Image{
		Layers: [][]byte{[]byte(command(t, "tar", "-C", root, "-cf", "-", "."))},
		Config: map[string]any{
			"Cmd": []string{"sh", "-c", start}, "User": "postgres", "WorkingDir": "/data", "StopSignal": "SIGINT",
			"Env": []string{"PATH=" + home + "/bin:/bin", "PGDATA=/data"}, "Volumes": map[string]any{"/data": nil},
			"ExposedPorts": map[string]any{"5432/tcp": nil},
			"Healthcheck": map[string]any{
				"Test": []string{"CMD", "pg_isready", "-h", "127.0.0.1"}, "Interval": 5e9, "StartPeriod": 120e9,
			},
		},
	})
	return dir
}

// database is the app db, and a client that inserts numbered rows.
type database struct {
	*appSite
	mu    sync.Mutex
	acked []time.Time // of row k+1
}

const dbVolume = "db-1-data"

func (d *database) host() *lightNode {
	replicas := d.replicas("db")
	return d.hostOf(replicas[len(replicas)-1].Node.ID).(*lightNode)
}

func (d *database) psql(args ...string) *exec.Cmd {
	url := "postgresql://postgres@" + addressOf(d.host().k) + ":5432/postgres"
	return d.beside("env", append([]string{"LC_ALL=C", "psql", "--no-align", "--tuples-only", "--quiet", url}, args...)...)
}

func (d *database) sql(query string) string {
	d.t.Helper()
	out, err := d.psql("-c", query).CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %v: %s", query, err, out)
	}
	return strings.TrimSpace(string(out))
}

// write inserts rows until stop is called. Each transaction also updates a total, and older rows.
func (d *database) write() (stop func()) {
	client := d.psql()
	in, err := client.StdinPipe()
	check(d.t, err)
	out, err := client.StdoutPipe()
	check(d.t, err)
	check(d.t, client.Start())
	var writing sync.WaitGroup
	writing.Go(func() {
		for answers, n := bufio.NewScanner(out), 1; ; n++ {
			fmt.Fprintf(in, "BEGIN; INSERT INTO rows VALUES (%d, repeat(md5(random()::text), 40)); UPDATE total SET n = n + 1;"+
				"UPDATE rows SET text = md5(text) WHERE id = %d; COMMIT; SELECT %[1]d;\n", n, n/2)
			if !answers.Scan() || answers.Text() != strconv.Itoa(n) {
				return
			}
			d.mu.Lock()
			d.acked = append(d.acked, time.Now())
			d.mu.Unlock()
			time.Sleep(2 * time.Millisecond)
		}
	})
	stop = sync.OnceFunc(func() { _ = client.Process.Kill(); writing.Wait(); _ = client.Wait() })
	d.t.Cleanup(stop)
	return stop
}

func (d *database) ackedBefore(at time.Time) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	n, _ := slices.BinarySearchFunc(d.acked, at, time.Time.Compare)
	return n
}

func (d *database) record() *model.VolumeRecord {
	o, err := d.api.VolumeRecord(d.t.Context(), dbVolume)
	check(d.t, err)
	return o
}

// TestOCI_PostgreSQLIsRecovered loses the node of a database that is written to all the time.
func TestOCI_PostgreSQLIsRecovered(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	target := t.TempDir()
	d := &database{appSite: newAppSite(t, 3, append(shortLoss.flags(), "--volume-backup-to", target)...)}
	d.createKey()
	d.mustCLI("image", "import", "postgres", postgresLayout(t))
	d.mustCLI("deploy", "db", "--image", "postgres", "--publish", "5432", "--stable-for", "1s", "--wait")
	d.sql("CREATE TABLE rows (id int PRIMARY KEY, text text); CREATE TABLE total AS SELECT 0 AS n")
	stop := d.write()
	d.mustCLI("deploy", "db", "--backup-every", "10s")
	t.Log(d.prints("restorable, as of", "app", "show", "db"))
	until(t, "there is a second backup", func() bool { return len(d.record().Backups) > 1 })
	d.mustCLI("deploy", "db", "--backup-every", "1h")
	if test := d.record().Verification; !test.Checked {
		t.Errorf("the verification is %+v", test)
	}
	d.fails("there is nothing to recover", "app", "recover", "db")

	lost, old := d.host(), d.replicas("db")[0]
	mend := d.cut(lost) // the database runs on there
	d.becomes("db", model.AppDegraded, "muster app recover db")
	stop()
	out := d.mustCLI("app", "recover", "db")
	t.Log(out)
	found := regexp.MustCompile(`(?s)the data is as of (\S+),.*kept as (\S+)`).FindStringSubmatch(out)
	asOf, err := time.Parse(time.RFC3339, found[1])
	check(t, err)
	var rows, highest, total int
	_, err = fmt.Sscanf(d.sql("SELECT count(*), max(id), (SELECT n FROM total) FROM rows"), "%d|%d|%d", &rows, &highest, &total)
	t.Logf("%d rows were acknowledged before the backup, %d in all; %d are back", d.ackedBefore(asOf), len(d.acked), rows)
	if err != nil || d.host() == lost || rows != highest || rows != total || rows < max(d.ackedBefore(asOf), 1) {
		t.Fatalf("on %s there are %d rows up to %d, and the total is %d: %v", d.host().id(), rows, highest, total, err)
	}

	recovered := d.replicas("db")[1].ID
	mend()
	d.prints(found[2]+" "+lost.id(), "volume", "list")
	if replicas := d.replicas("db"); testproc.IsAlive(*old.PID) || len(replicas) != 1 || replicas[0].ID != recovered {
		t.Errorf("after the return of the node, the replicas are %+v", replicas)
	}
	command(t, "test", "-s", filepath.Join(lost.state, "volumes", found[2], "PG_VERSION"))
	d.prints("its previous data is kept as "+found[2], "app", "show", "db")
	d.findsDamage(target)
}

// findsDamage lets the scheduled verification find a backup on which the database does not start, and one that cannot
// be read.
func (d *database) findsDamage(target string) {
	version := filepath.Join(d.host().state, "volumes", dbVolume, "PG_VERSION")
	check(d.t, os.WriteFile(version, []byte("9.6\n"), 0o600))
	d.backUp(dbVolume)
	d.mustCLI("deploy", "db", "--verify-every", "10s")
	d.t.Log(d.prints("the app does not run with the restored data", "cluster", "health"))

	packs, _ := filepath.Glob(filepath.Join(target, dbVolume, "data/*/*"))
	for _, pack := range packs {
		if content, err := os.ReadFile(pack); err == nil && len(content) > 1<<20 {
			content[len(content)/2] ^= 1
			check(d.t, os.WriteFile(pack, content, 0o600))
		}
	}
	d.t.Log(d.prints("cannot be restored", "cluster", "health"))
	d.mustCLI("deploy", "db", "--verify-every", "0s")
	until(d.t, "the temporary volumes are gone", func() bool {
		var left []string
		for _, l := range d.light {
			found, _ := filepath.Glob(filepath.Join(l.state, "volumes", "*-job-*"))
			left = append(left, found...)
		}
		return len(left) == 0
	})
}

// TestOCI_VolumeBackupsInS3 restores a volume from a real S3 server, after the server has lost its database.
func TestOCI_VolumeBackupsInS3(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "weed")
	t.Setenv("AWS_ACCESS_KEY_ID", "test-key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test-secret")
	const place = "s3://backups/volumes?endpoint=http://127.0.0.1:8333"
	dir, key := t.TempDir(), filepath.Join(t.TempDir(), "key")
	t.Run("the first cluster", func(t *testing.T) {
		s := newAppSite(t, 1, "--volume-backup-to", place)
		s.serveS3(dir)
		check(t, os.WriteFile(key, []byte(s.createKey()), 0o600))
		s.deployNotes()
		s.in("notes", "echo from the first cluster >/data/text")
		s.backUp("notes")
	})
	t.Run("the second", func(t *testing.T) {
		s := newAppSite(t, 1)
		s.serveS3(dir)
		for _, secret := range []string{"wrong", "test-secret"} { // these replace the server's own
			in := model.SetVolumeBackupTargetInput{Place: place, AccessKeyID: "test-key", SecretAccessKey: secret}
			if _, err := s.api.SetVolumeBackupTarget(t.Context(), in); (err != nil) != (secret == "wrong") {
				t.Fatalf("with the secret %s: %v", secret, err)
			}
		}
		s.mustCLI("volume", "key", "import", key)
		s.mustCLI("volume", "restore", "notes")
		s.deployNotes()
		if got := s.in("notes", "cat /data/text"); got != "from the first cluster" {
			t.Errorf("the volume has %q", got)
		}
	})
}

// serveS3 runs SeaweedFS with the bucket backups on the server's host.
func (s *appSite) serveS3(dir string) { startS3(s.t, dir, s.beside, s.net.transport(hostServer)) }

func startS3(t testing.TB, dir string, newCommand func(string, ...string) *exec.Cmd, transport http.RoundTripper) {
	weed, err := exec.LookPath("weed")
	if err != nil {
		weed = filepath.Join(buildCache, "muster-build", "seaweedfs", "bin", "weed")
	}
	check(t, os.WriteFile(dir+"/s3.json", []byte(`{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
		"credentials": [{"accessKey": "test-key", "secretKey": "test-secret"}]}]}`), 0o600))
	// weed names sockets in /tmp after its ports, which are the same in the networks of all tests.
	server := newCommand("unshare", "--mount", "sh", "-ec", `exec 3<"$1"; shift; mount --bind "$0" /tmp; exec /dev/fd/3 "$@"`,
		dir, weed, "server", "-dir=/tmp", "-ip=127.0.0.1", "-s3", "-s3.config=/tmp/s3.json", "-volume.max=10",
		fmt.Sprint("-master.volumeSizeLimitMB=", load.Size(64, 1024)), "-master.telemetry=false")
	server.Dir = dir
	check(t, server.Start())
	t.Cleanup(func() { killProcess(server) })
	c, err := minio.New("127.0.0.1:8333", &minio.Options{
		Creds: credentials.NewEnvAWS(), Region: "us-east-1", MaxRetries: 1, Transport: transport,
	})
	check(t, err)
	until(t, "the bucket can be written", func() bool {
		_ = c.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{})
		_, err := c.PutObject(t.Context(), "backups", "probe", strings.NewReader(strings.Repeat("x", 1<<16)), 1<<16, minio.PutObjectOptions{})
		return err == nil
	})
}

// buildCache is the user's cache directory, from before the tests changed their home.
var buildCache, _ = os.UserCacheDir()
