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

var resident = regexp.MustCompile(`VmRSS:\s*(\d+) kB`)

// memory returns the resident memory in MiB.
func (p process) memory() float64 {
	status := must(os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Process.Pid)))
	return must(strconv.ParseFloat(string(resident.FindSubmatch(status)[1]), 64)) / 1024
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
