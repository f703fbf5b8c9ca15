package data_test

import (
	"crypto/sha256"
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/server/store/restore"
)

// apps returns apps, releases, backups of volumes, layers and logins.
func (o *opened) apps() map[string]any {
	return o.questionIn(withApps.path("questions.graphql"), "apps", nil)
}

// field returns a value in an answer, by names and indexes.
func field(value any, path ...any) any {
	for _, step := range path {
		if index, ok := step.(int); ok {
			value = value.([]any)[index]
		} else {
			value = value.(map[string]any)[step.(string)]
		}
	}
	return value
}

// get returns the status and the body of the answer to a GET request.
func (o *opened) get(path string) (int, []byte) {
	o.t.Helper()
	request, err := http.NewRequestWithContext(o.t.Context(), http.MethodGet, "https://"+o.Addr().String()+path, nil)
	if err != nil {
		o.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+o.key)
	response, err := o.http.Do(request)
	if err != nil {
		o.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		o.t.Fatal(err)
	}
	return response.StatusCode, body
}

// compareApps compares the apps with a recorded answer, and downloads both layers and the upload of shop/web.
func (o *opened) compareApps(r release, name string) {
	o.t.Helper()
	apps := o.apps()
	r.compare(o.t, o.dir, name, apps)
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		o.t.Fatal(err)
	}
	defer decoder.Close()
	for _, path := range []string{
		fmt.Sprint("/images/blobs/", field(apps, "image", "oci", "layers", 0, "digest")),
		fmt.Sprint("/images/blobs/", field(apps, "image", "oci", "layers", 1, "digest")),
		fmt.Sprint("/uploads/", field(apps, "apps", "edges", 1, "node", "releases", 0, "spec", "sha256")),
	} {
		status, body := o.get(path)
		if plain, err := decoder.DecodeAll(body, nil); err == nil { // layers are sent compressed
			body = plain
		}
		if !strings.HasSuffix(path, fmt.Sprintf("%x", sha256.Sum256(body))) {
			o.t.Errorf("%s is answered with %d and another content: %.100q", path, status, body)
		}
	}
}

func TestServer_Apps(t *testing.T) {
	since(t, withApps, func(t *testing.T, r release) { openServer(t, r).compareApps(r, "apps") })
}

func TestBackup_OfTheServer(t *testing.T) {
	since(t, withApps, func(t *testing.T, r release) {
		dir := r.unpack(t)
		backup, err := os.Open(filepath.Join(dir, "server.backup"))
		if err != nil {
			t.Fatal(err)
		}
		defer backup.Close()
		if _, err := restore.Into(t.Context(), backup, filepath.Join(dir, "restored"), restore.Options{}); err != nil {
			t.Fatal(err)
		}
		o := r.startServer(t, dir, "restored", "127.0.0.1:0")
		o.awaitServing()
		o.compareApps(r, "apps")
	})
}

// TestBackup_OfAVolume reads the oldest backup that the server lists, with the key that it reveals.
func TestBackup_OfAVolume(t *testing.T) {
	since(t, withApps, func(t *testing.T, r release) {
		o := openServer(t, r)
		backups := field(o.apps(), "volumeRecord", "backups").([]any)
		id := field(backups, len(backups)-1, "id").(string)
		if got := o.readBackup("rows", id, "row"); got != "in the backup\n" {
			t.Errorf("the backup has %q", got)
		}
	})
}

// readBackup returns a file from the backup of a volume.
func (o *opened) readBackup(volume, id, file string) string {
	key := o.ask([]byte(`{"query": "mutation { revealVolumeBackupKey(input: {reason: \"test\"}) { key } }"}`))
	o.t.Setenv("RESTIC_PASSWORD", field(key, "revealVolumeBackupKey", "key").(string))
	o.t.Setenv("RESTIC_REPOSITORY", filepath.Join(o.dir, "volume-backups", volume))
	out, err := exec.Command("restic", "--no-cache", "--no-lock", "dump", id, "/"+volume+"/"+file).CombinedOutput()
	if err != nil {
		o.t.Fatalf("restic: %v: %s", err, out)
	}
	return string(out)
}

// TestAgent_Layers finds the files of both layers in the image that the agent has pulled.
func TestAgent_Layers(t *testing.T) {
	since(t, withApps, func(t *testing.T, r release) {
		o := openServer(t, r)
		digest := field(o.apps(), "image", "digest").(string)
		found, err := image.Open(filepath.Join(o.dir, "agent", "images")).Resolve("layered", digest)
		if err != nil {
			t.Fatal(err)
		}
		r.compare(t, o.dir, "layers", found)
		for _, name := range []string{"bin/toy", "data/seed"} {
			if paths, _ := filepath.Glob(filepath.Join(found.Path, "*", name)); len(paths) != 1 {
				t.Errorf("the layers have %s at %q", name, paths)
			}
		}
	})
}

// TestServers_Resume starts the three servers. The third has missed a change, which it gets from the recorded log.
func TestServers_Resume(t *testing.T) {
	since(t, withApps, func(t *testing.T, r release) {
		dir := r.unpack(t)
		var third *opened
		for n := 1; n <= 3; n++ {
			name := fmt.Sprint("s", n)
			markAsOriginal(t, filepath.Join(dir, name, "servers", "log.db"))
			third = r.startServer(t, dir, name, fmt.Sprintf("127.71.51.%d:19000", n))
		}
		db := openDatabase(t, filepath.Join(dir, "s3", "muster.db")+"?mode=ro")
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
			status, body := third.get("/graphql?query=%7BserverInfo%7Bepoch%7D%7D")
			if status == http.StatusOK && one(t, db, "SELECT count(*) FROM apps WHERE name = 'late'") == "1" {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("the third server has not caught up; it answers %d %s", status, body)
			}
		}
		third.compareApps(r, "apps-of-three")
		third.encrypt("s1", "s2", "s3")
	})
}

func openDatabase(t *testing.T, path string) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite3", "file:"+path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// markAsOriginal writes the inode of an unpacked log into it, because a server refuses a copy.
func markAsOriginal(t *testing.T, path string) {
	t.Helper()
	var stat syscall.Stat_t
	if err := syscall.Stat(path, &stat); err != nil {
		t.Fatal(err)
	}
	db := openDatabase(t, path)
	defer db.Close()
	member := strings.TrimRight(one(t, db, "SELECT value FROM settings WHERE name = 'owner'"), "0123456789")
	owner := fmt.Append([]byte(member), stat.Ino)
	if _, err := db.ExecContext(t.Context(), "UPDATE settings SET value = ? WHERE name = 'owner'", owner); err != nil {
		t.Fatal(err)
	}
}

// TestServer_ExclusiveApps finds an app with its volume, its forwarded port and its domain's login, and one with a lease.
func TestServer_ExclusiveApps(t *testing.T) {
	since(t, withLogin, func(t *testing.T, r release) {
		o := openServer(t, r)
		const fields = `latestRelease hosts { name port users withheld } ` +
			`releases { number status exclusive spec { volumes { name path } ports { port target protocol } } } ` +
			`services { status ports { port target protocol } instance { generation } }`
		apps := map[string]any{"ledger": o.named("apps", "ledger", fields), "singleton": o.named("apps", "singleton", fields)}
		if user := field(apps["ledger"], "hosts", 0, "users", 0); user != "ann" {
			t.Errorf("user of the domain = %v, want ann", user)
		}
		r.compare(t, o.dir, "exclusive", apps)
	})
}
