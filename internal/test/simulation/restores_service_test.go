package simulation_test

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// deployed is a service's process on a node.
type deployed struct {
	disk       string // of its instance
	name       string // that it was deployed as
	generation int64
	port       int
	record     string
}

// serve deploys a service, or removes or restarts one.
func (p *restores) serve() {
	ctx := context.Background()
	if services := slices.Collect(p.server.View().Services()); len(services) > 0 && p.random.chance(0.4) {
		s := pick(p.random, services)
		switch {
		case s.Gone() || s.Status == model.ServiceRemoving:
		case p.random.chance(0.5):
			p.asked[fmt.Sprint(p.server.View().Instance(s.InstanceID).NodeUID, "/", s.ProcessID(), "/", s.Name)] = true
			_, _, err := p.server.RemoveService(ctx, s.ID)
			p.must(err)
		case s.Status == model.ServiceRunning:
			_, _, err := p.server.Services.RestartService(ctx, s.ID)
			p.must(err)
		}
		return
	}
	i := p.some()
	if i == nil || i.Status != model.Running {
		return
	}
	p.launches++
	name := fmt.Sprint("service-", p.launches)
	s, _, err := p.server.Services.DeployService(ctx, model.DeployServiceInput{
		InstanceID: &i.ID, Name: name, Command: []string{"serve"}, Port: 1000 + p.launches, Publish: &model.Published{Protocol: model.TCP},
	})
	if code := model.CodeOf(err); code != model.Limit {
		p.must(err)
		p.issued(string(s.ID), name)
	}
}

// deploy does what an agent does about the services of an instance.
func (p *restores) deploy(h *fakeNode, w *model.Assignment) {
	running := slices.ContainsFunc(slices.Collect(maps.Keys(h.machines)), func(name string) bool { return diskOf(name) == diskOf(w.Machine) })
	for _, s := range w.Services {
		there := h.services[s.ID]
		switch {
		case s.Desired == model.WantTerminated:
			if there != nil && !p.asked[fmt.Sprint(h.node.UID, "/", s.ID, "/", there.name)] {
				p.t.Errorf("%s removes %s, deployed as %s, and nobody asked for that", h.name, s.ID, there.name)
			}
			delete(h.services, s.ID)
		case !running:
		case there == nil && s.Announced:
			p.t.Errorf("%s is to watch %s (%s), which it does not have", h.name, s.ID, s.Name)
		case there == nil:
			h.services[s.ID] = &deployed{disk: diskOf(w.Machine), name: s.Name, generation: s.Generation, port: s.Publish.Port, record: s.Record}
		case there.name != s.Name || there.disk != diskOf(w.Machine):
			p.t.Errorf("%s: %s is taken for %s in %s, and was deployed as %s in %s", h.name, s.ID, s.Name, w.Machine, there.name, there.disk)
		default:
			if s.Generation < there.generation {
				p.t.Errorf("%s starts %s anew, and nobody asked for that", h.name, s.ID)
			}
			there.generation, there.record = s.Generation, s.Record
			if s.Publish.Port != there.port && s.Publish.Port != 0 && s.Announced {
				p.t.Errorf("%s: the port of %s became %d, and was %d", h.name, s.Name, s.Publish.Port, there.port)
			}
			there.port = s.Publish.Port
		}
	}
}

func (h *fakeNode) reportServices(machine string) (out []model.ServiceReportInput) {
	for id, s := range h.services {
		if s.disk == diskOf(machine) {
			out = append(out, model.ServiceReportInput{
				ID: id, Generation: s.generation, Status: model.ServiceRunning, Health: model.HealthOK, Record: s.record,
			})
		}
	}
	return out
}

// verifyServices checks that the registry lists what runs on a node, each service once.
func (p *restores) verifyServices(h *fakeNode) {
	v, listed := p.server.View(), map[string]int{}
	for s := range v.Services() {
		if i := v.Instance(s.InstanceID); !s.Gone() && i != nil && i.NodeUID == h.node.UID {
			listed[fmt.Sprint(diskOf(i.Machine), "/", s.ProcessID(), "/", s.Name)]++
		}
	}
	for id, s := range h.services {
		if key := fmt.Sprint(s.disk, "/", id, "/", s.name); listed[key] != 1 {
			p.t.Errorf("%s runs %s, which is listed %d times: %v", h.name, key, listed[key], listed)
		}
	}
}

// someVolume is what a launch mounts.
func (p *restores) someVolume() []model.VolumeMount {
	if p.random.chance(0.6) {
		return nil
	}
	return []model.VolumeMount{{Name: fmt.Sprint("volume-", p.random.below(4)), Path: "/data", Shared: true}}
}

func (p *restores) removeVolume() {
	h := pick(p.random, p.hosts)
	name := fmt.Sprint("volume-", p.random.below(4))
	_, _, err := p.server.Volumes.RemoveVolume(context.Background(), model.RemoveVolumeInput{Name: name, NodeID: &h.name})
	if err == nil {
		p.asked[fmt.Sprint(h.name, "/", name, "/", h.volumes[name])] = true
	} else if code := model.CodeOf(err); code != model.Conflict && code != model.NotFound {
		p.must(err)
	}
}

// deleteVolumes deletes what the newest assignments want deleted and no machine uses.
func (p *restores) deleteVolumes(h *fakeNode) {
	for _, name := range h.desired.RemoveVolumes {
		used := false
		for _, m := range h.machines {
			used = used || slices.ContainsFunc(m.Volumes, func(v model.VolumeMount) bool { return v.Name == name })
		}
		if made := h.volumes[name]; made != 0 && !used {
			if !p.asked[fmt.Sprint(h.name, "/", name, "/", made)] {
				p.t.Errorf("%s deletes %s, made for launch %d, and nobody asked for that", h.name, name, made)
			}
			delete(h.volumes, name)
		}
	}
}
