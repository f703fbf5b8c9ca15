package apps_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// failLaunches makes new instances fail on these nodes, and returns the node of each.
func failLaunches(f *fixture.Cluster, nodes ...model.NodeID) map[model.InstanceID]model.NodeID {
	failed := map[model.InstanceID]model.NodeID{}
	f.Alter = func(n *model.Node, m *model.InstanceReportInput) {
		if slices.Contains(nodes, n.ID) && f.View().Instance(m.ID).StartedAt == nil {
			m.Status, m.Reason, m.Services = model.Failed, "no space left on device", nil
			failed[m.ID] = n.ID
		}
	}
	return failed
}

func publishedApp(replicas int) model.DeployAppInput {
	in := fixture.WebApp(replicas)
	in.Publish = &model.Published{Port: 8000, Protocol: model.TCP}
	return in
}

func TestFailedStart_TriesAnotherNode(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string][]model.DeployAppInput{
		"a deployment": {fixture.WebApp(2)},
		"scaling":      {fixture.WebApp(1), fixture.WebApp(2)},
		"a fixed port": {publishedApp(4)},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithCluster(t, []int{4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
				failed := failLaunches(f, "n2")
				for _, in := range steps {
					f.Runs(in)
				}
				fixture.Equal(t, "the failed launches", len(f.Places())/2, len(failed))
			})
		})
	}
}

func TestFailedStart_ThreeNodesFailARelease(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096, 4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		failed := failLaunches(f, "n1", "n2", "n3", "n4")
		f.MustDeploy(fixture.WebApp(1))
		f.Advance(10 * time.Second)
		f.Is(model.AppFailed, "no space left")
		fixture.Equal(t, "the nodes", []model.NodeID{"n1", "n2", "n3"}, slices.Sorted(maps.Values(failed)))
	})
}

func TestFailedStart_AnUpdateClosesNoFixedPort(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(publishedApp(1))
		failLaunches(f, "n1")
		f.Runs(model.DeployAppInput{Env: model.Map{"A": "b"}})
		f.Is(model.AppRunning, "release 2 has failed")
		fixture.Equal(t, "the places", []string{"web-1 n1"}, f.Places())
	})
}

func TestRestartApp_SpreadsAFixedPort(t *testing.T) {
	t.Parallel()
	for _, surge := range []int{0, 1, 3} {
		fixture.WithCluster(t, []int{2048}, func(t *testing.T, f *fixture.Cluster) {
			in := publishedApp(3)
			in.Surge = &surge
			f.Runs(in)
			for range 3 {
				f.Add(8192)
			}
			_, err := f.Apps.RestartApp(fixture.Ctx, model.RestartAppInput{ID: "web"})
			fixture.Equal(t, "the error", nil, err)
			f.Advance(40 * time.Second)
			fixture.Equal(t, fmt.Sprint("the places with surge ", surge), []string{"web-1 n2", "web-2 n3", "web-3 n1"}, f.Places())
		})
	}
}

func TestAssignments_WhatStartsOffline(t *testing.T) {
	t.Parallel()
	data := []model.VolumeMount{{Name: "data", Path: "/data"}}
	for name, settings := range map[string]model.AppSettings{
		"plain":                     {Volumes: data},
		"exclusive without a lease": {Volumes: data, Exclusive: new(true)},
		"a migration":               {BeforeDeploy: []string{"migrate"}},
	} {
		fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
			f.MustDeploy(sized(settings))
			f.Advance(2 * time.Second)
			got, err := f.NodeSync.Assignments(fixture.Ctx, f.Machines[0].UID, f.Machines[0].Incarnation)
			fixture.Equal(t, "the error", nil, err)
			fixture.Equal(t, name, name == "plain", got.Instances[0].StartsOffline)
		})
	}
}
