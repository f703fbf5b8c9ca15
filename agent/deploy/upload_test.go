package deploy_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// lateServer has one upload, and is unavailable until a time.
type lateServer struct {
	content string
	from    time.Time
}

func (s lateServer) OpenUpload(context.Context, string) (io.ReadCloser, error) {
	if time.Now().Before(s.from) {
		return nil, model.Errorf(model.Unavailable, "the server is down")
	}
	return io.NopCloser(strings.NewReader(s.content)), nil
}

func TestUpload_WaitsForTheServerAndIsVerified(t *testing.T) {
	for content, want := range map[string]model.ServiceStatus{
		"#!intact": model.ServiceRunning, "#!damaged": model.ServiceFailed,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.stop()
			n.uploads, n.fetch.Dir = lateServer{content, time.Now().Add(10 * time.Minute)}, t.TempDir()
			n.start()
			defer func() { n.stop(); n.host.Close() }()
			s := service()
			s.DeployURL = model.UploadURL(fmt.Sprintf("%x", sha256.Sum256([]byte("#!intact"))), "app")
			n.want(true, s)
			if got := n.settled(9 * time.Minute); got.Status != model.ServiceDeploying {
				t.Errorf("while the server is down: %+v", got)
			}
			if got := n.settled(90 * time.Second); got.Status != want {
				t.Errorf("%s: %+v", content, got)
			}
		})
	}
}
