package server_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/server"
)

// uploadOnlyBucket starts a bucket that lists one old object, or none for "", and forbids downloads. It returns its
// URL, and the bodies of the uploads.
func uploadOnlyBucket(t *testing.T, object string) (place string, uploads <-chan []byte) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	bodies := make(chan []byte, 10)
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch query := r.URL.Query(); {
		case r.Method == http.MethodPut:
			body, _ := io.ReadAll(r.Body)
			bodies <- body
		case r.Method == http.MethodPost:
			fmt.Fprint(w, "<Result><Bucket>backups</Bucket><UploadId>1</UploadId></Result>")
		case query.Has("list-type") && object != "":
			fmt.Fprintf(w, "<Result><Contents><Key>%s</Key><Size>1</Size></Contents></Result>", object)
		case query.Has("list-type"), query.Has("uploads"):
			fmt.Fprint(w, "<Result/>")
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(bucket.Close)
	return "s3://backups?region=test&endpoint=" + bucket.URL, bodies
}

func isEncrypted(upload []byte) bool { return bytes.Contains(upload, []byte("age-encryption.org/")) }

func awaitInWhy(t *testing.T, api *client.Client, text string) {
	t.Helper()
	eventually(t, "why says "+text, func() bool {
		why, err := api.Why(t.Context(), "", 1)
		check(t, err)
		all, _ := json.Marshal(why)
		return strings.Contains(string(all), text)
	})
}

func TestBackup_ANewSeriesInABucketWaitsForTheKey(t *testing.T) {
	tier.Require(t, tier.Full)
	place, uploads := uploadOnlyBucket(t, "")
	s := open(t, server.Options{Backup: server.BackupOptions{To: place}})
	defer run(t, s)()
	api := connect(t, s)

	awaitInWhy(t, api, "no backup key: run muster volume key create")
	if len(uploads) > 0 {
		t.Fatal("a backup was uploaded without a key")
	}

	_, err := api.SetVolumeBackupKey(t.Context(), "", false)
	check(t, err)

	eventually(t, "a backup is uploaded", func() bool { return len(uploads) > 0 })
	if !isEncrypted(<-uploads) {
		t.Error("the backup is not encrypted")
	}
}

// The upgrade stops no series, even if the cluster has no key and the server may not read the old backups.
func TestBackup_APlainSeriesInABucketContinuesAfterTheUpgrade(t *testing.T) {
	tier.Require(t, tier.Full)
	dir := t.TempDir()
	before := open(t, server.Options{DataDir: dir})
	stop := run(t, before)
	info, err := connect(t, before).ServerInfo(t.Context())
	check(t, err)
	check(t, stop())
	check(t, before.Close())
	place, uploads := uploadOnlyBucket(t, backup.NameAt(info.ClusterUID, info.Epoch, time.Now().Add(-24*time.Hour)))

	s := open(t, server.Options{DataDir: dir, Backup: server.BackupOptions{To: place}})
	defer run(t, s)()

	eventually(t, "a backup is uploaded", func() bool { return len(uploads) > 0 })
	if isEncrypted(<-uploads) {
		t.Error("the backup is encrypted")
	}
	awaitInWhy(t, connect(t, s), "the backups in s3://backups are not encrypted")
}
