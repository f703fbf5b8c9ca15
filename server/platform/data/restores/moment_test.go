package restores_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/data/backups"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// upgrade restarts the server with the records of release 0.7.0.
func (s devSite) upgrade() {
	s.dropNewRecords()
	s.ReopenServer(s.t, fixture.Setup{})
	s.must(nil, 0, nil)
}

// upgradeRecords is upgrade without the restart, which would set the clock back after SkipHours.
func (s devSite) upgradeRecords() {
	s.dropNewRecords()
	fixture.Commit(s.t, s.Registry, volumes.Upgrade)
}

// dropNewRecords leaves only what release 0.7.0 has recorded.
func (s devSite) dropNewRecords() {
	fixture.Commit(s.t, s.Registry, func(v state.View, w *state.Writes) error {
		for record := range v.VolumeRecords() {
			volumes.ChangeRecord(v, w, record.Name, "made older", func(o *model.VolumeRecord) {
				o.Machine, o.Origin, o.Moment = model.MachineIdentity{}, model.VolumeOrigin{}, ""
				o.Backups = base.Edited(o.Backups, func(b *model.VolumeBackup) { b.Provenance = "" })
			})
		}
		for i := range state.Where(v.Instances(), state.IsPersistent) {
			older := i.Clone()
			older.Root = new(*i.Root)
			older.Root.Identity = ""
			w.Instance(older, "made older")
		}
		return nil
	})
}

func (s devSite) backUp() (id string) {
	s.must(s.Backups.BackUpInstance(fixture.Ctx, "dev"))
	return backups.Of(s.View(), "dev.root")[0].ID
}

// warningsOf returns those of a restore, and lets it finish.
func (s devSite) warningsOf(j *model.VolumeJob, _ int64, err error) []model.Warning {
	s.t.Helper()
	fixture.NoError(s.t, err)
	defer s.must(nil, 0, nil)
	return s.RestoreWarnings(j)
}

func (s devSite) warningsAbout(name string) []model.Warning {
	return s.Seen(fixture.Ctx).InstanceWarnings(s.named(name))
}

func (s devSite) restore() []model.Warning {
	return s.warningsOf(s.Restores.RestoreInstance(fixture.Ctx, model.RestoreInstanceInput{ID: "dev"}))
}

func (s devSite) keptCopyOf(volume string) string { return s.View().VolumeRecord(volume).Kept[0].Name }

func (s devSite) launchKeptRoot(mounts string, acknowledge ...string) {
	s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
	in := launchOf("dev", mounts)
	in.RootVolume, in.Acknowledge = s.keptCopyOf("dev.root"), acknowledge
	s.must(s.Fleet.LaunchInstance(fixture.Ctx, in))
}

// liveWithDisk gives dev a volume at /disk. It writes "old" and "saved", each before a backup, and then "new".
func (s devSite) liveWithDisk(kind string) {
	if strings.HasPrefix(kind, "taken") {
		s.launchMachine("ann", "disk:/disk")
		s.must(s.Fleet.StopInstance(fixture.Ctx, "ann"))
		s.must(s.update("ann", "", "disk"))
	}
	switch kind {
	case "attached later":
	case "taken later":
		s.restartWith("disk:/disk:shared")
	default:
		s.restartWith("disk:/disk")
	}
	if kind == "shared" {
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, launchOf("box", "disk:/disk:shared")))
	}
	s.write("dev", "old")
	s.backUp()
	s.write("dev", "saved")
	if kind == "without backups" {
		s.must(s.Backups.ScheduleVolumeBackups(fixture.Ctx, "disk", 0))
		s.must(nil, 0, s.Backups.EnableDaily(fixture.Ctx))
		s.SkipHours(25)
	} else {
		s.backUp()
	}
	switch kind {
	case "detached":
		s.restartWith("", "disk")
	case "handed away":
		s.restartWith("", "disk")
		s.launchMachine("bob", "disk:/disk")
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "bob"))
		s.restartWith("disk:/disk:shared")
	case "attached later", "taken later":
		s.restartWith("disk:/disk")
	}
	s.write("dev", "new")
}

// operate returns the instance that an operation is about, and its warnings. It calls prepared before the last request.
func (s devSite) operate(operation string, prepared func()) (instance string, _ []model.Warning) {
	switch operation {
	case "clone":
		prepared()
		s.must(s.clone("test", "n1"))
		return "test", s.warningsAbout("test")
	case "refresh":
		in := model.RestoreVolumeInput{Name: "dev.root", As: "test.root", StopApps: true}
		in.Backup = backups.Of(s.View(), in.Name)[0].ID
		s.must(s.clone("test", "n1"))
		prepared()
		return "test", s.warningsOf(s.Restores.RestoreVolume(fixture.Ctx, in))
	case "kept root":
		s.restore()
		s.write("dev", "later")
		prepared()
		s.launchKeptRoot("", "VOLUME_SHARED:disk") // box may still write to it
		return "dev", s.warningsAbout("dev")
	case "recovery":
		prepared()
		s.Lose(0)
		begun, err := s.Restores.RecoverInstance(fixture.Ctx, model.RecoverInstanceInput{ID: "dev", AllowEmpty: true})
		s.must(nil, 0, err)
		return "dev", begun.Warnings
	}
	prepared()
	return "dev", s.restore()
}

// describeDisk returns the content of an instance's root and of its volume at /disk, and the warnings about the latter.
func (s devSite) describeDisk(name string, warnings []model.Warning) string {
	i := s.named(name)
	words := []string{s.Disks.Volumes[i.NodeUID][i.Root.Volume], "none"}
	for _, m := range i.Volumes {
		if m.Path == "/disk" {
			words[1] = s.Disks.Volumes[i.NodeUID][m.Name]
		}
	}
	for _, w := range warnings {
		if strings.Contains(w.Message, "disk") {
			words = append(words, strings.TrimPrefix(w.Code, "VOLUME_"))
		}
	}
	return strings.Join(words, " ")
}

func TestVolumesOfInstances(t *testing.T) {
	for _, c := range []struct {
		operation, volume, want string
		wantUpgraded            string // with records of 0.7.0, if that differs
	}{
		{"restore", "owned", "saved saved", ""},
		{"restore", "shared", "saved new NOT_RESTORED", ""},
		{"restore", "detached", "saved none NOT_RESTORED", "saved none"},
		{"restore", "attached later", "saved new NOT_RESTORED", ""},
		{"restore", "without backups", "saved new NOT_RESTORED", "saved old MOMENTS"},
		{"restore", "taken over", "saved saved", ""},
		{"restore", "taken later", "saved new NOT_RESTORED", "saved saved"},
		{"restore", "handed away", "saved new NOT_RESTORED", ""},
		{"clone", "owned", "new new", ""},
		{"clone", "shared", "new none LEFT_BEHIND", ""},
		{"clone", "detached", "new none", ""},
		{"clone", "attached later", "new new", ""},
		{"clone", "without backups", "new new", ""},
		{"clone", "taken over", "new new", ""},
		{"refresh", "owned", "saved new NOT_RESTORED", ""},
		{"refresh", "shared", "saved none NOT_RESTORED", "saved none"},
		{"refresh", "detached", "saved none NOT_RESTORED", "saved none"},
		{"refresh", "attached later", "saved new NOT_RESTORED", ""},
		{"refresh", "without backups", "saved new NOT_RESTORED", ""},
		{"refresh", "taken over", "saved new NOT_RESTORED", ""},
		{"kept root", "owned", "new later MOMENTS", ""},
		{"kept root", "shared", "new later MOMENTS", ""},
		{"kept root", "detached", "new none", ""},
		{"kept root", "attached later", "new later MOMENTS", ""},
		{"kept root", "without backups", "new later MOMENTS", ""},
		{"kept root", "taken over", "new later MOMENTS", ""},
		{"recovery", "owned", "saved saved", ""},
		{"recovery", "shared", "saved saved", ""},
		{"recovery", "detached", "saved none NOT_RESTORED", "saved none"},
		{"recovery", "attached later", "saved empty NOT_BACKED_UP", ""},
		{"recovery", "without backups", "saved old MOMENTS", ""},
		{"recovery", "taken over", "saved saved", ""},
		{"recovery", "taken later", "saved saved MOMENTS", "saved saved"},
	} {
		for _, isUpgraded := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/%s/upgraded=%t", c.operation, c.volume, isUpgraded), func(t *testing.T) {
				withDev(t, func(t *testing.T, s devSite) {
					want, prepared := c.want, func() {}
					if isUpgraded {
						want, prepared = cmp.Or(c.wantUpgraded, c.want), s.upgradeRecords
					}
					s.liveWithDisk(c.volume)
					fixture.Equal(t, "the root, the disk and the warnings", want, s.describeDisk(s.operate(c.operation, prepared)))
				})
			})
		}
	}
}

func TestKeptRoot_NamesTheKeptCopyOfEachVolume(t *testing.T) {
	for _, isUpgraded := range []bool{false, true} {
		t.Run(fmt.Sprint("upgraded=", isUpgraded), func(t *testing.T) {
			withDev(t, func(t *testing.T, s devSite) {
				s.liveWithDisk("owned")
				s.restore()
				if isUpgraded {
					s.upgrade()
				}
				disk := s.keptCopyOf("disk") + ":/disk"
				s.launchKeptRoot(s.keptCopyOf("home") + ":/home")
				fixture.Equal(t, "the warnings", 1, len(s.warningsAbout("dev")))
				s.Has(s.warningsAbout("dev"), "--remove-volume /disk --volume "+disk)
				s.restartWith(disk, "/disk")
				fixture.Equal(t, "the result", "new new", s.describeDisk("dev", s.warningsAbout("dev")))
			})
		})
	}
}

func TestRestore_IncludesAVolumeThatWasAttachedAgain(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.liveWithDisk("detached")
		s.Has(s.restore(), "muster volume restore disk --backup "+backups.Of(s.View(), "disk")[0].ID, "--volume disk:/disk")
		s.restartWith("disk:/disk")
		s.write("dev", "new")
		fixture.Equal(t, "the result", "saved saved", s.describeDisk("dev", s.restore()))
	})
}

func TestRestore_SkipsAnInterruptedBackup(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.liveWithDisk("owned")
		s.Disks.Backups["disk"] = s.Disks.Backups["disk"][1:]
		fixture.Commit(t, s.Registry, func(v state.View, w *state.Writes) error {
			volumes.ChangeRecord(v, w, "disk", "interrupted", func(o *model.VolumeRecord) { o.Backups = o.Backups[1:] })
			return nil
		})
		fixture.Equal(t, "the result", "old old", s.describeDisk("dev", s.restore()))
	})
}

func TestRestore_FindsOwnerAndMountsInTheSnapshots(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.backUp()
		machine := volumes.MachineOf(s.View(), s.named("dev"))
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		for _, name := range []string{"dev.root", "home"} {
			s.Disks.Backups[name] = slices.Clone(backups.Of(s.View(), name)) // as restic lists them
			s.must(s.remove(name))
			fixture.Commit(t, s.Registry, func(v state.View, w *state.Writes) error {
				w.ForgetVolumeRecord(v.VolumeRecord(name), "the server is lost")
				return nil
			})
			s.must(s.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: name, NodeID: new("n1")}))
			fixture.Equal(t, "the owner of "+name, machine, volumes.OwningMachine(s.View(), name))
		}
		s.must(s.relaunch("dev", ""))
		s.want("dev", "RUNNING dev.root=first home=first")
	})
}

func TestRecovery_LeavesAnIntactVolumeWithAnOlderBackupAlone(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.liveWithDisk("without backups")
		s.must(s.Fleet.StopInstance(fixture.Ctx, "dev"))
		delete(s.Disks.Volumes[s.Machines[0].UID], "dev.root")
		s.must(nil, 0, nil)
		begun, err := s.Restores.RecoverInstance(fixture.Ctx, model.RecoverInstanceInput{ID: "dev"})
		s.must(nil, 0, err)
		s.want("dev", "STOPPED dev.root=saved home=saved disk=new")
		s.Has(begun.Warnings, "disk of dev keeps its present data")
	})
}

func TestRecovery_OfTheClusterNamesOtherMoments(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		place := t.TempDir()
		s.UsePlace(t, place)
		s.liveWithDisk("detached")
		s.restartWith("", "home")
		s.must(s.Backups.BackUpVolume(fixture.Ctx, "home"))
		s.restartWith("home:/home")
		s.Has(burnDown(s.Cluster, t, place).Cautions, "the volume home has the data of", "--volume disk:/disk")
	})
}
