package volume

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// bootPatience limits the wait for an instance or the apps after their volumes were restored.
const bootPatience = 5 * time.Minute

// AwaitResume waits until a persistent instance runs on its restored volumes, unless it is to stay stopped. The
// instance is nil if it could not be read.
func AwaitResume(ctx context.Context, api *client.Client, id model.InstanceID) (*client.Instance, error) {
	read := func() (*client.Instance, error) { return api.Instance(ctx, id) }
	began := time.Now()
	i, err := read()
	for err == nil && isStarting(i) && time.Since(began) < bootPatience {
		i, err = kit.PollAgain(ctx, i, read)
	}
	if err != nil {
		return nil, err
	}
	if isStarting(i) || i.Resumes || i.Status == model.Failed {
		return i, &exit.WaitError{Text: fmt.Sprintf("%s has its restored data, but is %s: see muster why %s",
			i.Name, i.Status, i.ID)}
	}
	return i, nil
}

// isStarting is false for an instance that should resume and cannot, which the server shows as desired to run.
func isStarting(i *client.Instance) bool {
	isSuspended := i.Resumes && i.Desired == model.WantStopped
	return isSuspended || i.Status == model.Provisioning
}

// awaitUsersOf waits for the persistent instances whose volumes a job has replaced, and then for the replicas
// of the apps that it has stopped.
func awaitUsersOf(ctx context.Context, api *client.Client, j *model.VolumeJob) error {
	isRestored := func(m model.VolumeMount) bool {
		return slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.As == m.Name })
	}
	for i, err := range api.AllInstances(ctx, &model.InstanceFilter{NodeID: new(string(j.Node))}) {
		if err != nil {
			return err
		}
		if i.RootVolume == "" || !slices.ContainsFunc(i.Volumes, isRestored) {
			continue
		}
		if _, err := AwaitResume(ctx, api, i.ID); err != nil {
			return err
		}
	}
	return awaitAppsOf(ctx, api, j)
}
