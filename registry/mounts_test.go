package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// appWithMounts is appFrom, where a volume NAME/SUB has a subpath, and the volume "file" is a mounted file.
func appWithMounts(text string) model.DeployAppInput {
	in := appFrom(text)
	given := in.Volumes
	in.Volumes = nil
	for _, m := range given {
		m.Name, m.Subpath, _ = strings.Cut(m.Name, "/")
		if m.Name == "file" {
			in.Runtime.MountFiles = append(in.Runtime.MountFiles, model.FileMount{Path: m.Path, ID: fileID(1)})
		} else {
			in.Volumes = append(in.Volumes, m)
		}
	}
	return in
}

func fileID(n int) string { return fmt.Sprintf("%064x", n) }

func TestPlanApp_WithSubpathsAndFiles(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, next, want string }{
		"two paths":            {"db plain v:/a", "db plain v:/a v:/b", "v:/a KEPT, v:/b KEPT"},
		"two paths, 1 warning": {"db plain v:/a v:/b", "db plain v:/a v:/b x2", "v:/a SHARED, v:/b SHARED, VOLUME_SHARED"},
		"another subpath":      {"db plain v/x:/a", "db plain v/y:/a", "v:/a KEPT, v:/a LEFT_BEHIND, VOLUME_LEFT_BEHIND"},
		"databases apart":      {"a/db data v/x:/data", "b/db data v/xy:/data", "v:/data SHARED a/db, VOLUME_SHARED"},
		"databases together":   {"a/db data v/x:/data", "b/db data v/x:/data", "CONFLICT"},
		"files for a VOLUME":   {"x plain", "db data file:/data", ""},
		"files over data":      {"db data", "db data file:/data", "db-1-data:/data LEFT_BEHIND, VOLUME_LEFT_BEHIND"},
		"a file in data":       {"db data", "db data file:/data/f", "db-1-data:/data KEPT, VOLUME_HIDDEN"},
		"the file again":       {"db data file:/data/f", "db data file:/data/f", "db-1-data:/data KEPT"},
		"a file is left out":   {"db plain file:/a file:/b", "db plain file:/a", "FILE_UNMOUNTED"},
		"a path twice":         {"x plain", "db plain v:/a file:/a", "INVALID"},
		"a file in /proc":      {"x plain", "db plain file:/proc/f", "INVALID"},
	} {
		t.Run(name, func(t *testing.T) {
			withImages(t, func(t *testing.T, f *farm) {
				_, err := f.DeployApp(ctx, appWithMounts(c.before))
				wantCode(t, err, "")
				f.pass(15 * time.Second)
				plan, err := f.PlanApp(ctx, appWithMounts(c.next))
				if err != nil {
					wantCode(t, err, model.Code(c.want))
					return
				}
				same(t, "the plan", c.want, outcomeText(plan.Volumes, plan.Warnings))
			})
		})
	}
}

func TestMountedFiles_AreKeptAsLongAsTheirRelease(t *testing.T) {
	t.Parallel()
	withImages(t, func(t *testing.T, f *farm) {
		var kept []string
		for n := range model.KeptReleases + 1 {
			in := appWithMounts("web plain file:/f")
			in.Runtime.MountFiles[0].ID = fileID(n)
			f.deployApp(in)
			f.pass(30 * time.Second)
			kept = append(kept, fileID(n))
		}
		_, used := f.FilesInUse()
		same(t, "the files in use", kept[1:], used)
		same(t, "the use of the oldest two", []bool{false, true}, []bool{f.UsesUpload(ctx, kept[0]), f.UsesUpload(ctx, kept[1])})
	})
}

func TestExtendedMounts_NeedANewerAgent(t *testing.T) {
	t.Parallel()
	w := open(t, setup{dir: t.TempDir()})
	node := nodeInput("a", 4, 4096)
	node.Features = slices.DeleteFunc(model.Features(), func(f string) bool { return f == model.FeatureExtendedMounts })
	_, err := w.RegisterNode(ctx, node)
	wantCode(t, err, "")
	for mounts, want := range map[string]model.Code{
		"v:/a w:/running": "", "v/x:/a": model.NoCapacity, "v:/a v:/b": model.NoCapacity, "v:/run/a": model.NoCapacity,
	} {
		in := model.LaunchInstanceInput{Type: model.Nano, Image: model.DefaultImage, Volumes: appWithMounts("a b " + mounts).Volumes}
		_, _, err := w.LaunchInstance(ctx, in)
		wantCode(t, err, want)
	}
}
