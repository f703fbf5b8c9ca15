package registry_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// failLaunches makes new instances fail on these nodes, and returns the node of each.
func (f *farm) failLaunches(nodes ...model.NodeID) map[model.InstanceID]model.NodeID {
	failed := map[model.InstanceID]model.NodeID{}
	f.alter = func(n *model.Node, m *model.InstanceReportInput) {
		if slices.Contains(nodes, n.ID) && f.Instance(m.ID).StartedAt == nil {
			m.Status, m.Reason, m.Services = model.Failed, "no space left on device", nil
			failed[m.ID] = n.ID
		}
	}
	return failed
}

func publishedApp(replicas int) model.DeployAppInput {
	in := webApp(replicas)
	in.Publish = &model.Published{Port: 8000, Protocol: model.TCP}
	return in
}

func TestFailedStart_TriesAnotherNode(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string][]model.DeployAppInput{
		"a deployment": {webApp(2)},
		"scaling":      {webApp(1), webApp(2)},
		"a fixed port": {publishedApp(4)},
	} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, []int{4096, 4096}, func(t *testing.T, f *farm) {
				failed := f.failLaunches("n2")
				for _, in := range steps {
					f.runs(in)
				}
				same(t, "the failed launches", len(f.places())/2, len(failed))
			})
		})
	}
}

func TestFailedStart_ThreeNodesFailARelease(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096, 4096, 4096, 4096}, func(t *testing.T, f *farm) {
		failed := f.failLaunches("n1", "n2", "n3", "n4")
		f.deployApp(webApp(1))
		f.pass(10 * time.Second)
		f.is(model.AppFailed, "no space left")
		same(t, "the nodes", []model.NodeID{"n1", "n2", "n3"}, slices.Sorted(maps.Values(failed)))
	})
}

func TestFailedStart_AnUpdateClosesNoFixedPort(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096, 4096}, func(t *testing.T, f *farm) {
		f.runs(publishedApp(1))
		f.failLaunches("n1")
		f.runs(model.DeployAppInput{Env: model.Map{"A": "b"}})
		f.is(model.AppRunning, "release 2 has failed")
		same(t, "the places", []string{"web-1 n1"}, f.places())
	})
}

func TestRestartApp_SpreadsAFixedPort(t *testing.T) {
	t.Parallel()
	for _, surge := range []int{0, 1, 3} {
		inFarm(t, []int{2048}, func(t *testing.T, f *farm) {
			in := publishedApp(3)
			in.Surge = &surge
			f.runs(in)
			for range 3 {
				f.add(8192)
			}
			_, err := f.RestartApp(ctx, model.RestartAppInput{ID: "web"})
			same(t, "the error", nil, err)
			f.pass(40 * time.Second)
			same(t, fmt.Sprint("the places with surge ", surge), []string{"web-1 n2", "web-2 n3", "web-3 n1"}, f.places())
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
		inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
			f.deployApp(sized(settings))
			f.pass(2 * time.Second)
			got, err := f.Assignments(ctx, f.nodes[0].UID, f.nodes[0].Incarnation)
			same(t, "the error", nil, err)
			same(t, name, name == "plain", got.Instances[0].StartsOffline)
		})
	}
}
