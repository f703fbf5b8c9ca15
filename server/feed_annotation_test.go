package server_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

func TestDiscovery_FiltersByAnnotation(t *testing.T) {
	t.Parallel()
	s := open(t, server.Options{})
	defer run(t, s)()
	c := connect(t, s)
	for address, role := range map[string]string{"192.0.2.1": "standby", "192.0.2.2": "primary"} {
		input := model.RegisterInput{Cluster: "prod", Protocol: "prometheus", Service: "db", Address: address, Port: new(81)}
		input.Annotations = model.Map{"role": role, "flags": "a=1,b"}
		if _, err := c.Register(t.Context(), input); err != nil {
			t.Fatal(err)
		}
	}
	filter := model.RegistrationFilter{Annotations: &model.Map{"role": "primary"}}
	found, err := c.Registrations(t.Context(), filter, false)
	if err != nil || len(found.Entries) != 1 || found.Entries[0].Address != "192.0.2.2" {
		t.Errorf("lookup = %+v, %v; want the primary", found, err)
	}
	var first client.Event
	err = c.WatchRegistrations(t.Context(), &filter, client.WatchOptions{}, func(event client.Event) error {
		first = event
		return io.EOF
	})
	if !errors.Is(err, io.EOF) || first.Registration == nil || first.Registration.Address != "192.0.2.2" {
		t.Errorf("first event = %+v, %v; want the primary", first, err)
	}
	defer http.DefaultClient.CloseIdleConnections()
	for query, want := range map[string]string{
		"annotation=flags=a=1,b&annotation=role=primary": "192.0.2.2:81",
		"annotation=role=": "[]",
		"annotation=role":  "KEY=VALUE",
	} {
		answer, err := http.Get("http://" + s.Addr().String() + "/discovery/prometheus?" + query)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if !strings.Contains(string(body), want) || strings.Contains(string(body), "192.0.2.1") {
			t.Errorf("%s: %s, want only %s", query, body, want)
		}
	}
}
