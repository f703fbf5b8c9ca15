package volume

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// awaitAppsOf waits until the apps that a restore has stopped serve again. It returns a *exit.WaitError if one does
// not.
func awaitAppsOf(ctx context.Context, api *client.Client, j *model.VolumeJob) error {
	paths, err := findStoppedApps(ctx, api, j)
	if err != nil {
		return err
	}
	deadline := time.Now().Add(await.BootPatience)
	for _, path := range paths {
		read := func() (*client.App, error) { return api.App(ctx, model.AppID(path)) }
		a, err := read()
		for err == nil && a.Status == model.AppDeploying && time.Now().Before(deadline) {
			a, err = kit.PollAgain(ctx, a, read)
		}
		if err != nil {
			return err
		}
		shouldServe := a.Desired == model.WantRunning && a.Replicas > 0 && a.Status != model.AppCompleted
		if shouldServe && a.Status != model.AppRunning && a.ReadyReplicas == 0 {
			text := fmt.Sprintf("the data is restored, but %s is %s: see muster why %[1]s", path, a.Status)
			return &exit.WaitError{Text: text}
		}
	}
	return nil
}

// findStoppedApps returns the paths of the apps that mount the volumes of a job, followed by their dependents.
func findStoppedApps(ctx context.Context, api *client.Client, j *model.VolumeJob) (paths []string, err error) {
	add := func(more ...string) {
		for _, path := range more {
			if !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	for v, err := range api.AllVolumes(ctx, nil) {
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.As == v.Name }) {
			add(v.AppPaths()...)
		}
	}
	for k := 0; k < len(paths); k++ {
		project, name, isInProject := strings.Cut(paths[k], "/")
		if !isInProject {
			continue
		}
		p, err := api.Project(ctx, project)
		if err != nil {
			return nil, err
		}
		isNeeded := func(d model.Dependency) bool { return d.App == name }
		for _, a := range p.Apps {
			if a.Member != nil && slices.ContainsFunc(a.Member.DependsOn, isNeeded) {
				add(model.AppPath(project, a.Name))
			}
		}
	}
	return paths, nil
}
