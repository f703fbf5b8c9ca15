package deploy_test

import (
	"bufio"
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

func TestManager_ReportsAPassOnlyForTheLastRunWithTheAssignedSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		defer func() { n.stop(); n.host.Close() }()
		var status atomic.Int32
		status.Store(http.StatusOK)
		n.host.Listen("httpd", 81, func(_ *drivertest.Process, conn net.Conn) {
			_, _ = http.ReadRequest(bufio.NewReader(conn))
			_, _ = fmt.Fprintf(conn, "HTTP/1.0 %d\r\n\r\n", status.Load())
		})
		wantPass := func(when string, want bool) {
			t.Helper()
			r := n.lastReport()
			hasPassed := len(r.Checks) == 1 && r.Checks[0].Status == model.CheckOK && !r.Checks[0].Unconfirmed
			if hasPassed != want || r.Health != model.HealthOK {
				t.Errorf("%s, the report is %+v; want HEALTHY, and a pass: %v", when, r, want)
			}
		}
		process, registered := service(), service()
		process.ID = "svc-2"
		registered.Announced = true
		registered.Checks = []model.Check{{Name: "up", Kind: model.HTTPCheck, Port: 81, FailAfter: 3}}
		n.want(true, registered, process)
		time.Sleep(time.Minute)
		wantPass("after passed runs", true)

		status.Store(http.StatusNotFound)
		time.Sleep(11 * time.Second)
		wantPass("after a failed run", false)
		status.Store(http.StatusOK)
		time.Sleep(11 * time.Second)
		wantPass("after the next pass", true)

		edited := *registered
		edited.Checks = []model.Check{{Name: "up", Kind: model.HTTPCheck, Port: 81, FailAfter: 3, Path: "/helth"}}
		status.Store(http.StatusNotFound)
		n.want(true, &edited, process)
		wantPass("at once after an edit", false)
		time.Sleep(time.Second)
		wantPass("after the edited check has failed", false)
	})
}
