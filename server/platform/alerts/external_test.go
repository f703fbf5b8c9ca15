package alerts_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// An alert says why a check has failed. It repeats nothing that could be a secret: neither the path or the expected
// text of the check, nor what the site has answered.
func TestExternal_AlertsNameTheCauseAndNoSecret(t *testing.T) {
	t.Parallel()
	healthtest.WithAlertingCluster(t, func(t *testing.T, cluster *healthtest.FaultyCluster, hosts *outside.Hosts) {
		const secret, noBody = "PRIVATE", "\r\nContent-Length: 0\r\n\r\n"
		const adviceOnPort = "another port" // a part of the advice that suits only a refused connection
		hosts.Set(outside.Refuses, healthtest.HostAt(1))
		hosts.Set(outside.Silent, healthtest.HostAt(2))
		hosts.Answer(healthtest.HostAt(3), "HTTP/1.1 502 "+secret+noBody)
		hosts.Answer(healthtest.HostAt(4), "HTTP/1.1 200 "+secret+noBody)
		hosts.Answer(healthtest.HostAt(5), "HTTP/1.1 302 Found\r\nLocation: http://"+secret+".example/"+secret+noBody)
		sites := []struct {
			address       string
			want, wantNot []string
		}{
			{address: healthtest.HostAt(1), want: []string{"connection refused", adviceOnPort}},
			{
				address: healthtest.HostAt(2),
				want:    []string{"timed out after 5s while connecting", "firewall"},
				wantNot: []string{adviceOnPort},
			},
			{address: healthtest.HostAt(3), want: []string{"502 Bad Gateway"}, wantNot: []string{adviceOnPort}},
			{address: healthtest.HostAt(4), want: []string{"does not contain the expected text"}, wantNot: []string{adviceOnPort}},
			{address: healthtest.HostAt(5), want: []string{"after that redirect: the host name does not resolve"}},
			{
				address: "gone.example", // no simulated host has this name
				want:    []string{"the host name does not resolve", "DNS records"},
				wantNot: []string{adviceOnPort},
			},
		}
		var alertOfSite []string // the type and the subject of each alert
		for k, site := range sites {
			service := cluster.MustRegister(model.RegisterServiceInput{
				Name:               fmt.Sprint("shop", k),
				Address:            site.address,
				Port:               80,
				RegisterWhenStable: []model.RegistrationSpec{}, // only the check of an unpublished service follows redirects
				Checks: []model.Check{
					{Name: "c", Kind: model.HTTPCheck, Path: "/" + secret + "?key=" + secret, Body: secret},
				},
			})
			alertOfSite = append(alertOfSite, "problem service/"+string(service.ID))
		}
		cluster.RunFor(model.DefaultCheckTimeout)

		alerts := cluster.WantAlerts(3*time.Minute, alertOfSite...) // waits, and expects one alert for each site

		for _, alert := range alerts {
			site := sites[slices.Index(alertOfSite, "problem "+alert.Subject)]
			text := fmt.Sprint(alert)
			for _, part := range site.want {
				cluster.Has(text, part)
			}
			for _, part := range append(site.wantNot, secret) {
				if strings.Contains(text, part) {
					t.Errorf("want no %q in: %s", part, text)
				}
			}
		}
	})
}

// An operator can silence the alerts of an external service by its name, which is resolved to its id.
func TestExternal_AlertsAreSilencedByItsName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Opened: healthtest.CheckingHosts(&outside.Hosts{})})
		db := server.MustRegister(healthtest.Database(1))

		byName := model.SilenceAlertsInput{Subject: "db", Duration: time.Hour}
		silence, _, err := server.Alerts.Silence(fixture.Ctx, byName)

		fixture.NoError(t, err)
		fixture.Equal(t, "subject", "service/"+string(db.ID), silence.Subject)
	})
}

// A lease is a service with RemoveAfter. When an unpublished lease is removed, its alert is resolved with a message
// that says so, and it takes no further report.
func TestLease_EndsItsAlertAsRemoved(t *testing.T) {
	t.Parallel()
	healthtest.WithAlertingCluster(t, func(t *testing.T, cluster *healthtest.FaultyCluster, _ *outside.Hosts) {
		const removeAfter = 3 * time.Minute
		input := healthtest.Lease(1)
		input.RemoveAfter = removeAfter
		input.Port = 0 // a service without a port is not published
		subject := "service/" + string(cluster.MustRegister(input).ID)
		cluster.RunFor(5 * time.Second)

		// Nobody reports, so the TTL expires, and later the lease is removed. WantAlerts waits for the given time.
		cluster.WantAlerts(removeAfter, "problem "+subject)
		resolved := cluster.WantAlerts(removeAfter, "resolved "+subject)

		cluster.Has(resolved[0].Summary, "removed")
		_, err := cluster.ReportCheck(fixture.Ctx, model.ReportCheckInput{ServiceID: "db", Check: "alive", Status: model.CheckOK})
		fixture.WantCode(t, err, model.NotFound)
	})
}
