package await

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// certificatePatience limits the wait for a certificate. The server continues afterwards.
const certificatePatience = 90 * time.Second

// AppHosts returns the hosts of an app when none is PENDING, or else as they were last seen.
func AppHosts(ctx context.Context, api *client.Client, app model.AppID) []model.Host {
	return settledHosts(ctx, app, api.AppHosts)
}

// InstanceHosts is Await for an instance.
func InstanceHosts(ctx context.Context, api *client.Client, id model.InstanceID) []model.Host {
	return settledHosts(ctx, id, api.InstanceHosts)
}

func settledHosts[ID any](
	ctx context.Context, owner ID, read func(context.Context, ID) ([]model.Host, error),
) (hosts []model.Host) {
	ctx, cancel := context.WithTimeout(ctx, certificatePatience)
	defer cancel()
	for {
		seen, err := read(ctx, owner)
		if err != nil {
			return hosts
		}
		hosts = seen
		if !slices.ContainsFunc(hosts, func(h model.Host) bool { return h.Status == model.HostPending }) {
			return hosts
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}
