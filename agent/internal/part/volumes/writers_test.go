package volumes

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// writingNode has one instance, which runs or is being launched.
type writingNode struct {
	Node
	driver.Driver
	instance    model.Assignment
	isLaunching bool
}

func (n *writingNode) Assignments() (*model.Assignments, time.Time) {
	return &model.Assignments{Instances: []*model.Assignment{&n.instance}}, time.Now()
}

func (n *writingNode) Launches() []*model.Assignment {
	if n.isLaunching {
		return []*model.Assignment{&n.instance}
	}
	return nil
}

func (n *writingNode) List(context.Context) ([]driver.Status, error) {
	if n.isLaunching {
		return nil, nil
	}
	spec := driver.Spec{Machine: n.instance.Machine, Volumes: n.instance.Volumes, Runtime: n.instance.Runtime}
	return []driver.Status{{Spec: spec, State: driver.Running}}, nil
}

func TestAwaitWriters_KeepsAFillFromFilesInUse(t *testing.T) {
	fill := model.VolumeFill{Volume: "site", IDs: []string{"new"}}
	for name, c := range map[string]struct {
		change func(*writingNode)
		want   string
	}{
		"a writer":                      {func(*writingNode) {}, "web can still write"},
		"a launch":                      {func(n *writingNode) { n.isLaunching = true }, "web can still write"},
		"a writer that has yet to stop": {func(n *writingNode) { n.instance.Desired = model.WantStopped }, "deadline"},
		"a reader":                      {func(n *writingNode) { n.instance.Volumes[0].ReadOnly = true }, "<nil>"},
		"the same fill": {func(n *writingNode) {
			n.instance.Runtime.VolumeFills = []model.VolumeFill{fill}
		}, "<nil>"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &writingNode{instance: model.Assignment{Name: "web", Machine: "m", Desired: model.WantRunning}}
			n.instance.Volumes = []model.VolumeMount{{Name: "site"}}
			c.change(n)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := New(n, Options{Driver: n}).awaitWriters(ctx, fill); !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s: err = %v, want %s", name, err, c.want)
			}
		})
	}
}
