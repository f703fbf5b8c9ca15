package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// process is a running server.
type process struct{ *exec.Cmd }

func start(cmd *exec.Cmd, dir string) process {
	logs := must(os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))
	defer logs.Close()
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = logs, logs, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(cmd.Start())
	return process{cmd}
}

func (p process) stop() {
	check(p.Process.Signal(syscall.SIGTERM))
	_ = p.Wait() // etcd ends by the signal
}

// cpu returns the CPU time of all threads, in user and kernel mode.
func (p process) cpu() time.Duration {
	var t unix.Timespec
	check(unix.ClockGettime(int32(^p.Process.Pid<<3|2), &t)) // as clock_getcpuclockid does
	return time.Duration(t.Nano())
}

// quiet waits until the server has done the work that follows its answers, and returns its CPU time.
func (p process) quiet() time.Duration {
	const step = 100 * time.Millisecond
	for before := p.cpu(); ; {
		time.Sleep(step)
		now := p.cpu()
		if now-before < step/10 {
			return now
		}
		before = now
	}
}

// mebibytes returns a field of a file in /proc/PID, or 0 if the process has ended.
func mebibytes(file, field string) float64 {
	text, _ := os.ReadFile(file)
	found := regexp.MustCompile(field + `:\s*(\d+) kB`).FindSubmatch(text)
	if found == nil {
		return 0
	}
	return must(strconv.ParseFloat(string(found[1]), 64)) / 1024
}

// memory returns the resident memory in MiB, and the part of it that no file backs.
func (p process) memory() (resident, private float64) {
	status := fmt.Sprintf("/proc/%d/status", p.Process.Pid)
	return mebibytes(status, "VmRSS"), mebibytes(status, "RssAnon")
}

// evict drops a program from the page cache, as after a boot. The kernel may keep a file that was just written in huge
// pages, and then counts all of it as resident, whatever the process uses.
func evict(program string) {
	f := must(os.Open(program))
	defer f.Close()
	check(f.Sync())
	check(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
}

func freePorts() (ports [2]int) {
	for k := range ports {
		l := must(net.Listen("tcp", "127.0.0.1:0"))
		defer l.Close()
		ports[k] = l.Addr().(*net.TCPAddr).Port
	}
	return ports
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }
