package deploy_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

func TestCheckSecret_FollowsTheServerAndOutlastsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stored, accepted atomic.Value // an empty stored value: the server is away
		n := newNode(t)
		defer func() { n.stop(); n.host.Close() }()
		n.stop()
		n.fetchSecret = func(_ context.Context, id string) ([]byte, error) {
			if value := stored.Load().(string); value != "" && id == "svc-1/token" {
				return []byte(value), nil
			}
			return nil, errors.New("no answer")
		}
		n.start()
		n.host.Listen("httpd", 81, func(_ *drivertest.Process, conn net.Conn) {
			status := http.StatusUnauthorized
			if r, err := http.ReadRequest(bufio.NewReader(conn)); err == nil && r.Header.Get("X-Token") == accepted.Load() {
				status = http.StatusOK
			}
			_, _ = fmt.Fprintf(conn, "HTTP/1.0 %d\r\n\r\n", status)
		})
		s := service()
		s.Checks = []model.Check{{Name: "up", Kind: model.HTTPCheck, Port: 81, Headers: []model.CheckHeader{{Name: "X-Token", Secret: "token"}}}}
		for _, step := range []struct {
			stored, accepted string
			want             model.ServiceHealth
		}{{"a", "a", model.HealthOK}, {"", "a", model.HealthOK}, {"", "b", model.HealthBad}, {"b", "b", model.HealthOK}} {
			stored.Store(step.stored)
			accepted.Store(step.accepted)
			n.want(true, s)
			n.wantSaid(11*time.Second, model.ServiceRunning, step.want)
		}
	})
}
