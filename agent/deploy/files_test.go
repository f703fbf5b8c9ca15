package deploy_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

func TestManager_UnpacksOnlyAnotherArtifact(t *testing.T) {
	const app, dir = "#!app", driver.ArtifactsDir + "/svc-1"
	for name, c := range map[string]struct {
		recorded          string
		service, instance int64 // generations
		want              string
	}{
		"restart of the service":                      {sumOf(app), 2, 1, "written"},
		"restart of the instance":                     {sumOf(app), 1, 2, "written"},
		"restart of an older agent's service":         {"", 2, 1, "written"},
		"restart of an older agent's instance":        {"", 1, 2, "written"},
		"another artifact":                            {sumOf("#!other"), 2, 2, app},
		"a directory of the image at the first start": {"", 1, 1, app},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				n.stop()
				n.uploads, n.fetch.Dir = lateServer{content: app}, t.TempDir()
				n.start()
				defer func() { n.stop(); n.host.Close() }()
				var seen atomic.Value
				n.host.Program("httpd", func(p *drivertest.Process) int {
					content, _ := p.Disk.Read(dir)
					seen.Store(content)
					<-p.Killed
					return 0
				})
				n.host.Program("prepare", func(p *drivertest.Process) int {
					p.Disk.Write(dir, "written")
					p.Disk.Write(dir+".sha256", c.recorded)
					return 0
				})
				prepare := driver.ExecSpec{Machine: machine, Command: []string{"prepare"}}
				if _, err := n.driver.Exec(t.Context(), prepare, driver.Streams{}); err != nil {
					t.Fatal(err)
				}
				s := service()
				s.DeployURL, s.Generation = model.UploadURL(sumOf(app), "app"), c.service
				n.manager.Want([]deploy.Machine{{
					Name:      machine,
					Running:   true,
					Restarted: c.instance > 1,
					Services:  []*model.ServiceAssignment{s},
				}})
				r := n.wantSaid(time.Second, model.ServiceRunning, model.HealthOK)
				if got := fmt.Sprint(seen.Load()); got != c.want || r.SHA256 != sumOf(app) {
					t.Errorf("it runs on %q with the checksum %q, want %q", got, r.SHA256, c.want)
				}
			})
		})
	}
}
