package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/store"
)

// TestRestores restores backups of a real registry under nodes that go on, some of them silent for long.
func TestRestores(t *testing.T) {
	for _, seed := range seeds(load.Size(10, 40)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			p := &restores{t: t, random: newRandom(uint64(seed), "restores"), dir: filepath.Join(t.TempDir(), "data"), asked: map[string]bool{}, ids: map[string]string{}}
			p.play()
		})
	}
}

// restores is one history with up to three restores in it.
type restores struct {
	t        *testing.T
	random   *random
	dir      string
	server   *registry.Registry
	end      func()
	hosts    []*fakeNode
	asked    map[string]bool   // disks that somebody wanted removed, by host
	ids      map[string]string // what each id was issued for
	launches int
	unaware  bool // only the nodes can know of the restore
}

// fakeNode is a node with its agent's memory.
type fakeNode struct {
	name     string
	node     *model.Node
	desired  model.Assignments
	machines map[string]*model.InstanceReportInput
	made     map[string]string // for which launch, by machine
	services map[model.ServiceID]*deployed
	volumes  map[string]int // by name: for which launch it was made
	sequence int64
}

func (p *restores) play() {
	ctx := context.Background()
	p.start()
	for k := range p.random.within(1, 4) {
		h := &fakeNode{name: fmt.Sprint("node-", k), machines: map[string]*model.InstanceReportInput{}, made: map[string]string{}, services: map[model.ServiceID]*deployed{}, volumes: map[string]int{}}
		out, err := p.server.NodeSync.RegisterNode(ctx, model.RegisterNodeInput{
			ID: model.NodeID(h.name), Hostname: h.name, Addr: fmt.Sprint("192.0.2.", k+1), Port: 8080, Role: model.Compute,
			CPUCount: 64, MemoryMB: 1 << 20, Incarnation: 1, Images: []string{"minimal"},
		})
		p.must(err)
		h.node = out.Node
		p.hosts = append(p.hosts, h)
	}
	var backups []string
	for range p.random.within(1, 2) {
		p.live(p.random.below(40), p.hosts)
		p.end()
		backups = append(backups, filepath.Join(p.t.TempDir(), "backup"))
		p.must(copyData(backups[len(backups)-1], p.dir))
		p.start()
	}
	p.live(p.random.below(40), p.hosts)
	var witness *fakeNode // knows of the previous restore, which no backup does
	for range pick(p.random, []int{1, 1, 2, 3}) {
		p.end()
		k := p.random.below(len(backups))
		if p.restore(backups[k]) {
			backups = backups[:k+1] // the later ones have ids that the server may issue again: see package store
		}
		p.start()
		if witness != nil && p.random.chance(0.7) {
			p.sync(witness)
		} else if witness != nil {
			p.unaware = true
		}
		heard := p.hosts[p.random.below(len(p.hosts)):] // the others are silent for long
		for range p.random.within(1, 3) {
			p.live(p.random.below(30), heard)
			p.end()
			p.start()
		}
		witness = pick(p.random, heard)
		p.sync(witness)
	}
	for range 3 {
		for _, h := range p.hosts {
			p.sync(h)
		}
	}
	p.verify()
	p.end()
}

// restore puts a backup back, by one of the ways that there are. It reports whether the whole machine went back.
func (p *restores) restore(backup string) (rolledBack bool) {
	way := p.random.below(4)
	if way == 0 { // the whole machine goes back: no file tells of it
		p.unaware = true
		p.must(copyData(p.dir, backup))
		return true
	}
	before := p.dir
	p.dir = filepath.Join(p.t.TempDir(), "data")
	p.must(copyData(p.dir, backup))
	switch way {
	case 2:
		p.must(store.BeginEpoch(context.Background(), p.dir, "restored by the test"))
	case 3: // only the database goes back
		p.must(copyFile(filepath.Join(p.dir, "muster.lock"), filepath.Join(before, "muster.lock")))
	}
	return false
}

// issued checks that an id keeps its meaning.
func (p *restores) issued(id, name string) {
	if before := p.ids[id]; before != "" && before != name && !p.unaware {
		p.t.Errorf("%s was issued for %s and for %s", id, before, name)
	}
	p.ids[id] = name
}

func (p *restores) start() {
	ctx, cancel := context.WithCancel(context.Background())
	s, err := store.Open(ctx, store.Options{Dir: p.dir})
	p.must(err)
	log := slog.New(slog.DiscardHandler)
	deps := registry.Deps{Store: s, History: s, Hub: watch.New(s, watch.Options{}), Agents: noAgents{}, Logger: log}
	p.server, err = registry.Open(ctx, deps, registry.Options{TerminatedTTL: time.Nanosecond, SweepInterval: time.Millisecond})
	p.must(err)
	ended := make(chan error, 1)
	go func() { ended <- p.server.Run(ctx) }()
	p.end = func() {
		cancel()
		p.must(errors.Join(<-ended, s.Close()))
	}
}

type noAgents struct{}

func (noAgents) Nudge(context.Context, state.Nudge) error { return nil }
func (noAgents) Identify(context.Context, *model.Node) (model.NodeUID, int64, error) {
	return "", 0, errors.New("nobody answers")
}

func (p *restores) live(steps int, heard []*fakeNode) {
	ctx := context.Background()
	for range steps {
		switch p.random.below(10) {
		case 4, 5, 6:
			p.serve()
		case 7:
			p.removeVolume()
		case 0, 1:
			p.launches++
			name, node := fmt.Sprint("launch-", p.launches), pick(p.random, p.hosts).name
			i, _, err := p.server.Fleet.LaunchInstance(ctx, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Name: name, NodeID: &node, Volumes: p.someVolume()})
			if model.CodeOf(err) == model.NoCapacity {
				continue // the volume is being removed
			}
			p.must(err)
			p.issued(string(i.ID), name)
		case 2:
			if i := p.some(); i != nil {
				p.asked[string(i.NodeUID)+"/"+diskOf(i.Machine)] = true
				_, _, err := p.server.Fleet.TerminateInstance(ctx, i.ID)
				p.must(err)
			}
		case 3:
			if i := p.some(); i != nil && i.Status == model.Running {
				_, _, err := p.server.Fleet.RestartInstance(ctx, i.ID)
				p.must(err)
			}
		default:
			p.sync(pick(p.random, heard))
		}
	}
}

// some is an instance that was not terminated; nil: there is none.
func (p *restores) some() *model.Instance {
	all := slices.Collect(p.server.View().Instances())
	all = slices.DeleteFunc(all, func(i *model.Instance) bool {
		return i.Status == model.Terminating || i.Status == model.Terminated
	})
	if len(all) == 0 {
		return nil
	}
	return pick(p.random, all)
}

// sync is what an agent does at a beat: report, fetch, work, report.
func (p *restores) sync(h *fakeNode) {
	p.report(h)
	desired, err := p.server.NodeSync.Assignments(context.Background(), h.node.UID, 1)
	p.must(err)
	h.desired = *desired
	for _, w := range desired.Instances {
		if w.Desired == model.WantTerminated {
			for name := range h.machines {
				if diskOf(name) == diskOf(w.Machine) {
					p.remove(h, name)
				}
			}
		} else if w.Desired == model.WantRunning && !w.Ended {
			p.launch(h, w)
		}
		p.deploy(h, w)
	}
	p.deleteVolumes(h)
	p.report(h)
}

func (p *restores) launch(h *fakeNode, w *model.Assignment) {
	for name, m := range h.machines {
		if diskOf(name) != diskOf(w.Machine) {
			continue
		}
		if m.ID == w.ID && h.made[name] != w.Name {
			p.t.Errorf("%s of %s is taken for %s, and was launched for %s", name, h.name, w.Name, h.made[name])
		}
		if m.Generation >= w.Generation {
			return
		}
		delete(h.machines, name) // its successor takes the disk over
	}
	h.made[w.Machine] = w.Name
	h.machines[w.Machine] = &model.InstanceReportInput{
		Machine: w.Machine, Epoch: h.desired.Epoch, ID: w.ID, Generation: w.Generation, Status: model.Running, Addr: w.Addr, Volumes: w.Volumes,
	}
	for _, v := range w.Volumes {
		if h.volumes[v.Name] == 0 {
			h.volumes[v.Name] = p.launches
		}
	}
}

func (p *restores) report(h *fakeNode) {
	h.sequence++
	in := model.ReportInstancesInput{
		UID: h.node.UID, Incarnation: 1, Sequence: h.sequence, Epoch: h.desired.Epoch, AppliedRevision: h.desired.DesiredRevision,
	}
	in.Volumes = slices.AppendSeq([]string{}, maps.Keys(h.volumes))
	for _, m := range h.machines {
		report := *m
		report.Services = h.reportServices(m.Machine)
		in.Instances = append(in.Instances, report)
	}
	remove, _, err := p.server.NodeSync.ReportInstances(context.Background(), in)
	p.must(err)
	for _, name := range remove {
		p.remove(h, name)
	}
	for i := range p.server.View().InstancesOn(h.node.UID) {
		if i.Status == model.Unknown {
			p.issued(string(i.ID), h.made[i.Machine])
		}
	}
}

// remove checks that somebody asked for it.
func (p *restores) remove(h *fakeNode, machine string) {
	if !p.asked[string(h.node.UID)+"/"+diskOf(machine)] {
		p.t.Errorf("%s removes %s, launched for %s, and nobody asked for that", h.name, machine, h.made[machine])
	}
	delete(h.machines, machine)
	maps.DeleteFunc(h.services, func(_ model.ServiceID, s *deployed) bool { return s.disk == diskOf(machine) })
}

// verify checks that the registry lists what is on the nodes, each machine once.
func (p *restores) verify() {
	for _, h := range p.hosts {
		listed := map[string]int{}
		for i := range p.server.View().InstancesOn(h.node.UID) {
			listed[i.Machine]++
		}
		for name := range h.machines {
			if listed[name] != 1 {
				p.t.Errorf("%s runs %s, which is listed %d times", h.name, name, listed[name])
			}
		}
		p.verifyServices(h)
	}
}

func (p *restores) must(err error) {
	if err != nil {
		p.t.Helper()
		p.t.Fatal(err)
	}
}
