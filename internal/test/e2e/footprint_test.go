package e2e_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// footprint is what processes of muster and systemd-nspawn use, by their names.
type footprint struct {
	mebibytes map[string]float64 // private memory, with their share of programs in /run
	cpu       time.Duration      // so far, including threads and children that have ended
}

func (f footprint) total() (mebibytes float64) {
	for _, n := range f.mebibytes {
		mebibytes += n
	}
	return mebibytes
}

func (f footprint) String() string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(f.mebibytes)) {
		parts = append(parts, fmt.Sprintf("%s %.1f", name, f.mebibytes[name]))
	}
	return strings.Join(parts, ", ")
}

// measureFootprint measures the server, an agent and all that they have started, except the apps.
func (s *pathSite) measureFootprint(l *lightNode) footprint {
	f := footprint{mebibytes: map[string]float64{}}
	ours := func(p testproc.Process) bool { return p.PID == s.server.Process.Pid || p.PID == l.agent.Process.Pid }
	for _, pid := range testproc.Tree(ours) {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		fields := strings.Fields(string(stat))
		if len(fields) < 17 || fields[1] == "(busybox)" {
			continue
		}
		for _, text := range fields[13:17] {
			ticks, _ := strconv.Atoi(text)
			f.cpu += time.Duration(ticks) * 10 * time.Millisecond
		}
		memory, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
		for line := range strings.Lines(string(memory)) {
			if words := strings.Fields(line); words[0] == "Pss_Anon:" || words[0] == "Pss_Shmem:" {
				kb, _ := strconv.ParseFloat(words[1], 64)
				f.mebibytes[strings.Trim(fields[1], "()")] += kb / 1024
			}
		}
	}
	return f
}

// TestFootprint measures a machine with the server and idle apps. Only an idle machine is held to the limit of CPU.
func TestFootprint(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	t.Setenv("GOGC", "")
	s := newPathSite(t, "", "")
	l, peer := s.light[0], s.light[1]
	s.stopServer()
	s.startServerWith("--encrypt-paths", "--unhealthy-after", "30s") // the default
	s.startAgent(l, "--cpus", "8", "--memory", "4096")
	s.await(l, 1)
	busybox, err := os.ReadFile(l.state + "/images/minimal/bin/busybox")
	check(t, err)
	image, _ := ocitest.Layout(t, ocitest.Image{
		Config: map[string]any{"Cmd": []string{"/busybox", "httpd", "-f", "-p", "8080"}},
		Layers: [][]byte{ocitest.Layer(t, ocitest.File("busybox", string(busybox)))},
	})
	s.mustCLI("image", "import", "web", image)
	deploy := func(n int, flags ...string) {
		const settings = "--image web --cpus 0.1 --memory 32M --port 8080 --stable-for 0s --drain-for 0s --stop-grace 1s --wait"
		name := fmt.Sprint("web", n)
		s.mustCLI(slices.Concat([]string{"deploy", name}, strings.Fields(settings), flags)...)
		t.Cleanup(func() { s.mustCLI("app", "remove", name) })
	}
	for n := range 30 {
		deploy(n)
	}
	time.Sleep(20 * time.Second)
	before := s.measureFootprint(l)
	time.Sleep(time.Minute)
	thirty := s.measureFootprint(l)
	percent := 100 * (thirty.cpu - before.cpu).Minutes()
	t.Logf("30 apps: %.2f %% of a core, %.0f MiB: %s", percent, thirty.total(), thirty)
	if percent > 2 && flag.Lookup(idleMachine).Value.String() == "true" {
		t.Error("want at most 2 % of a core")
	}

	for n := 30; n < 50; n++ {
		deploy(n, "--host", fmt.Sprintf("web%d.%s", n, ingressHost))
	}
	s.startAgent(peer)
	s.await(peer, 1)
	s.awaitPath(l, peer, "WireGuard")
	time.Sleep(20 * time.Second)
	fifty := s.measureFootprint(l)
	t.Logf("50 apps, ingress and tunnel: %.0f MiB: %s", fifty.total(), fifty)
	if fifty.total() >= 350 {
		t.Error("want less than 350 MiB")
	}
	for _, name := range []string{"muster", "muster-net", "muster-ingress", "muster-shim", "muster-init", "systemd-nspawn"} {
		if fifty.mebibytes[name] == 0 {
			t.Errorf("no process %s was measured", name)
		}
	}
}
