package server_test

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

func TestSeveral_KeepCheckingAnExternalService(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	c := newSeveral(t, func(*server.Options) {}, "s2", "s3")
	leader := c.settle()
	_, err := c.api.RegisterService(t.Context(), model.RegisterServiceInput{
		Name:    "web",
		Address: "127.0.0.1",
		Port:    int(netip.MustParseAddrPort(web.Listener.Addr().String()).Port()),
		Checks:  []model.Check{{Name: "tcp", Kind: model.TCPCheck, Interval: time.Second, FailAfter: 2}},
	})
	check(t, err)
	awaitEntries := func(count int) (registeredAt time.Time) {
		eventually(t, "the feed follows the check", func() bool {
			found, err := c.api.Registrations(t.Context(), model.RegistrationFilter{Service: "web"}, false)
			if err == nil && len(found.Entries) > 0 {
				registeredAt = found.Entries[0].RegisteredAt
			}
			return err == nil && len(found.Entries) == count
		})
		return registeredAt
	}
	before := awaitEntries(1)
	readUptime := func() *operations.Uptime {
		found, err := c.api.ServiceGroups(t.Context(), nil, client.UptimeOptions{}, model.PageInput{})
		if err != nil || found.Nodes[0].Uptime == nil {
			return &operations.Uptime{}
		}
		return found.Nodes[0].Uptime
	}
	eventually(t, "its history begins", func() bool { return readUptime().Up > 0 })
	since := readUptime().Since
	c.stop(leader)
	eventually(t, "the next leader checks it", func() bool {
		s, err := c.api.Service(t.Context(), "web")
		return err == nil && s.CheckResults[0].At != nil
	})
	if after := awaitEntries(1); !after.Equal(before) {
		t.Errorf("the entry of %s was withdrawn, and returned at %s", before, after)
	}
	web.Close()
	awaitEntries(0)
	eventually(t, "the history continues after a gap", func() bool {
		uptime := readUptime()
		return uptime.Since.Equal(since) && uptime.Unobserved > 0 && uptime.OutageCount == 1
	})
}
