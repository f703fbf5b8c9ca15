package app

import (
	"context"
	"io"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/client"
)

// PrintTable prints apps as `muster app list` does.
func PrintTable(cli *kit.CLI, w io.Writer, apps []*client.App) { printApps(cli, w, apps) }

// Addresses returns the published addresses of an app's current release.
func Addresses(ctx context.Context, api *client.Client, o *client.App) []string {
	return readAddresses(ctx, api, &client.Deployment{App: o, Release: &client.Release{Number: o.CurrentRelease}})
}
