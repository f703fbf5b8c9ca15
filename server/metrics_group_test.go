package server_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

func TestGroups_InMetricsAndHistory(t *testing.T) {
	t.Parallel()
	s := open(t, server.Options{Keyless: true})
	defer run(t, s)()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	api := connect(t, s)
	_, err := api.RegisterService(t.Context(), model.RegisterServiceInput{
		Name:    "web",
		Address: "127.0.0.1",
		Port:    int(netip.MustParseAddrPort(web.Listener.Addr().String()).Port()),
		Checks:  []model.Check{{Name: "front", Kind: model.HTTPCheck, Interval: time.Second}},
	})
	check(t, err)
	eventually(t, "the outage has the answer of the check", func() bool {
		found, err := api.ServiceGroups(t.Context(), nil, client.UptimeOptions{Details: true}, model.PageInput{})
		check(t, err)
		uptime := found.Nodes[0].Uptime
		return uptime != nil && strings.Contains(uptime.Outages[0].Reason, "404")
	})
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL()+"/metrics", nil)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()
	metrics, _ := io.ReadAll(response.Body)
	for _, want := range []string{
		`muster_service_group_severity{kind="SERVICE",name="web",project="main",severity="CRITICAL"} 1`,
		`muster_service_group_services{kind="SERVICE",name="web",project="main",severity="CRITICAL"} 1`,
		`muster_service_group_services{kind="SERVICE",name="web",project="main",severity="OK"} 0`,
	} {
		if !strings.Contains(string(metrics), want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
