package volumes_test

import (
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// Explicit limits override those of a type, and the instance gets the smallest type that covers them, or else the
// largest.
func TestLaunch_TakesLimitsBesideOrInsteadOfAType(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		preset              model.InstanceType
		cpu, memory         int
		want                model.InstanceType
		wantCPU, wantMemory int
	}{
		"a type":                  {model.Small, 0, 0, model.Small, 100, 512},
		"the limits of a type":    {"", 50, 256, model.Micro, 50, 256},
		"just more CPU":           {"", 51, 256, model.Small, 51, 256},
		"the least":               {"", 5, 32, model.Nano, 5, 32},
		"the whole node":          {"", 800, 4096, model.Large, 800, 4096},
		"a type with more memory": {model.Nano, 0, 1024, model.Medium, 25, 1024},
	} {
		t.Run(name, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{})
			w.Join(t, "n1", 4, 4096)
			in := fixture.Launch(c.preset)
			in.CPULimit, in.MemLimitMB = c.cpu, c.memory
			if i := w.Launch(t, in); i.Type != c.want || i.CPULimit != c.wantCPU || i.MemLimitMB != c.wantMemory {
				t.Errorf("got %s with %d %% and %d MiB", i.Type, i.CPULimit, i.MemLimitMB)
			}
		})
	}
}

// Limits that are incomplete, out of range or too large for every node are refused, even for a launch that may queue.
func TestLaunch_RefusesImpossibleLimits(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	w.Join(t, "n1", 4, 4096)
	for limits, want := range map[[2]int]string{
		{0, 0}:         "type: it is not set",
		{100, 0}:       "set both cpuLimit and memLimitMb",
		{0, 100}:       "set both cpuLimit and memLimitMb",
		{-1, 100}:      "cpuLimit: -1 is not between",
		{100, 31}:      "memLimitMb: 31 is not between",
		{100, 1 << 62}: "memLimitMb: ",
		{150, 4097}:    "no node is large enough for an instance (150 % of a core, 4097 MiB)",
		{801, 64}:      "no node is large enough",
	} {
		in := fixture.Launch("")
		in.CPULimit, in.MemLimitMB, in.Queue = limits[0], limits[1], true
		_, _, err := w.Fleet.LaunchInstance(fixture.Ctx, in)
		fixture.WantText(t, err, want)
	}
}

// A deployed service passes its limits, volumes and labels to its new instance, and they are refused for an existing
// one.
func TestDeploy_GivesItsInstanceLimitsVolumesAndLabels(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	node := fixture.NodeInput("n1", 4, 4096)
	node.DiskLimits, node.Features = true, model.Features()
	_, err := w.NodeSync.RegisterNode(fixture.Ctx, node)
	fixture.NoError(t, err)
	in := model.DeployServiceInput{
		Name: "shop", Command: []string{"shop"}, RequestID: "once",
		CPULimit: 150, MemLimitMB: 3072, DiskLimitMB: 100,
		Volumes: []model.VolumeMount{{Name: "shop", Path: "/data"}}, Labels: model.Map{"team": "a"},
	}
	s, _, err := w.Services.DeployService(fixture.Ctx, in)
	fixture.NoError(t, err)
	i := w.View().Instance(s.InstanceID)
	if i.CPULimit != 150 || i.MemLimitMB != 3072 || i.DiskLimitMB != 100 ||
		!slices.Equal(i.Volumes, in.Volumes) || i.Labels["team"] != "a" {
		t.Errorf("the instance is %+v", i)
	}
	if again, _, err := w.Services.DeployService(fixture.Ctx, in); err != nil || again.ID != s.ID {
		t.Errorf("the retry returned %+v, %v", again, err)
	}
	in.MemLimitMB++
	_, _, err = w.Services.DeployService(fixture.Ctx, in)
	fixture.WantCode(t, err, model.Conflict)
	in.InstanceID, in.RequestID = &i.ID, ""
	_, _, err = w.Services.DeployService(fixture.Ctx, in)
	fixture.WantText(t, err, "are for a new instance")
}
