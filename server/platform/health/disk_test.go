package health_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

const mebibyte = 1 << 20

// If a node's disk is nearly full, why says what can be deleted, and how much that frees: unused images, and the copies
// that restores have kept. It does not offer a copy that has newer data than its volume.
func TestDisk_TheAdviceNamesWhatCanBeDeleted(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.runWebAppWithVolumes(t, "data") // on n1
		copies := []model.KeptVolume{
			{Name: "data.a", Node: "n1"},
			{Name: "data.b", Node: "n1"},
			{Name: "data.newer", Node: "n1", LeftBy: model.OperationRecovery}, // so it may have newer data
		}
		for _, kept := range copies {
			cluster.putVolumeOnDisk("n1", kept.Name, "any content")
		}
		cluster.editVolumeRecord("data", func(record *model.VolumeRecord) { record.Kept = copies })
		// The node has measured only one of the copies.
		cluster.Disks.Directories = []model.VolumeDirectory{{Name: "data.a", Size: new(int64(7 * mebibyte))}}
		storeUnusedImagesOf32MiB(cluster)

		cluster.keepReportingConditions(t, "n1",
			model.NodeConditionInput{
				Code:          model.DiskFull,
				Message:       "full",
				ReasonCode:    model.BecauseNoSpace,
				ReasonSubject: "/",
			})
		cluster.RunFor(15 * time.Second)

		why := whyText(t, cluster, "n1")
		wantContains(t, why, "WARNING")
		wantContains(t, why, "images take 32 MiB", "muster image prune --all")
		wantContains(t, why, "take at least 7 MiB", "muster volume remove data.a data.b")
		wantNotContains(t, why, "data.newer")
	})
}

// storeUnusedImagesOf32MiB stores two images, which share a layer of 30 MiB and have 1 MiB each of their own.
func storeUnusedImagesOf32MiB(cluster *testCluster) {
	for _, digit := range []string{"1", "2"} {
		layers := []model.ImageLayer{{Digest: "base", Size: 30 * mebibyte}, {Digest: digit, Size: mebibyte}}
		storeImage(cluster,
			model.Image{Name: "web-" + digit, Digest: fixture.Digest(digit), OCI: &model.OCIImage{Layers: layers}})
	}
}

// A node's disk that is nearly full is a warning. The problem becomes critical when the space is exhausted, and why
// gives a command that finds the largest directories.
func TestDisk_BecomesCriticalWhenItsSpaceIsExhausted(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		full := model.NodeConditionInput{
			Code:          model.DiskFull,
			Message:       "full",
			ReasonCode:    model.BecauseNoSpace, // nearly full
			ReasonSubject: "/",
		}
		cluster.keepReportingConditions(t, "n1", full)
		cluster.RunFor(15 * time.Second)
		fixture.Equal(t, "the severity at first", model.SeverityWarning,
			openProblems(t, cluster, model.DiskFull)[0].Severity)

		full.ReasonCode = model.BecauseSpaceExhausted // completely full
		cluster.keepReportingConditions(t, "n1", full)
		cluster.RunFor(15 * time.Second)

		fixture.Equal(t, "the severity", model.SeverityCritical, openProblems(t, cluster, model.DiskFull)[0].Severity)
		wantContains(t, whyText(t, cluster, "n1"), "CRITICAL", `du -xhd3 "$(stat -Lc %m /)"`)
	})
}

// If the server's own disk is low, one of the fixes says how much the unused images take.
func TestDisk_TheAdviceForTheServerNamesUnusedImages(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		storeUnusedImagesOf32MiB(cluster)

		causeProblem(t, cluster, "DISK_LOW") // the server's disk has no free space

		problem := runUntilProblem(t, cluster, "DISK_LOW")
		wantContains(t, problem.Remedies[1].Text, "images take 32 MiB")
	})
}

// If volumes take only a small part of a node's full disk, other programs fill it. why gives both sizes, and a command
// that finds the rest. It does not advise deleting an empty copy, which would free nothing.
func TestAdvice_OthersFillTheDisk(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.runWebAppWithVolumes(t, "data")
		// The volume data takes 7 MiB of the 990 MiB in use on n1. A restore has kept the empty copy data.empty.
		cluster.editVolumeRecord("data", func(record *model.VolumeRecord) {
			record.Kept = []model.KeptVolume{{Name: "data.empty", Node: "n1"}}
		})
		cluster.putVolumeOnDisk("n1", "data", "any content")
		cluster.putVolumeOnDisk("n1", "data.empty", "")
		cluster.Disks.Directories = []model.VolumeDirectory{
			{Name: "data", Size: new(int64(7 * mebibyte))},
			{Name: "data.empty", Size: new(int64(0))},
		}

		cluster.sendHeartbeat(t, "n1", model.HeartbeatInput{
			Conditions: &[]model.NodeConditionInput{{
				Code:          model.DiskFull,
				Message:       "full",
				ReasonCode:    model.BecauseNoSpace,
				ReasonSubject: "/var/lib/muster",
			}},
			Usage: &model.UsageInput{Hardware: &model.Hardware{DiskMB: 1000, DiskUsedMB: 990}},
		})
		cluster.RunFor(15 * time.Second)

		why := whyText(t, cluster, "n1")
		wantContains(t, why, "take at least 7 MiB of the 990 MiB in use", `du -xhd3 "$(stat -Lc %m /var/lib/muster)"`)
		wantNotContains(t, why, " 0 MiB", "data.empty")
	})
}

// If the server's disk is low, the problem says how much of it the server's own files take. If that is little, the
// first fix is a command that finds the rest.
func TestAdvice_OthersFillTheDiskOfTheServer(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		dataDir := cluster.Dir
		// The server's own files take about 20 MiB of a full disk of 1024 MiB.
		fixture.NoError(t, os.WriteFile(filepath.Join(dataDir, "image"), make([]byte, 20*mebibyte), 0o600))

		fullDisk := model.Disk{Path: dataDir, Size: 1024 * mebibyte, Free: 0}
		cluster.restartServerWith(func(r *registry.Registry) {
			r.Store = storeOnDisk{Store: r.Store.(*store.Store), disk: fullDisk}
		})

		problem := runUntilProblem(t, cluster, "DISK_LOW")
		reasons := fmt.Sprint(problem.Because)
		wantContains(t, reasons, "the server's own files take", "of the 1024 MiB in use")
		wantNotContains(t, reasons, "less than") // the wording for a size too small to state
		fixture.Equal(t, "the first fix", `du -xhd3 "$(stat -Lc %m `+dataDir+`)" | sort -h`,
			problem.Remedies[0].Command)
	})
}

// storeOnDisk is a real store that reports a given disk.
type storeOnDisk struct {
	*store.Store
	disk model.Disk
}

func (s storeOnDisk) CheckDisk(context.Context) (model.Disk, error) { return s.disk, nil }
