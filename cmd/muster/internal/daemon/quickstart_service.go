package daemon

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/model"
)

const (
	siteName = "site"
	sitePort = 8080
	sitePage = "<!doctype html><title>muster</title><h1>It runs</h1><p>A service in an instance of muster."
)

// reportService waits for a small web page in the first instance and prints its address.
func (t *quickstart) reportService(ctx context.Context, i *client.Instance) error {
	began := time.Now()
	s, how, err := t.ensureService(ctx, i)
	if err != nil {
		return err
	}
	w := await.ServiceWait{Goal: await.ServiceHealthy, Timeout: startTimeout}
	if s, err = w.Run(ctx, t.api, s, func(*client.Service) {}); err != nil {
		return err
	}
	at := "no forwarded port"
	if len(s.Ports) > 0 {
		at = fmt.Sprintf("http://127.0.0.1:%d/", s.Ports[0].Port)
	}
	t.line("service", "%s %q %s: %s at %s (%s)", s.ID, s.Name, how, t.Painter()(string(s.Health)), at, took(began))
	return nil
}

// ensureService returns the service of an earlier run, restarted if necessary, or deploys a new one.
func (t *quickstart) ensureService(ctx context.Context, i *client.Instance) (s *client.Service, how string, err error) {
	name := siteName
	for s, err := range t.api.AllServices(ctx, &model.ServiceFilter{Name: &name, InstanceID: &i.ID}) {
		if err != nil {
			return nil, "", err
		}
		switch s.Status {
		case model.ServiceRemoving, model.ServiceRemoved:
		case model.ServiceStopped, model.ServiceFailed:
			s, err := t.api.StartService(ctx, s.ID)
			return s, "started again", err
		default:
			return s, "is still here", nil
		}
	}
	s, err = t.api.DeployService(ctx, model.DeployServiceInput{
		InstanceID: &i.ID, Name: siteName, Port: sitePort, Publish: &model.Published{Protocol: model.TCP},
		Command: []string{
			"sh", "-c",
			fmt.Sprintf("mkdir -p /tmp/site && echo '%s' >/tmp/site/index.html && exec httpd -f -p %d -h /tmp/site",
				sitePage, sitePort),
		},
		Checks: []model.Check{{Name: "page", Kind: model.HTTPCheck, Body: "It runs"}},
	})
	return s, "deployed", err
}
