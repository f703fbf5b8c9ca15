package volumes_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// appWithMounts is appFrom, where a volume NAME/SUB has a subpath, and the volume "file" is a mounted file.
func appWithMounts(text string) model.DeployAppInput {
	in := fixture.AppFrom(text)
	given := in.Volumes
	in.Volumes = nil
	for _, m := range given {
		m.Name, m.Subpath, _ = strings.Cut(m.Name, "/")
		if m.Name == "file" {
			in.Runtime.MountFiles = append(in.Runtime.MountFiles, model.FileMount{Path: m.Path, ID: fixture.FileID(1)})
		} else {
			in.Volumes = append(in.Volumes, m)
		}
	}
	return in
}

// With subpaths and mounted files, a plan says which volumes are kept, shared, hidden or left behind, and refuses
// invalid paths.
func TestPlanApp_WithSubpathsAndFiles(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for name, c := range map[string]struct{ before, next, want string }{
		"two paths":            {"db plain v:/a", "db plain v:/a v:/b", "v:/a KEPT, v:/b KEPT"},
		"two paths, 1 warning": {"db plain v:/a v:/b", "db plain v:/a v:/b x2", "v:/a SHARED, v:/b SHARED, VOLUME_SHARED"},
		"another subpath":      {"db plain v/x:/a", "db plain v/y:/a", "v:/a KEPT, v:/a LEFT_BEHIND, VOLUME_LEFT_BEHIND"},
		"databases apart":      {"a/db data v/x:/data", "b/db data v/xy:/data", "v:/data SHARED a/db, VOLUME_SHARED"},
		"databases together":   {"a/db data v/x:/data", "b/db data v/x:/data", "v:/data SHARED a/db, VOLUME_SHARED"},
		"files for a VOLUME":   {"x plain", "db data file:/data", ""},
		"files over data":      {"db data", "db data file:/data", "db-1-data:/data LEFT_BEHIND, VOLUME_LEFT_BEHIND"},
		"a file in data":       {"db data", "db data file:/data/f", "db-1-data:/data KEPT, VOLUME_HIDDEN"},
		"the file again":       {"db data file:/data/f", "db data file:/data/f", "db-1-data:/data KEPT"},
		"a file is left out":   {"db plain file:/a file:/b", "db plain file:/a", "FILE_UNMOUNTED"},
		"a path twice":         {"x plain", "db plain v:/a file:/a", "INVALID"},
		"a file in /proc":      {"x plain", "db plain file:/proc/f", "INVALID"},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
				_, err := f.Apps.DeployApp(fixture.Ctx, appWithMounts(c.before))
				fixture.NoError(t, err)
				f.Advance(15 * time.Second)
				plan, err := f.PlanApp(fixture.Ctx, appWithMounts(c.next))
				if err != nil {
					fixture.WantCode(t, err, model.Code(c.want))
					return
				}
				fixture.Equal(t, "the plan", c.want, fixture.OutcomeText(plan.Volumes, plan.Warnings))
			})
		})
	}
}

// A mounted file stays in use until its release drops out of the kept releases.
func TestMountedFiles_AreKeptAsLongAsTheirRelease(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
		var kept []string
		for n := range model.KeptReleases + 1 {
			in := appWithMounts("web plain file:/f")
			in.Runtime.MountFiles[0].ID = fixture.FileID(n)
			f.MustDeploy(in)
			f.Advance(30 * time.Second)
			kept = append(kept, fixture.FileID(n))
		}
		_, used := f.Catalog.FilesInUse()
		fixture.Equal(t, "the files in use", kept[1:], used)
		fixture.Equal(t, "the use of the oldest two", []bool{false, true}, []bool{f.Catalog.UsesUpload(fixture.Ctx, kept[0]), f.Catalog.UsesUpload(fixture.Ctx, kept[1])})
	})
}

// A transient upload that fills a volume is in use only during the rollout, while the other upload stays in use.
func TestFills_LeaveTheServerAfterTheirRollout(t *testing.T) {
	t.Parallel()
	fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
		in := appWithMounts("web plain data:/data")
		in.Runtime.VolumeFills = []model.VolumeFill{{Volume: "data", IDs: []string{fixture.FileID(0), fixture.FileID(1)}, Transient: 1}}
		uses := func() []bool {
			return []bool{f.Catalog.UsesUpload(fixture.Ctx, fixture.FileID(0)), f.Catalog.UsesUpload(fixture.Ctx, fixture.FileID(1))}
		}
		f.MustDeploy(in)
		fixture.Equal(t, "during the rollout", []bool{true, true}, uses())
		f.Advance(30 * time.Second)
		fixture.Equal(t, "after it", []bool{true, false}, uses())
		_, needed := f.Catalog.FilesInUse()
		fixture.Equal(t, "the files to repair and back up", []string{fixture.FileID(0)}, needed)
	})
}

// A subpath, a volume at two paths or a mount below /run is not placed on a node with an older agent.
func TestExtendedMounts_NeedANewerAgent(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Dir: t.TempDir()})
	node := fixture.NodeInput("a", 4, 4096)
	node.Features = slices.DeleteFunc(model.Features(), func(f string) bool { return f == model.FeatureExtendedMounts })
	_, err := w.NodeSync.RegisterNode(fixture.Ctx, node)
	fixture.NoError(t, err)
	for mounts, want := range map[string]model.Code{
		"v:/a w:/running": "", "v/x:/a": model.NoCapacity, "v:/a v:/b": model.NoCapacity, "v:/run/a": model.NoCapacity,
	} {
		in := model.LaunchInstanceInput{Type: model.Nano, Image: model.DefaultImage, Volumes: appWithMounts("a b " + mounts).Volumes}
		_, _, err := w.Fleet.LaunchInstance(fixture.Ctx, in)
		fixture.WantCode(t, err, want)
	}
}
