package server_test

import (
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/model"
	feedwire "github.com/muster-cloud/muster/registration"
)

func TestFeed_HealthNamesAnUnsuitableStream(t *testing.T) {
	t.Parallel()
	for want, config := range map[string]jetstream.StreamConfig{
		"another stream, FOREIGN,": {Name: "FOREIGN", Subjects: []string{feedwire.Prefix + ".>"}},
		"REGISTRATION cannot hold": {Name: "REGISTRATION", Subjects: []string{"orders.>"}},
	} {
		t.Run(config.Name, func(t *testing.T) {
			t.Parallel()
			url := sharedNATS(t)
			conn, err := nats.Connect(url)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			js, err := jetstream.New(conn)
			if err == nil {
				_, err = js.CreateStream(t.Context(), config)
			}
			if err != nil {
				t.Fatal(err)
			}
			c, _, stop := sharing(t, url)
			defer stop()
			eventually(t, "a condition says "+want, func() bool {
				h, err := c.ClusterHealth(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				for _, condition := range h.Conditions {
					if condition.Name == model.FeedUnreachable && strings.Contains(condition.Reason, want) {
						return true
					}
				}
				return false
			})
			if found, err := c.VerifyFeed(t.Context(), true); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("a repair finds %v, %v", found, err)
			}
		})
	}
}
