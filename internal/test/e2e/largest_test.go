package e2e_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// largestApp returns an app file with as many variables, labels, mounts and ports as are allowed.
func largestApp() string {
	var file strings.Builder
	list := func(key string, count int, line func(int) string) {
		fmt.Fprintf(&file, "%s:\n", key)
		for i := range count {
			fmt.Fprintf(&file, "  %s\n", line(i))
		}
	}
	file.WriteString(`name: 2fauth
stableFor: 0s
command: [sh, -c, 'echo $(env | grep -c ^SETTING_) variables, $(grep -c " /data/" /proc/mounts) mounts; exec httpd -f']
`)
	list("env", model.MaxEnvEntries, func(i int) string { return fmt.Sprintf("SETTING_%s: v%090d", rand.Text(), i) })
	list("labels", model.MaxMapEntries, func(i int) string { return fmt.Sprintf("label-%d: v%0200d", i, i) })
	list("volumes", model.MaxVolumeMounts, func(i int) string { return fmt.Sprintf("- volume-%d:/data/%d", i, i) })
	list("ports", model.MaxPorts, func(i int) string { return fmt.Sprintf("- %d:%d", 10000+2*i, 80+2*i) })
	return file.String()
}

// TestLargestApp follows the largest app through request, report and the restore of an older database, with the default
// settings of server and agent.
func TestLargestApp(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	g := &twoMachines{gated: newGated(t)}
	g.listen()
	g.agent(hostServer)
	awaitNode := func() {
		until(t, "the node is there", func() bool { return strings.Contains(g.muster("node", "list"), " HEALTHY") })
	}
	awaitNode()
	g.end()
	data, backup := filepath.Join(g.dir, "server"), filepath.Join(g.dir, "backup")
	command(t, "cp", "-a", data, backup)
	g.listen()
	awaitNode()

	file := filepath.Join(g.dir, "app.yaml")
	check(t, os.WriteFile(file, []byte(largestApp()), 0o600))
	g.muster("deploy", "--file", file, "--plan")
	g.muster("deploy", "--file", file, "--wait")
	says(t, g.muster("logs", "2fauth"), fmt.Sprintf("%d variables, %d mounts", model.MaxEnvEntries, model.MaxVolumeMounts))

	g.end()
	check(t, os.RemoveAll(data))
	command(t, "cp", "-a", backup, data)
	g.listen()
	until(t, "the node has returned the replica", func() bool { return g.services()["2fauth-1"].Status == "UNKNOWN" })
	if n := strings.Count(g.muster("service", "show", "2fauth-1", "-o", "json"), `"SETTING_`); n != model.MaxEnvEntries {
		t.Errorf("the restored server knows %d variables", n)
	}
}
