package backup_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
)

// mockBucket returns a bucket whose server and metadata service are both handler.
func mockBucket(t *testing.T, key, settings string, handler http.HandlerFunc) backup.Target {
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": key, "AWS_ACCESS_KEY": "", "AWS_SESSION_TOKEN": "",
		"AWS_SHARED_CREDENTIALS_FILE": t.TempDir() + "/none", "AWS_CONFIG_FILE": t.TempDir() + "/none",
		"AWS_EC2_METADATA_SERVICE_ENDPOINT": s.URL, "AWS_WEB_IDENTITY_TOKEN_FILE": "",
		"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "", "AWS_CONTAINER_CREDENTIALS_FULL_URI": "",
		"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "",
	} {
		t.Setenv(name, value)
	}
	target, err := backup.OpenTarget("s3://bucket/x?endpoint=" + s.URL + settings)
	if err != nil {
		t.Fatal(err)
	}
	return target
}

func writeObject(t *testing.T, target backup.Target) error {
	return target.Write(t.Context(), "a", 1, func(w io.Writer) error {
		_, err := io.WriteString(w, "a")
		return err
	})
}

func TestBucket_ObjectLock(t *testing.T) {
	target := mockBucket(t, "key", "", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.Header.Get("Content-MD5") != "DMF1ucDxtqgxw5niaXcmYQ==" {
			w.WriteHeader(http.StatusBadRequest)
		}
		fmt.Fprint(w, "<Result><Bucket>bucket</Bucket><UploadId>u</UploadId></Result>")
	})
	if err := writeObject(t, target); err != nil {
		t.Error(err)
	}
}

func TestBucket_NamesTheRefusedPermission(t *testing.T) {
	target := mockBucket(t, "key", "", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
	})
	_, list := target.Names(t.Context(), "")
	_, get := target.Open(t.Context(), "a")
	for want, err := range map[string]error{
		"s3:ListBucket":   list,
		"s3:GetObject":    get,
		"s3:PutObject":    writeObject(t, target),
		"s3:DeleteObject": target.Remove(t.Context(), "a"),
	} {
		if !errors.Is(err, backup.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestBucket_InstanceRole(t *testing.T) {
	var requests, issued atomic.Int32
	cloud := func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch {
		case r.URL.Path == "/latest/api/token":
			fmt.Fprint(w, "session")
		case r.Header.Get("X-Amz-Security-Token") == "token-2":
			fmt.Fprint(w, "<Result/>")
		case r.Header.Get("X-Aws-Ec2-Metadata-Token") != "session":
			w.WriteHeader(http.StatusForbidden)
		case strings.HasSuffix(r.URL.Path, "/security-credentials/"):
			fmt.Fprint(w, "role")
		default:
			end := time.Now().Add(time.Hour)
			if issued.Add(1) == 1 { // these keys must be renewed
				end = time.Now().Add(-time.Hour)
			}
			fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"a","SecretAccessKey":"s","Token":"token-%d",
				"Expiration":%q}`, issued.Load(), end.Format(time.RFC3339))
		}
	}
	if _, err := mockBucket(t, "", "", cloud).Names(t.Context(), ""); err == nil || requests.Load() > 0 {
		t.Errorf("without the setting: %d requests, %v", requests.Load(), err)
	}
	if _, err := mockBucket(t, "", "&credentials=instance-role", cloud).Names(t.Context(), ""); err != nil {
		t.Error(err)
	}
}

func TestBucket_NamesFullAndWrongRegion(t *testing.T) {
	for answer, want := range map[string]string{
		"<Code>QuotaExceeded</Code>": "is full",
		"<Code>AccessDenied</Code><Message>The quota of this bucket is used up</Message>":            "is full",
		"<Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region>":                        "set region=eu-west-1 ",
		"<Code>AuthorizationHeaderMalformed</Code><Message>'a' is wrong; expecting 'fsn1'</Message>": "set region=fsn1 ",
		"<Code>InvalidRegionName</Code>": "set region=NAME ",
	} {
		target := mockBucket(t, "key", "", func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "<Error>"+answer+"</Error>", http.StatusForbidden)
		})
		err := writeObject(t, target)
		isFull := errors.Is(err, syscall.ENOSPC)
		if !backup.IsFault(err) || !strings.Contains(err.Error(), want) || isFull != (want == "is full") {
			t.Errorf("%s gives %v, want %q", answer, err, want)
		}
	}
}

func TestBucket_KeepsTheProvidersText(t *testing.T) {
	const text = "The daily download quota is used up"
	for name, answersHead := range map[string]bool{"HEAD is refused too": false, "only GET is refused": true} {
		target := mockBucket(t, "key", "", func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodHead && answersHead {
				http.ServeContent(w, r, "", time.Now(), strings.NewReader("a"))
				return
			}
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>"+text+"</Message></Error>", http.StatusForbidden)
		})
		object, err := target.Open(t.Context(), "a")
		if err == nil {
			_, err = io.ReadAll(object)
			_ = object.Close()
		}
		if !errors.Is(err, backup.ErrRefused) || !backup.IsFault(err) || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}

func TestLocate_KeepsTheSettingsOfABucket(t *testing.T) {
	place, err := backup.OpenTarget("s3://backups/muster?endpoint=http://127.0.0.1:1")
	if err != nil {
		t.Fatal(err)
	}
	const want = "s3://backups/muster/_server/a.backup?endpoint=http://127.0.0.1:1"
	if got := backup.Locate(backup.Below(place, backup.ServerFolder), "a.backup"); got != want {
		t.Errorf("the location = %s, want %s", got, want)
	}
}
