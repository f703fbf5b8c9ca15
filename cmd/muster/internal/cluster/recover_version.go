//go:build linux && !client

package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// recoveredVersion is the version of a project that a recovery has brought back. A later one may have had no backup.
type recoveredVersion struct {
	Name    string    `json:"name"`
	Version int       `json:"version"`
	At      time.Time `json:"at"` // of its deployment
}

// listVersions returns the newest version of each project from before a recovery.
func listVersions(ctx context.Context, api *client.Client, began time.Time) (all []recoveredVersion, err error) {
	for p, err := range api.AllProjects(ctx) {
		if err != nil {
			return nil, err
		}
		if p.Copy != nil {
			continue
		}
		versions, err := api.ProjectVersions(ctx, p.Name)
		if err != nil && model.CodeOf(err) != model.NotFound {
			return nil, err
		}
		k := slices.IndexFunc(versions, func(v model.ProjectVersion) bool { return v.CreatedAt.Before(began) })
		if k >= 0 {
			all = append(all, recoveredVersion{p.Name, versions[k].Number, versions[k].CreatedAt})
		}
	}
	return all, nil
}
