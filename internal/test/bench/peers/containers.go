package main

import (
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// containersEnv has the working directory of the process that measures containers.
const containersEnv = "PEERS_CONTAINERS"

const (
	launchesEachRound, replicas = 7, 10
	// Both engines run this program with these limits, in a network namespace on a bridge.
	program = "httpd -f -p 8080"
	limits  = "--cpus 0.05 --memory 32M"
)

// runContainersIsolated runs this program again with its own network, mounts and processes, which all end with it.
func runContainersIsolated() {
	if _, err := exec.LookPath("podman"); err != nil || os.Geteuid() != 0 {
		fmt.Fprintln(os.Stderr, "left out: launches beside podman, which need root and podman")
		return
	}
	dir := must(os.MkdirTemp("/var/tmp", "peers"))
	defer os.RemoveAll(dir)
	defer removeCgroups(filepath.Base(dir))
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // it ends the child, and this process cleans up
	// The shell is process 1, and reaps orphans.
	args := []string{"--net", "--pid", "--kill-child", "--mount-proc", "sh", "-c", `"$@"; exit`, "sh"}
	cmd := exec.Command("unshare", slices.Concat(args, []string{must(os.Executable())}, os.Args[1:])...)
	cmd.Env = []string{containersEnv + "=" + dir, "HOME=" + dir, "PATH=" + os.Getenv("PATH") + ":/usr/sbin"}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	check(cmd.Run())
}

// removeCgroups removes the cgroups whose path contains a name.
func removeCgroups(name string) {
	var found []string
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && strings.Contains(path, "/"+name) {
			found = append(found, path)
		}
		return nil
	})
	for _, path := range slices.Backward(found) {
		check(os.Remove(path))
	}
}

// execute runs a command whose arguments have no spaces, and returns the milliseconds that it took.
func execute(format string, values ...any) float64 {
	words := strings.Fields(fmt.Sprintf(format, values...))
	began := time.Now()
	if said, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		check(fmt.Errorf("%v: %w: %s", words, err, said))
	}
	return time.Since(began).Seconds() * 1000
}

// measureContainers lets muster and podman run the same image, and prints their table.
func measureContainers(s settings, dir string) {
	s.bin = must(filepath.Abs(s.bin))
	if s.profile != "" {
		s.profile = must(filepath.Abs(s.profile))
	}
	check(os.Symlink(filepath.Join(s.bin, "muster"), filepath.Join(dir, "muster")))
	check(os.Chdir(dir))
	for _, shared := range []string{"/run", "/var/lib", "/dev/shm"} { // hides the machine's systemd and engines
		check(syscall.Mount("tmpfs", shared, "tmpfs", 0, ""))
	}
	execute("ip link set lo up")
	podman, podmanRun := preparePodman(dir)
	dev := startDev(dir)
	defer dev.stop()

	if s.jobs.MatchString("checked") { // first, while the server's memory holds nothing else
		checked := &table{}
		measureCheckedServices(checked, dev, s, dir)
		checked.print(os.Stdout)
	}
	results := &table{}
	if s.jobs.MatchString("build") { // before the jobs that leave containers running
		measureBuilds(results, dev, podman, s.rounds)
	}
	if s.jobs.MatchString("ephemeral") {
		measureEphemeralRuns(results, podmanRun, s.rounds*launchesEachRound)
	}
	if s.jobs.MatchString("log") {
		measureLogs(results, dev, podman, podmanRun, s.rounds)
	}
	if s.jobs.MatchString("launch") {
		measureLaunches(results, podmanRun, s.rounds*launchesEachRound)
	}
	if s.jobs.MatchString("outage") {
		measureOutages(results, podman, podmanRun, s.rounds*launchesEachRound)
	}
	results.print(os.Stdout)
}

// measureLaunches records the memory beside replicas, and the time of a launch.
func measureLaunches(results *table, podmanRun string, launches int) {
	measureOverhead(results, "muster", func() {
		execute("./muster deploy web --image web --replicas %d %s --port 8080 --wait -- %s", replicas, limits, program)
	})
	measureOverhead(results, "podman", func() {
		for range replicas {
			execute("%s %s web %s", podmanRun, limits, program)
		}
	})
	times := map[string][]float64{}
	for n := range launches {
		const roomy = "--cpus 1 --memory 64M" // a low limit would throttle the start
		times["muster"] = append(times["muster"],
			execute("./muster instance launch --name once%d --image web %s --wait -- %s", n, roomy, program))
		execute("./muster instance terminate once%d --wait", n)
		times["podman"] = append(times["podman"], execute("%s %s web %s", podmanRun, roomy, program))
	}
	for engine, all := range times {
		results.add("launch by the command line", engine, "%.0f ms, at best %.0f", median(all), slices.Min(all))
	}
}

// measureEphemeralRuns records the time from the start of a command line until it exits with the code of its command.
func measureEphemeralRuns(results *table, podmanRun string, runs int) {
	const roomy = "--cpus 1 --memory 64M" // a low limit would throttle the start
	engines := map[string]string{
		"muster": "./muster instance launch --image web " + roomy + " --ephemeral --attach -i --",
		"podman": strings.Replace(podmanRun, "--detach", "--rm -i", 1) + " " + roomy + " web",
	}
	data := make([]byte, 100_000_000)
	_, _ = rand.Read(data)
	check(os.WriteFile("data", data, 0o600))
	for engine, run := range engines {
		check(os.WriteFile(engine+".sh", []byte(run+" cat <data | cmp - data"), 0o600))
	}
	once, piped := map[string][]float64{}, map[string][]float64{}
	for range runs {
		for engine, run := range engines {
			once[engine] = append(once[engine], execute("%s true", run))
			piped[engine] = append(piped[engine], execute("sh %s.sh", engine))
		}
	}
	for _, engine := range []string{"muster", "podman"} {
		const format = "%.0f ms, at best %.0f"
		results.add("run `true` once, until its exit code", engine, format, median(once[engine]), slices.Min(once[engine]))
		results.add("pipe 100 MB through `cat`", engine, format, median(piped[engine]), slices.Min(piped[engine]))
	}
}

// preparePodman builds the image web, saves it in the directory image, and returns podman with its flags, and
// the command that starts a container.
func preparePodman(dir string) (podman, run string) {
	execute("install -D /bin/busybox files/bin/httpd")
	execute("ln -s httpd files/bin/sh")
	execute("ln -s httpd files/bin/true")
	execute("ln -s httpd files/bin/cat")
	execute("tar -cf files.tar -C files .")
	podman = "podman --root " + dir + "/podman --storage-driver overlay --runtime runc --cgroup-manager cgroupfs " +
		"--events-backend file --network-config-dir " + dir + "/networks"
	execute("%s import --change ENV=PATH=/bin files.tar web", podman)
	execute("%s save --format oci-dir --output image web", podman)
	return podman, podman + " run --detach --pull never --log-driver k8s-file --ulimit nofile=1024 --ulimit nproc=4096 " +
		"--cgroup-parent /" + filepath.Base(dir) + "podman"
}

// startDev starts a server with an agent, and imports the image.
func startDev(dir string) process {
	dev := start(exec.Command("./muster", "dev", "--data-dir", filepath.Join(dir, "dev"),
		"--cgroup-prefix", filepath.Base(dir), "--default-registry", "none", "--acme-directory", "none"), dir)
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if nodes, _ := exec.Command("./muster", "node", "list").Output(); strings.Contains(string(nodes), " HEALTHY") {
			break
		}
		if time.Since(began) > time.Minute {
			check(fmt.Errorf("muster dev does not start: %s", must(os.ReadFile("log"))))
		}
	}
	execute("./muster image import web ./image")
	return dev
}

// measureOverhead records the private memory of the processes that deploy leaves running, except the program itself.
func measureOverhead(results *table, engine string, deploy func()) {
	before := must(filepath.Glob("/proc/[0-9]*"))
	deploy()
	time.Sleep(3 * time.Second)
	var memory, processes, programs float64
	for _, p := range must(filepath.Glob("/proc/[0-9]*")) {
		switch name, _ := os.ReadFile(p + "/comm"); {
		case slices.Contains(before, p):
		case string(name) == "httpd\n":
			programs++
		default:
			memory += mebibytes(p+"/smaps_rollup", "Pss_Anon")
			processes++
		}
	}
	if programs < replicas {
		check(fmt.Errorf("%s runs %.0f of %d replicas", engine, programs, replicas))
	}
	results.add("private memory beside a replica", engine, "%.1f MiB, processes: %.0f",
		memory/replicas, processes/replicas)
}
