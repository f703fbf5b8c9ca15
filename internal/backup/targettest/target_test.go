package targettest_test

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
)

// targets are the kinds of targets, each empty.
func targets(t *testing.T) map[string]string {
	return map[string]string{"a directory": t.TempDir(), "a bucket": bucket(t)}
}

// seaweed is a server that speaks the protocol of S3; internal/build/conda.sh installs it.
func seaweed(t *testing.T) string {
	t.Helper()
	if path, err := exec.LookPath("weed"); err == nil {
		return path
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(cache, "muster-build", "seaweedfs", "bin", "weed")
}

// bucket starts a server with an empty bucket, and returns the place of backups in it.
func bucket(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	config := filepath.Join(dir, "s3.json")
	err := os.WriteFile(config, []byte(`{"identities": [{"name": "test", "credentials": [{"accessKey": "test-key", "secretKey": "test-secret"}],
		"actions": ["Admin", "Read", "Write", "List", "Tagging"]}]}`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	port := freePort(t)
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3", "-s3.config=" + config, "-volume.max=10", "-master.volumeSizeLimitMB=64", "-s3.port=" + port}
	for _, part := range []string{"master", "volume", "filer"} {
		args = append(args, "-"+part+".port="+freePort(t), "-"+part+".port.grpc="+freePort(t))
	}
	args = append(args, "-s3.port.grpc="+freePort(t))
	server := exec.Command(seaweed(t), args...)
	server.Stdout, server.Stderr, server.Dir = log, log, dir
	if err := server.Start(); err != nil {
		t.Fatalf("seaweedfs: %v; run internal/build/conda.sh", err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		_ = log.Close()
		if text, err := os.ReadFile(log.Name()); t.Failed() && err == nil {
			t.Logf("seaweedfs:\n%s", text[max(0, len(text)-4000):])
		}
	})
	t.Setenv("AWS_ACCESS_KEY_ID", "test-key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test-secret")
	place := "s3://backups/some/where?endpoint=http://127.0.0.1:" + port
	if err := createBucket(t, "127.0.0.1:"+port, "backups"); err != nil {
		t.Fatal(err)
	}
	return place
}

func put(t *testing.T, target backup.Target, name, text string) {
	t.Helper()
	err := target.Write(t.Context(), name, int64(len(text)), func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func names(all []backup.Stored) string {
	var out []string
	for _, s := range all {
		out = append(out, s.Name)
	}
	return strings.Join(out, " ")
}

func TestTarget_KeepsWhatIsWholeAndOurs(t *testing.T) {
	for name, place := range targets(t) {
		t.Run(name, func(t *testing.T) {
			target, err := backup.OpenTarget(place)
			if err != nil {
				t.Fatal(err)
			}
			began := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
			var ours []string
			for i := range 4 {
				ours = append(ours, backup.NameAt("aa", "e1", began.Add(time.Duration(i)*time.Hour)))
				put(t, target, ours[i], strings.Repeat("x", 100+i))
			}
			others := backup.NameAt("aabb", "e1", began)
			put(t, target, others, "another cluster's")
			put(t, target, "muster-aa-notes.txt", "somebody's")
			cut := errors.New("the disk fails")
			err = target.Write(t.Context(), backup.NameAt("aa", "e1", began.Add(time.Hour*24)), 20<<20, func(w io.Writer) error {
				_, err := io.WriteString(w, strings.Repeat("y", 17<<20)) // more than a part
				return errors.Join(err, cut)
			})
			if !errors.Is(err, cut) {
				t.Errorf("a write that failed: %v", err)
			}
			series := backup.Series{Target: target, Cluster: "aa", Epoch: "e1"}
			if err := series.CleanUp(t.Context()); err != nil {
				t.Error(err)
			}
			removed, err := series.Prune(t.Context(), began.Add(48*time.Hour), 2)
			if err != nil || len(removed) != 2 {
				t.Errorf("removed %v, %v", removed, err)
			}
			left, err := backup.List(t.Context(), target, "aa")
			if err != nil || names(left) != ours[3]+" "+ours[2] || left[0].Size != 103 || !left[0].At.Equal(began.Add(3*time.Hour)) {
				t.Errorf("left are %+v, %v", left, err)
			}
			all, err := target.Names(t.Context(), "muster-")
			if err != nil || len(all) != 4 {
				t.Errorf("in all there are %v, %v", names(all), err)
			}
			from, err := target.Open(t.Context(), ours[3])
			if err != nil {
				t.Fatal(err)
			}
			defer from.Close()
			if text, err := io.ReadAll(from); err != nil || len(text) != 103 {
				t.Errorf("it has %d bytes, %v", len(text), err)
			}
		})
	}
}

func TestTarget_SaysWhatToDo(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "none"))
	for place, want := range map[string]string{
		"":                                          "the backup destination is empty",
		"ftp://me:secret@nas/backups":               "not to ftp://nas/backups",
		"s3://me:secret@bucket/x":                   "AWS_ACCESS_KEY_ID",
		"s3://bucket/x?endpont=http://":             `the unknown setting "endpont"`,
		"s3://bucket/x?endpoint=nas":                "the endpoint nas is not a URL",
		filepath.Join(t.TempDir(), "x"):             "create the directory",
		"s3://bucket/x?endpoint=http://127.0.0.1:1": "there are no credentials",
	} {
		target, err := backup.OpenTarget(place)
		if err == nil {
			_, err = backup.List(t.Context(), target, "")
		}
		if model.CodeOf(err) == "" || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret@") {
			t.Errorf("%s: %v", place, err)
		}
	}
}

func freePort(t *testing.T) string {
	t.Helper()
	port, err := testport.Find()
	if err != nil {
		t.Fatal(err)
	}
	return port
}
