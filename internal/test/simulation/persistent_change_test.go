package simulation_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/internal/test/snapshottest"
	"github.com/muster-cloud/muster/model"
)

const (
	extraPath   = "/extra" // of the volume that is attached and detached
	clonePrefix = systemName + "-clone"
)

func hasRows(backups []*snapshottest.Snapshot, rows string) bool {
	return slices.ContainsFunc(backups, func(b *snapshottest.Snapshot) bool { return b.Files[rowsFile] == rows })
}

// volumeAt returns the name of the volume at a path, or "".
func volumeAt(mounts []model.VolumeMount, path string) string {
	for _, m := range mounts {
		if m.Path == path {
			return m.Name
		}
	}
	return ""
}

// newExtra returns an unused name, because a detached volume does not follow its instance to another node.
func (s *system) newExtra() (name string) {
	s.w.edit(func() {
		name = fmt.Sprint(systemName, ".extra", len(s.extras))
		s.extras[name] = ""
	})
	return name
}

// changeExtra stops the instance, and asks for another volume at extraPath; empty: none.
func (s *system) changeExtra(name string) verdict {
	s.ask("stop")
	s.w.awaitSystemStep(nil, string(model.Stopped))
	input := fields{"id": systemName}
	if s.state().attached != "" {
		input["removeVolumes"] = []string{extraPath}
	}
	if name != "" {
		input["volumes"] = []fields{{"name": name, "path": extraPath}}
	}
	result := s.w.send(request{mutation: "updateInstance", input: input})
	if result == unsettled {
		name = volumeAt(s.instance().Volumes, extraPath)
	}
	if result != refused {
		s.w.edit(func() { s.told, s.attached = append(s.told, s.attached, name), name })
	}
	return result
}

// checkExtra wants the attached volume with its last write, or with a backup if one was asked for.
func (s *system) checkExtra(h *host, spec driver.Spec) {
	name, before := volumeAt(spec.Volumes, extraPath), s.state()
	if name != before.attached {
		s.w.report(finding{invariant: writesLast, text: fmt.Sprintf("it mounts %q, want %q", name, before.attached)})
	}
	if name == "" {
		return
	}
	found, written := rowsIn(h.path(name)), ""
	s.w.edit(func() { written, s.extras[name] = s.extras[name], found })
	isOlder := found == "" || hasRows(s.w.backupsOf(name), found)
	isRestored := before.mayRestore && isOlder
	if found != written && !isRestored {
		s.w.report(finding{invariant: writesLast, text: fmt.Sprintf("%s has %q, want %q", name, found, written)})
	}
}

func (s *system) demandExtra(name string) {
	s.wantAccepted("a change of its volumes", s.changeExtra(name), s.isIdle)
	s.wantAccepted("start", s.ask("start"), s.runs)
	s.checkMoments()
}

// attachAndRestore wants a restore from before an attachment to leave that volume alone.
func (s *system) attachAndRestore() {
	saved, name := s.backUp(), s.newExtra()
	backup := s.w.view().VolumeRecord(systemRoot).Backups[0].ID
	s.demandExtra(name)
	s.backUp()
	id := s.w.view().VolumeRecord(name).VolumeID
	s.w.edit(func() { s.mayRestore = true })
	s.demand("restoreInstance", fields{"id": systemName, "backup": backup}, func() error {
		return cmp.Or(s.runs(), want(s.state().found == saved, "it has started with %s, not %s", s.state().found, saved),
			want(s.w.view().VolumeRecord(name).VolumeID == id, "%s was replaced", name))
	})
	s.w.edit(func() { s.mayRestore = false })
}

// detachAndAttach wants a volume to keep its data while it is detached, also during a restore of its instance.
func (s *system) detachAndAttach() {
	name := s.newExtra()
	s.demandExtra(name)
	saved := s.backUp()
	backup := s.w.view().VolumeRecord(systemRoot).Backups[0].ID
	s.demandExtra("")
	s.w.edit(func() { s.mayRestore = true })
	s.demand("restoreInstance", fields{"id": systemName, "backup": backup}, func() error {
		return cmp.Or(s.runs(), want(s.state().found == saved, "it has started with %s, not %s", s.state().found, saved))
	})
	s.w.edit(func() { s.mayRestore = false })
	s.checkMoments()
	s.demandExtra(name)
}

// handOverAndBack wants a volume to keep its data when another instance takes it over, and when it is taken back.
func (s *system) handOverAndBack() {
	name := s.newExtra()
	s.demandExtra(name)
	s.demandExtra("")
	isOwnedBy := func(owner string) error {
		found := s.w.view().VolumeRecord(name).Machine.Name
		return want(found == owner, "%s belongs to %q, not to %s", name, found, owner)
	}
	heir := &plainInstance{s.w, s.hostAfter(0), "heir", instanceState{generation: 1, memoryMB: 128}}
	s.demand("launchInstance", fields{
		"name":       heir.name,
		"persistent": true,
		"type":       model.Nano,
		"command":    []string{"idle"},
		"volumes":    []fields{{"name": name, "path": extraPath}},
	}, func() error { return cmp.Or(heir.runs(), isOwnedBy(heir.name)) })
	s.terminate(heir.name)
	s.demandExtra(name)
	s.reach("the return of the volume", func() error { return isOwnedBy(systemName) })
}

// planClone returns the name and the host of the next clone.
func (s *system) planClone() (name string, h *host) {
	backups, number := len(s.w.backupsOf(systemRoot)), 0
	s.w.edit(func() {
		number = len(s.clones)
		name = fmt.Sprint(clonePrefix, number)
		s.clones[name] = backups
	})
	return name, s.hostAfter(number)
}

// runClone wants its own volumes, with one moment of the original that is not older than the request. It writes nothing.
func (s *system) runClone(h *host, process *drivertest.Process) int {
	name, earlier := process.Spec.Hostname, 0
	s.w.edit(func() { earlier = s.clones[name] })
	root, home := rowsIn(h.path(name+".root")), rowsIn(h.path(name+"-home"))
	isForeign := func(m model.VolumeMount) bool { return !strings.HasPrefix(m.Name, name) }
	isFresh := hasRows(s.w.backupsOf(systemRoot)[earlier:], root)
	if root != cmp.Or(home, "0") || !isFresh || slices.ContainsFunc(process.Spec.Mounts(), isForeign) {
		text := fmt.Sprintf("%s starts with %q and %q in %v", name, root, home, process.Spec.Mounts())
		s.w.report(finding{invariant: writesLast, text: text})
	}
	p := &program{Process: process}
	for p.wait(time.Hour) {
	}
	return 0
}

// cloneDuring wants a clone to succeed together with another request about its original.
func (s *system) cloneDuring(variant string) {
	name, h := s.planClone()
	twin := &plainInstance{s.w, h, name, instanceState{generation: 1, memoryMB: 128}}
	s.demand("cloneInstance", fields{"id": systemName, "name": name, "nodeId": h.name}, func() error { return nil })
	s.wantAccepted(variant, s.ask(variant), func() error { return cmp.Or(s.runs(), twin.runs()) })
	s.w.edit(func() { s.mayRestore = false })
	s.terminateClones()
}

func (s *system) terminateClones() {
	for i := range s.w.view().Instances() {
		if strings.HasPrefix(i.Name, clonePrefix) && i.Status != model.Terminated {
			s.terminate(i.Name)
		}
	}
}
