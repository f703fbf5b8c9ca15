package e2e_test

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// TestEphemeral_ManyLeaveNothing runs many ephemeral instances through the queue of one node. Each result arrives once,
// and the node is left as it was. Only the full load waits for the kept logs to expire.
func TestEphemeral_ManyLeaveNothing(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := newCloud(t)
	const warmUp = 50 // jobs after which the agent has its working set
	c.runJobs("warm-up", warmUp)
	c.until("nothing is left of the warm-up", func() bool { return len(c.leftovers()) == 0 })
	before := usageOfProcess(t, c.agent.Process.Pid)

	jobs, began := load.Size(100, 1000), time.Now()
	c.runJobs("measured", jobs)
	t.Logf("%d jobs took %s", jobs, time.Since(began).Round(time.Second))

	c.until("nothing is left", func() bool { return len(c.leftovers()) == 0 })
	if !load.IsFull() {
		return
	}
	keptLogs := func() int {
		files, err := os.ReadDir(filepath.Join(c.dir, "agent", "kept-logs"))
		check(t, err)
		return len(files)
	}
	<-time.After(model.EphemeralLogTTL)
	c.until("the logs have expired", func() bool { return keptLogs() == 0 })
	after := usageOfProcess(t, c.agent.Process.Pid)
	t.Logf("the agent used %+v before, and %+v afterwards", before, after)
	const spareKiB, spareFiles = 8 << 10, 8
	if after.MemoryKiB > before.MemoryKiB+spareKiB || after.OpenFiles > before.OpenFiles+spareFiles {
		t.Error("the agent has grown")
	}
	if files := c.filesOfInstances(); len(files) > 0 {
		t.Errorf("%d files are left, such as %s", len(files), files[0])
	}
	node, err := c.api.Node(t.Context(), "e2e")
	check(t, err)
	if node.Allocated != (model.Capacity{}) || node.Free.Instances != addressesOfNode {
		t.Errorf("the node has reserved %+v, and %d free addresses", node.Allocated, node.Free.Instances)
	}
}

const addressesOfNode = 253

// runJobs queues instances that print and exit with their number, and expects one event with each result.
func (c *cloud) runJobs(pool string, count int) {
	t := c.t
	t.Helper()
	filter := &model.InstanceFilter{Labels: model.Map{"pool": pool}, Status: []model.InstanceStatus{model.Terminated}}
	since := firstEvent(t, c.api, filter, "", model.EventSynced).Cursor
	waiting := map[model.InstanceID]int{}
	for number := range count {
		instance, err := c.api.LaunchInstance(t.Context(), model.LaunchInstanceInput{
			Type:      model.Small,
			Ephemeral: true,
			Queue:     true,
			Labels:    filter.Labels,
			Command:   []string{"sh", "-c", fmt.Sprintf("echo %d; exit %d", number, number%100)},
		})
		check(t, err)
		waiting[instance.ID] = number
		c.short, _, _ = strings.Cut(cmp.Or(instance.Machine, c.short), "-")
	}
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit+time.Duration(count)*time.Second)
	defer cancel()
	err := c.api.WatchInstances(ctx, filter, client.WatchOptions{Since: since}, func(e client.Event) error {
		if e.Instance == nil {
			return nil
		}
		number, isAwaited := waiting[e.Instance.ID]
		hasCode := e.Instance.ExitCode != nil && *e.Instance.ExitCode == number%100
		if !isAwaited || !hasCode || e.Instance.Output != fmt.Sprintln(number) {
			t.Errorf("job %d, awaited: %t, has ended as %+v", number, isAwaited, e.Instance)
		}
		delete(waiting, e.Instance.ID)
		if len(waiting) == 0 {
			cancel()
		}
		return nil
	})
	if len(waiting) > 0 {
		t.Fatalf("%d results are missing: %v", len(waiting), err)
	}
}

// filesOfInstances returns the paths in the agent's state directory that are named after an instance.
func (c *cloud) filesOfInstances() (paths []string) {
	check(c.t, filepath.WalkDir(filepath.Join(c.dir, "agent"), func(path string, _ fs.DirEntry, err error) error {
		if strings.Contains(filepath.Base(path), c.short+"-i-") {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

type processUsage struct{ MemoryKiB, OpenFiles int }

// usageOfProcess returns the private memory and the open files of a process.
func usageOfProcess(t *testing.T, pid int) processUsage {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	check(t, err)
	memory, err := strconv.Atoi(string(regexp.MustCompile(`RssAnon:\s+(\d+)`).FindSubmatch(status)[1]))
	check(t, err)
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	check(t, err)
	return processUsage{MemoryKiB: memory, OpenFiles: len(files)}
}
