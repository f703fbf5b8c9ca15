package e2e_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// access is a read or a write of a register. Each written value is unique.
type access struct {
	key, value string
	writes     bool
}

// registers has the history of a few registers, each an annotation of an entry.
type registers struct {
	mu    sync.Mutex
	byKey map[string][]porcupine.Operation
}

// useRegisters reads and writes through each server, without retries.
func (l *trioLoad) useRegisters() *registers {
	h, began := &registers{byKey: map[string][]porcupine.Operation{}}, time.Now()
	for caller := range 2 * len(l.servers) {
		api := l.client(caller%len(l.servers), client.Options{Tries: 1, Timeout: time.Minute})
		l.running.Go(func() {
			for n := 0; l.ctx.Err() == nil; n++ {
				time.Sleep(rand.N(200 * time.Millisecond))
				a, call := access{key: fmt.Sprint("register", rand.N(3)), writes: rand.N(3) == 0}, time.Since(began)
				var err error
				if a.writes {
					a.value = fmt.Sprint(caller, "-", n)
					_, err = api.Register(l.ctx, model.RegisterInput{
						Cluster: "test", Protocol: "http", Service: a.key, Address: "192.0.2.1", Annotations: model.Map{"value": a.value},
					})
				} else if found, failure := api.Registrations(l.ctx, model.RegistrationFilter{Service: a.key}, false); failure != nil {
					continue
				} else if len(found.Entries) > 0 {
					a.value = (*found.Entries[0].Annotations)["value"]
				}
				op := porcupine.Operation{ClientId: caller, Input: a, Call: int64(call), Return: int64(time.Since(began))}
				if err != nil {
					op.Return = math.MaxInt64 // it may still happen
				}
				h.mu.Lock()
				h.byKey[a.key] = append(h.byKey[a.key], op)
				h.mu.Unlock()
			}
		})
	}
	return h
}

// judge checks that the history of each register is linearizable.
func (h *registers) judge(t *testing.T) {
	register := porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			a := input.(access)
			return a.writes || a.value == state, a.value
		},
	}
	for key, all := range h.byKey {
		read := map[string]bool{}
		for _, op := range all {
			if a := op.Input.(access); !a.writes {
				read[a.value] = true
			}
		}
		// Drop unanswered writes whose value was never read. They cannot change the result, and each doubles the search.
		all = slices.DeleteFunc(all, func(op porcupine.Operation) bool { return op.Return == math.MaxInt64 && !read[op.Input.(access).value] })
		if result := porcupine.CheckOperationsTimeout(register, all, 5*time.Minute); result != porcupine.Ok || len(read) < 2 {
			t.Errorf("%s: the history with %d values is %s", key, len(read), result)
		}
		t.Logf("%s: %d reads and writes", key, len(all))
	}
}

// syncedLog matches a line of strace: the start and the duration of a successful sync of the replicated log.
var syncedLog = regexp.MustCompile(`(?m)^([0-9.]+) f(?:data)?sync\(\d+<[^>]*/servers/[^/>]*-wal>\) += 0 <([0-9.]+)>`)

// countSyncs checks that two servers sync their log between each of some writes and its answer.
func (c *trio) countSyncs(writes int) {
	dir := c.t.TempDir()
	var tracers []*exec.Cmd
	for k, server := range c.servers {
		tracers = append(tracers, traceSyncs(c.t, server.Process.Pid, dir+"/"+serverName(k)))
	}
	now := func() float64 { return float64(time.Now().UnixMicro()) / 1e6 }
	var spans [][2]float64
	for n := range writes {
		sent := now()
		_, err := c.api.Register(c.t.Context(), model.RegisterInput{Cluster: "test", Protocol: "http", Service: fmt.Sprint("synced", n), Address: "192.0.2.1"})
		c.check(err)
		spans = append(spans, [2]float64{sent, now()})
	}
	for _, tracer := range tracers {
		c.check(tracer.Process.Signal(syscall.SIGINT))
		_ = tracer.Wait() // it ends by the signal
	}
	files, err := os.ReadDir(dir)
	c.check(err)
	syncs := map[string][][2]float64{}
	for _, file := range files {
		text, err := os.ReadFile(dir + "/" + file.Name())
		c.check(err)
		server, _, _ := strings.Cut(file.Name(), ".")
		for _, line := range syncedLog.FindAllStringSubmatch(string(text), -1) {
			start, _ := strconv.ParseFloat(line[1], 64)
			took, _ := strconv.ParseFloat(line[2], 64)
			syncs[server] = append(syncs[server], [2]float64{start, start + took})
		}
	}
	for n, span := range spans {
		var synced []string
		for server, all := range syncs {
			if slices.ContainsFunc(all, func(s [2]float64) bool { return span[0] <= s[0] && s[1] <= span[1] }) {
				synced = append(synced, server)
			}
		}
		if len(synced) < 2 {
			c.t.Errorf("write %d was acknowledged after syncs on %v", n, synced)
		}
	}
}
