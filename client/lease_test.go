package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func TestHoldLease(t *testing.T) {
	api, err := client.New(client.Options{URL: cluster(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	for name, want := range map[string]model.ServiceStatus{
		"healthy":    model.ServiceRemoved,
		"failing":    model.ServiceRunning,
		"maintained": model.ServiceRunning,
	} {
		t.Run(name, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			var service *client.Service
			round := 0
			err := api.HoldLease(ctx, client.Lease{
				Input: func() model.RegisterServiceInput {
					round++
					checks := []model.Check{{Name: "up", Kind: model.TTLCheck, Interval: time.Second}}
					return model.RegisterServiceInput{Name: name, Address: "127.0.0.1", Port: round, Checks: checks}
				},
				Check: func(context.Context) (err error) {
					if round == 3 {
						stop()
						service = findLease(t, api, name)
					}
					if name == "failing" {
						return errors.New("no database")
					}
					return ctx.Err()
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			if service, err = api.Service(t.Context(), service.ID); err != nil || service.Status != want || service.Port != 2 {
				t.Errorf("the service is %+v (%v), want it %s with its second port", service, err, want)
			}
		})
	}
}

// findLease returns the only service with a name, and puts the one named maintained into maintenance.
func findLease(t *testing.T, api *client.Client, name string) *client.Service {
	service, err := api.Service(t.Context(), model.ServiceID(name))
	if err == nil && name == "maintained" {
		_, err = api.SetMaintenance(t.Context(), model.SetMaintenanceInput{ServiceID: service.ID})
	}
	if err != nil {
		t.Fatal(err)
	}
	return service
}
