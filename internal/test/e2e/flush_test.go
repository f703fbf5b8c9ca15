package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/model"
)

// A server flushes SQLite's log between the arrival of a write and its answer. It uses fdatasync, because fsync would
// also wait for the time stamp of the file.
func TestCommit_IsFlushedBeforeItsAnswer(t *testing.T) {
	net, data, traces := newNetwork(t, 0), t.TempDir(), t.TempDir()
	server := net.start(hostServer, testproc.NewLog(t), "server", "--data-dir", data, "--acme-directory", "none")
	api, err := client.New(client.Options{Key: firstKey(t, data), Transport: net.transport(hostServer)})
	must(t, err)
	defer api.Close()
	until(t, "the server answers", func() bool {
		_, err := api.ServerInfo(t.Context())
		return err == nil
	})
	tracer := traceSyncs(t, server.Process.Pid, filepath.Join(traces, "server"))

	type write struct{ sent, answered time.Time }
	writes := make([]write, 50)
	for k := range writes {
		entry := model.RegisterInput{Cluster: "test", Protocol: "http", Service: fmt.Sprint("s", k), Address: "127.0.0.1"}
		writes[k].sent = time.Now()
		_, err := api.Register(t.Context(), entry)
		writes[k].answered = time.Now()
		must(t, err)
	}
	must(t, tracer.Process.Signal(syscall.SIGINT))
	_ = tracer.Wait() // it ends by the signal

	flushes := readFlushesOfLog(t, traces)
	for k, write := range writes {
		isDuringWrite := func(f flush) bool { return f.began.After(write.sent) && f.ended.Before(write.answered) }
		if !slices.ContainsFunc(flushes, isDuringWrite) {
			t.Errorf("write %d was answered without a flush", k)
		}
	}
	calls := map[string]int{}
	for _, f := range flushes {
		calls[f.call]++
	}
	t.Logf("%d writes caused %v", len(writes), calls)
	if calls["fsync"] > 0 {
		t.Errorf("the log was flushed by %v, want only fdatasync", calls)
	}
}

// traceSyncs attaches strace to a process. Until it gets SIGINT, strace writes each thread's calls of fsync and
// fdatasync to a file whose path begins with prefix.
func traceSyncs(t *testing.T, pid int, prefix string) *exec.Cmd {
	t.Helper()
	tracer := exec.Command("strace", "-ff", "-qq", "-y", "-ttt", "-T", "-e", "trace=fsync,fdatasync", "-e", "signal=none",
		"-o", prefix, "-p", fmt.Sprint(pid))
	must(t, tracer.Start())
	t.Cleanup(func() { _ = tracer.Process.Kill() })
	until(t, "strace has attached to all threads", func() bool {
		tasks := fmt.Sprint("/proc/", pid, "/task/")
		threads, _ := os.ReadDir(tasks)
		return !slices.ContainsFunc(threads, func(thread os.DirEntry) bool {
			status, _ := os.ReadFile(tasks + thread.Name() + "/status")
			return strings.Contains(string(status), "TracerPid:\t0\n")
		})
	})
	return tracer
}

// flush is a successful call of fsync or fdatasync.
type flush struct {
	call         string
	began, ended time.Time
}

// flushedLog matches a line of strace: the start, the name and the duration of a flush of the database's log.
var flushedLog = regexp.MustCompile(`(?m)^([0-9.]+) (f(?:data)?sync)\(\d+<[^>]*/muster\.db-wal>\) += 0 <([0-9.]+)>`)

// readFlushesOfLog returns the flushes of muster.db-wal from the files that traceSyncs has written into a directory.
func readFlushesOfLog(t *testing.T, dir string) (flushes []flush) {
	t.Helper()
	files, err := os.ReadDir(dir)
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(dir, file.Name()))
		must(t, err)
		for _, line := range flushedLog.FindAllStringSubmatch(string(text), -1) {
			sinceEpoch, err := time.ParseDuration(line[1] + "s")
			must(t, err)
			took, err := time.ParseDuration(line[3] + "s")
			must(t, err)
			began := time.Unix(0, 0).Add(sinceEpoch)
			flushes = append(flushes, flush{call: line[2], began: began, ended: began.Add(took)})
		}
	}
	return flushes
}
