package restores_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// devSite has the persistent instance dev on n1, with the volume home. n2 has the capacity for one clone.
type devSite struct {
	*fixture.Cluster
	t *testing.T
}

func withDev(t *testing.T, test func(*testing.T, devSite)) {
	t.Parallel()
	fixture.WithCluster(t, nil, func(t *testing.T, cluster *fixture.Cluster) {
		s := devSite{cluster, t}
		s.Disks.IdsOn = map[model.NodeUID]map[string]string{}
		for k, memory := range []int{16384, 3072} {
			in := fixture.NodeInput(fmt.Sprint("n", k+1), 64, memory)
			in.HostPaths = []string{"/srv"}
			in.Features = append(model.Features(),
				model.FeatureRestic, model.FeatureBackupRepair, model.FeatureVolumeIDs, model.FeatureProjectData, model.FeatureRootVolumes,
				model.FeatureNesting, model.FeatureVolumeFiles, model.FeatureKeysAside)
			out, err := s.NodeSync.RegisterNode(fixture.Ctx, in)
			fixture.NoError(t, err)
			s.Machines = append(s.Machines, out.Node)
		}
		s.must(s.Backups.SetVolumeBackupKey(fixture.Ctx, "", false))
		in := launchOf("dev", "home:/home")
		in.Persistent, in.UserNamespace, in.Env = true, new(false), model.Map{"MODE": "dev"}
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, in))
		s.write("dev", "first")
		test(t, s)
	})
}

func parseMounts(text string) (mounts []model.VolumeMount) {
	for word := range strings.FieldsSeq(text) {
		source, path, _ := strings.Cut(word, ":")
		path, option, _ := strings.Cut(path, ":")
		m := model.VolumeMount{Name: source, Path: path, Shared: option == "shared", ReadOnly: option == "ro"}
		if source[0] == '/' {
			m.Name, m.HostPath = "", source
		}
		mounts = append(mounts, m)
	}
	return mounts
}

func launchOf(name, mounts string) model.LaunchInstanceInput {
	in := fixture.Launch(model.Large)
	in.Name, in.Volumes, in.NodeID = name, parseMounts(mounts), new("n1")
	return in
}

// try gives the nodes the time to carry out a request, and returns its error.
func (s devSite) try(_ any, _ int64, err error) error {
	if err == nil {
		s.Advance(10 * time.Second)
	}
	return err
}

func (s devSite) must(result any, revision int64, err error) {
	s.t.Helper()
	fixture.NoError(s.t, s.try(result, revision, err))
}

func (s devSite) named(name string) (newest *model.Instance) {
	for newest = range s.View().InstancesNamed(name) {
	}
	return newest
}

func (s devSite) write(name, text string) {
	i := s.named(name)
	for _, m := range i.Volumes {
		s.Disks.Volumes[i.NodeUID][m.Name] = text
	}
}

// want checks the status of an instance, the content of its volumes, the mounts that it lacks, and other warnings.
func (s devSite) want(name, want string) {
	s.t.Helper()
	i := s.named(name)
	got := string(i.Status)
	for _, m := range i.Volumes {
		got += " " + m.Name + "=" + s.Disks.Volumes[i.NodeUID][m.Name]
	}
	for _, w := range s.Seen(fixture.Ctx).InstanceWarnings(i) {
		if _, source, isLeftOut := strings.Cut(w.Acknowledge, "--remove-volume "); isLeftOut {
			got += " -" + source
		} else {
			got += " " + w.Code
		}
	}
	if got != want {
		s.t.Fatalf("%s = %q (%s), want %q", name, got, i.StatusReason, want)
	}
}

func (s devSite) update(id model.InstanceID, attached string, detached ...string) (any, int64, error) {
	in := model.UpdateInstanceInput{ID: id, Volumes: parseMounts(attached), RemoveVolumes: detached}
	return s.Fleet.UpdateInstance(fixture.Ctx, in)
}

func (s devSite) restartWith(attached string, detached ...string) {
	s.t.Helper()
	s.must(s.Fleet.StopInstance(fixture.Ctx, "dev"))
	s.must(s.update("dev", attached, detached...))
	s.must(s.Fleet.StartInstance(fixture.Ctx, "dev"))
}

func (s devSite) relaunch(name, mounts string, removed ...string) (any, int64, error) {
	in := launchOf(name, mounts)
	in.RootVolume, in.RemoveVolumes = "dev.root", removed
	return s.Fleet.LaunchInstance(fixture.Ctx, in)
}

func (s devSite) remove(volume string) (any, int64, error) {
	return s.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: volume})
}

func TestRootMounts_ReturnAtALaunch(t *testing.T) {
	for title, c := range map[string]struct{ name, mounts, removed, want string }{
		"the same name":    {"dev", "", "", "home=first -/srv"},
		"an added volume":  {"dev", "new:/new", "/srv", "new=empty home=first"},
		"the same path":    {"dev", "new:/home", "/mnt", "new=empty"},
		"a removed volume": {"dev", "", "home", "-/srv"},
		"another name":     {"other", "", "", "-home -/srv"},
	} {
		t.Run(title, func(t *testing.T) {
			withDev(t, func(_ *testing.T, s devSite) {
				s.restartWith("/srv:/mnt")
				s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
				s.must(s.relaunch(c.name, c.mounts, strings.Fields(c.removed)...))
				s.want(c.name, "RUNNING dev.root=first "+c.want)
			})
		})
	}
}

// Release 0.6.0 has recorded no mounts.
func TestRootMounts_OfAnInstanceFromBeforeTheUpgrade(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		dropMounts := func(v state.View, w *state.Writes) error {
			volumes.ChangeRecord(v, w, "dev.root", "made older", func(o *model.VolumeRecord) { o.Mounts = nil })
			return nil
		}
		fixture.Commit(t, s.Registry, dropMounts)
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		fixture.Equal(t, "the mounts that its termination records", 2, len(s.View().VolumeRecord("dev.root").Mounts))
		fixture.Commit(t, s.Registry, dropMounts)
		s.must(s.relaunch("dev", ""))
		s.want("dev", "RUNNING dev.root=first home=first")
	})
}

func TestRootMounts_AreRefusedWithoutTheirData(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, launchOf("box", "home:/home")))
		fixture.WantText(t, s.try(s.relaunch("dev", "")), "is now used by instance:box")
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "box"))
		s.must(s.remove("home"))
		fixture.WantText(t, s.try(s.relaunch("dev", "")), "is gone")
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, launchOf("box", "home:/home")))
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "box"))
		fixture.WantText(t, s.try(s.relaunch("dev", "")), "created again")
		s.must(s.relaunch("dev", "", "home"))
		s.want("dev", "RUNNING dev.root=first")
	})
}

func TestUpdateInstance_RefusesMounts(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		other := launchOf("other", "far:/far")
		other.Persistent, other.NodeID = true, new("n2")
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, other))
		fixture.WantText(t, s.try(s.update("dev", "new:/new")), "only while it is stopped")
		s.must(s.Fleet.StopInstance(fixture.Ctx, "dev"))
		for mount, text := range map[string]string{
			"far:/far":        "is on node n2",
			"dev.root:/mnt":   "is the root",
			"other.root:/mnt": "other.root",
			"new:/home":       "--remove-volume /home",
			"/etc:/mnt":       "--allow-host-path",
		} {
			fixture.WantText(t, s.try(s.update("dev", mount)), text)
		}
		fixture.WantText(t, s.try(s.update("dev", "", "dev.root")), "cannot be detached")
		fixture.WantText(t, s.try(s.update("dev", "", "typo")), "has no mount")
		s.must(s.Fleet.StopInstance(fixture.Ctx, "other"))
		fixture.WantText(t, s.try(s.update("other", "/srv:/mnt")), "user namespace")

		s.must(s.update("dev", "new:/new"))
		s.Disks.Stalled = model.ReceiveTask
		s.must(s.Moves.StartInstance(fixture.Ctx, model.MoveInstanceInput{ID: "dev", To: "n2"}))
		fixture.WantText(t, s.try(s.update("dev", "", "home")), "is being moved")
	})
}

func TestUpdateInstance_ReleasesAVolumeWithItsContainer(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, launchOf("box", "home:/home:shared")))
		for _, id := range []model.InstanceID{"dev", "box"} {
			s.must(s.Fleet.StopInstance(fixture.Ctx, id))
			s.must(s.update(id, "", "home"))
		}
		fixture.Equal(t, "the data", "first", s.Disks.Volumes[s.Machines[0].UID]["home"])
		fixture.WantText(t, s.try(s.remove("home")), "i-2 releases the detached volume")
		s.must(s.Fleet.StartInstance(fixture.Ctx, "box"))
		s.must(s.remove("home"))
	})
}

func TestRestoreInstance_LeavesSharedAndLaterVolumesAlone(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		in := model.RestoreInstanceInput{ID: "dev"}
		fixture.WantText(t, s.try(s.Restores.RestoreInstance(fixture.Ctx, in)), "dev has no backup")
		s.restartWith("later:/later shared:/shared")
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, launchOf("box", "shared:/shared:shared")))
		s.must(s.Backups.BackUpInstance(fixture.Ctx, "dev"))
		s.restartWith("", "later")
		s.write("dev", "second")
		s.must(s.Backups.BackUpInstance(fixture.Ctx, "dev"))
		s.restartWith("later:/later")
		s.write("dev", "third")

		j, _, err := s.Restores.RestoreInstance(fixture.Ctx, in)
		fixture.NoError(t, err)
		fixture.Equal(t, "the warnings", 2, len(s.RestoreWarnings(j)))
		s.Advance(10 * time.Second)
		s.want("dev", "RUNNING dev.root=second home=second shared=third later=third")
	})
}

func TestRestore_OfATerminatedInstanceHasOneMoment(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.restartWith("taken:/taken")
		s.write("dev", "first")
		s.must(s.Backups.BackUpInstance(fixture.Ctx, "dev"))
		s.write("dev", "second")
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, launchOf("box", "taken:/taken")))
		s.must(s.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "dev.root"}))
		s.must(s.relaunch("dev", "", "taken"))
		s.want("dev", "RUNNING dev.root=first home=first")
		s.want("box", "RUNNING taken=second VOLUME_SHARED")
	})
}
