package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// TestExternal_ManyChecks measures HTTP checks every 10 s, of which a tenth hang. It needs an idle machine.
func TestExternal_ManyChecks(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	cores := map[int]float64{}
	for _, count := range []int{100, 1000} {
		t.Run(strconv.Itoa(count), func(t *testing.T) { cores[count] = measureChecks(t, count) })
	}
	if cores[1000] > 12*cores[100] {
		t.Errorf("ten times the checks cost %.1f times as much", cores[1000]/cores[100])
	}
}

// checkedHosts answer under the path of their number. Each tenth hangs once hanging is set.
type checkedHosts struct {
	hanging  atomic.Bool
	requests atomic.Int64
	answered sync.Map // the time of the last answer, by path
}

func (h *checkedHosts) serve(_ http.ResponseWriter, r *http.Request) {
	h.requests.Add(1)
	if h.hanging.Load() && strings.HasSuffix(r.URL.Path, "0") {
		<-r.Context().Done()
		return
	}
	h.answered.Store(r.URL.Path, time.Now())
}

// measureChecks returns the share of a core that the server uses. It dates each failure from the last good answer, which
// is the worst case.
func measureChecks(t *testing.T, count int) float64 {
	s, hosts := newBareServer(t), &checkedHosts{}
	var failures sync.Map
	var failed, slowest atomic.Int64
	s.followServices(func(service *client.Service) {
		last, found := hosts.answered.Load(service.Checks[0].Path)
		if service.Health != model.HealthBad || !found {
			return
		}
		if _, known := failures.LoadOrStore(service.ID, true); !known {
			slowest.Store(max(slowest.Load(), int64(time.Since(last.(time.Time)))))
			failed.Add(1)
		}
	})
	s.registerHosts(hosts, count)
	hosts.hanging.Store(true)
	until(t, "each failure is reported", func() bool { return failed.Load() >= int64(count/10) })
	awaitRounds := func(rounds int) {
		for range rounds {
			goal := hosts.requests.Load() + int64(count)
			until(t, "each check runs", func() bool { return hosts.requests.Load() >= goal })
		}
	}
	awaitRounds(2) // in which the problems are stored
	began, cpu, commits := time.Now(), s.metric("process_cpu_seconds_total"), s.metric("muster_registry_commits_total")
	awaitRounds(3)
	cores := (s.metric("process_cpu_seconds_total") - cpu) / time.Since(began).Seconds()
	commits = s.metric("muster_registry_commits_total") - commits
	delay := time.Duration(slowest.Load()).Round(time.Millisecond)
	t.Logf("%d checks: %.3f cores, %.0f MiB, %.0f commits, %d failures, the slowest reported after %s",
		count, cores, s.metric("process_resident_memory_bytes")/(1<<20), commits, failed.Load(), delay)
	limit := model.DefaultCheckInterval + model.DefaultCheckTimeout + time.Second
	if commits > 0 || failed.Load() != int64(count/10) || delay > limit {
		t.Errorf("want no commit, and %d failures within %s", count/10, limit)
	}
	return cores
}

// registerHosts gives each service its own address, and waits until all are published.
func (s *bareServer) registerHosts(hosts *checkedHosts, count int) {
	for k := range count {
		address := fmt.Sprintf("127.1.%d.%d", k/250, k%250+1)
		serveAt(s.t, address+":8080", hosts.serve)
		_, err := s.api.RegisterService(s.t.Context(), model.RegisterServiceInput{
			Name:    fmt.Sprint("web", k/10),
			Address: address,
			Port:    8080,
			Checks:  []model.Check{{Name: "http", Kind: model.HTTPCheck, Path: fmt.Sprint("/", k)}},
		})
		check(s.t, err)
	}
	until(s.t, "all are published", func() bool { return s.metric("muster_registration_entries") == float64(count) })
}

func (s *bareServer) metric(name string) float64 {
	text := command(s.t, "curl", "-sS", "--noproxy", "*", "-H", "Authorization: Bearer "+os.Getenv("MUSTER_KEY"), bareURL+"/metrics")
	match := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindStringSubmatch(text)
	if match == nil {
		s.t.Fatalf("there is no metric %s", name)
	}
	value, err := strconv.ParseFloat(match[1], 64)
	check(s.t, err)
	return value
}
