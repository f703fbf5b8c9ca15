package registry_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// The user of each row needs the volume data, the image web:1 and, where it can, the secret shop/pw, the mounted file
// fileID(1) and a secret of its own.

func dataMount() []model.VolumeMount { return []model.VolumeMount{{Name: "data", Path: "/data"}} }

func usedRuntime() model.Runtime {
	return model.Runtime{
		NamedSecrets: []model.NamedSecret{{Name: "shop/pw"}},
		Secrets:      []model.SecretMount{{Path: "/own", Value: []byte("own")}},
		MountFiles:   []model.FileMount{{Path: "/file", ID: fileID(1)}},
	}
}

func usingFile() model.ApplyProjectInput {
	file := shopFile("db @data", "web")
	file.Apps[0].App.Image, file.Apps[0].App.Runtime = new("web:1"), usedRuntime()
	return file
}

func dumpJob(project string, mounts ...model.VolumeMount) model.JobInput {
	in := tidyJob("")
	in.Project, in.App, in.Image, in.Volumes = project, "", "web:1", mounts
	return in
}

// withResources runs shop/web on n1, which uses none of the resources.
func withResources(t *testing.T, test func(*testing.T, *shop)) {
	inShop(t, nil, func(t *testing.T, s *shop) {
		s.addDataNode(t, 8192)
		s.must(s.SetVolumeBackupKey(ctx, "", false))
		s.putPulled(t, 1)
		setSecret(t, s.Registry, "shop/pw", "swordfish")
		s.acts["tidy"] = "exit 0"
		s.up(shopFile("web"))
		test(t, s)
	})
}

type userCase struct {
	name   string
	create func(*shop)
	// counts lists the operations for which the user counts. It must not count for any other.
	counts string
}

func userCases() map[state.UserKind]userCase {
	deploy := func(s *shop, in model.DeployAppInput) {
		in.Project, in.Replace = "shop", true
		_, err := s.DeployApp(ctx, in)
		wantCode(s.t, err, "")
		s.pass(15 * time.Second)
	}
	return map[state.UserKind]userCase{
		state.AppUser: {"a stopped app", func(s *shop) {
			deploy(s, usingFile().Apps[0].App)
			s.must(s.StopApp(ctx, "shop/db"))
		}, "removeVolume down owner warning drain move backUp recover prune removeImage removeSecret values files"},
		state.VersionUser: {"a pruned app of the former version", func(s *shop) {
			s.up(usingFile())
			file := shopFile("web")
			file.Prune = true
			s.up(file)
		}, "owner warning move prune removeImage values files"},
		state.HistoryUser: {"a release before the previous one", func(s *shop) {
			deploy(s, usingFile().Apps[0].App)
			deploy(s, shopFile("db=second").Apps[0].App)
			deploy(s, shopFile("db=third").Apps[0].App)
		}, "owner warning move prune values files"},
		state.JobUser: {"a job between its runs", func(s *shop) {
			in := dumpJob("shop", dataMount()...)
			in.Secrets = []string{"pw"}
			s.setJob(in)
			s.runJob()
		}, "removeVolume down owner warning drain move backUp recover prune removeImage removeSecret"},
		state.RehearsalUser: {"an update in a rehearsal", func(s *shop) {
			i := s.launch(s.t, model.LaunchInstanceInput{Type: model.Nano, Image: model.DefaultImage, Volumes: dataMount()})
			s.pass(5 * time.Second)
			s.must(s.TerminateInstance(ctx, i.ID))
			s.pass(5 * time.Second)
			s.holdControls()
			s.rehearse(usingFile())
		}, "prune removeImage files"},
		state.InstanceUser: {"an instance", func(s *shop) {
			s.launch(s.t, model.LaunchInstanceInput{Type: model.Nano, Image: "web:1", Volumes: dataMount()})
		}, "removeVolume down restore warning drain prune removeImage"},
		state.ServiceUser: {"a service", func(s *shop) {
			s.must(s.DeployService(ctx, model.DeployServiceInput{
				Name:    "db",
				Type:    new(model.Nano),
				Image:   "web:1",
				Command: []string{"db"},
				Volumes: dataMount(),
				Runtime: usedRuntime(),
			}))
		}, "removeVolume down restore warning drain prune removeImage removeSecret values files"},
	}
}

// isConflict fails for any other error.
func (s *shop) isConflict(_ any, _ int64, err error) bool {
	s.t.Helper()
	if err != nil {
		wantCode(s.t, err, model.Conflict)
	}
	return err != nil
}

// planMoveToN2 first gives the volumes the ids that the nodes of a farm do not report.
func (s *shop) planMoveToN2(project string) *model.ProjectMove {
	registry.Commit(s.t, s.Registry, func(v registry.View, w *registry.Writes) error {
		for n := range v.Nodes() {
			n = n.Clone()
			n.Features = append(slices.Clip(n.Features), model.FeatureVolumeIDs)
			n.VolumeIdentities = nil
			for _, name := range n.Volumes {
				n.VolumeIdentities = append(n.VolumeIdentities, model.VolumeIdentity{Name: name, ID: name, Found: name})
			}
			w.Node(n, "")
		}
		return nil
	})
	m, err := s.Backups().PlanMove(ctx, model.MoveProjectInput{Name: project, To: "n2"})
	s.must(nil, 0, err)
	return m
}

// volumeOperations run an operation each, and report whether the user of the volume has counted.
func volumeOperations() map[string]func(*shop) bool {
	return map[string]func(*shop) bool{
		"removeVolume": func(s *shop) bool { return s.isConflict(s.RemoveVolume(ctx, model.RemoveVolumeInput{Name: "data"})) },
		"down": func(s *shop) bool {
			s.must(s.Versions().Remove(ctx, model.RemoveProjectInput{Name: "shop", Volumes: true}))
			s.pass(20 * time.Second)
			same(s.t, "the removal waits", false, s.applied().Status == model.ProjectRemoving)
			return len(s.allVolumes()) > 0
		},
		"restore": func(s *shop) bool {
			s.must(s.BackUpVolume(ctx, "data"))
			s.pass(2 * time.Second)
			return s.isConflict(s.RestoreVolume(ctx, model.RestoreVolumeInput{Name: "data"}))
		},
		"owner": func(s *shop) bool {
			return strings.Contains(s.Seen(ctx).VolumeOwner(&model.Volume{Name: "data"}), "shop/")
		},
		"warning": func(s *shop) bool {
			plan, err := s.PlanApp(ctx, dataApp("other", "data").App)
			s.must(nil, 0, err)
			return strings.Contains(outcomeText(nil, plan.Warnings), model.WarnVolumeShared)
		},
		"drain": func(s *shop) bool {
			moves, err := s.PlanDrain(ctx, "n1")
			s.must(nil, 0, err)
			return slices.ContainsFunc(moves, func(m *model.Move) bool { return m.Action == model.MoveStay })
		},
		"move": func(s *shop) bool { return len(s.planMoveToN2("shop").Volumes) > 0 },
		"backUp": func(s *shop) bool {
			_, err := s.Backups().BackUpProject(ctx, "shop")
			s.pass(2 * time.Second)
			return !s.isConflict(nil, 0, err) && len(s.disks.backups["data"]) > 0
		},
		"recover": func(s *shop) bool {
			s.must(s.BackUpVolume(ctx, "data"))
			s.pass(2 * time.Second)
			s.lose(0)
			s.recoverShop(s.t, model.RecoverProjectInput{}, "")
			return slices.Contains(s.allVolumes(), "n2 data: saved")
		},
	}
}

// catalogOperations is volumeOperations for images, secrets and files. The server's backup has the FilesInUse.
func catalogOperations() map[string]func(*shop) bool {
	return map[string]func(*shop) bool{
		"prune": func(s *shop) bool {
			s.must(s.PruneImages(ctx, model.PruneImagesInput{}))
			return s.Image("web:1") != nil
		},
		"removeImage": func(s *shop) bool {
			_, _, _, err := s.RemoveImage(ctx, "web:1")
			digests, _ := s.FilesInUse()
			return s.isConflict(nil, 0, err) || len(digests) > 0
		},
		"removeSecret": func(s *shop) bool { return s.isConflict(s.RemoveSecret(ctx, "shop/pw")) },
		"values": func(s *shop) bool {
			return slices.ContainsFunc(slices.Collect(s.View().Objects()), func(o *model.Object) bool { return string(o.Sealed) == "own" })
		},
		"files": func(s *shop) bool {
			_, files := s.FilesInUse()
			same(s.t, "the file is served", len(files) > 0, s.UsesUpload(ctx, fileID(1)))
			return slices.Contains(files, fileID(1))
		},
	}
}

func TestUsers_EveryKindAgainstEveryOperation(t *testing.T) {
	t.Parallel()
	operations := volumeOperations()
	maps.Copy(operations, catalogOperations())
	// These leave the cluster fit for the next one. Each other operation gets its own cluster.
	rounds := [][]string{strings.Fields("owner warning drain values files backUp prune removeSecret move")}
	for name := range operations {
		if !slices.Contains(rounds[0], name) {
			rounds = append(rounds, []string{name})
		}
	}
	for kind := range state.UserKinds {
		c, ok := userCases()[kind]
		if !ok {
			t.Fatalf("the user kind %d has no row in userCases", kind)
		}
		for _, names := range rounds {
			t.Run(c.name+"/"+names[0], func(t *testing.T) {
				withResources(t, func(t *testing.T, s *shop) {
					if names[0] == "down" { // it deletes only the volumes that the project has created
						s.up(shopFile("web @data"))
						s.up(shopFile("web"))
					}
					c.create(s)
					s.pass(10 * time.Second)
					isKind := func(u state.User) bool { return u.Kind == kind }
					same(t, "the row has its kind", true, state.HasUser(s.View(), state.Volume, "data", isKind) ||
						state.HasUser(s.View(), state.MountedFile, fileID(1), isKind))
					same(t, "the volumes", []string{"n1 data: empty"}, s.allVolumes())
					s.disks.volumes[s.nodes[0].UID]["data"] = "saved"
					s.addDataNode(t, 8192)
					s.pass(time.Second)
					for _, name := range names {
						same(t, "it counts for "+name, slices.Contains(strings.Fields(c.counts), name), operations[name](s))
					}
				})
			})
		}
	}
}
