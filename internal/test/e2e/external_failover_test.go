package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// TestExternal_LosesMostAndThenAllAcrossAFailover has three servers check three web servers behind nginx. The checks
// use another port than visitors, so that either can be cut off.
func TestExternal_LosesMostAndThenAllAcrossAFailover(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := &outsideShop{bareServer: &bareServer{t: t, dir: t.TempDir()}}
	servers := s.startThreeServers()
	webs := []string{firstWeb, secondWeb, "127.0.0.13"}
	for _, address := range webs {
		s.startWeb(address)
		serveAt(t, address+":8081", func(http.ResponseWriter, *http.Request) {})
		s.muster("service", "register", "web", "--address", address, "--port", "8080", "--wait",
			"--check", "kind=tcp,port=8081,interval=2s,timeout=2s", "--register", "cluster=main,protocol=http")
	}
	s.startNginx()
	servedBy := func(want ...string) {
		until(t, fmt.Sprint("visitors get ", want), func() bool { return slices.Equal(s.visit(), want) })
	}
	awaitOutput := func(text string, args ...string) {
		until(t, fmt.Sprint(args, " has ", text), func() bool {
			out, _ := exec.Command("muster", args...).Output()
			return strings.Contains(string(out), text)
		})
	}
	servedBy(webs...)

	command(t, "nft", "add table ip cut; add chain ip cut in { type filter hook input priority 0; }")
	command(t, "nft", "add rule ip cut in ip daddr { "+webs[1]+", "+webs[2]+" } tcp dport 8081 drop")
	awaitOutput("or the server is cut off", "why")
	servedBy(firstWeb)
	command(t, "nft", "add rule ip cut in tcp dport 8081 drop")
	awaitOutput("STALE", "registration", "query")

	leader := regexp.MustCompile(`(?m)^(s\d) .*LEADER`).FindStringSubmatch(s.muster("server", "list"))[1]
	check(t, servers[leader].Process.Kill())
	killed := time.Now()
	until(t, "the next leader has run the checks", func() bool {
		if got := s.visit(); slices.Contains(got, "502") {
			t.Fatalf("visitors get %v during the failover", got)
		}
		var service struct{ CheckResults []model.CheckResult }
		out, _ := exec.Command("muster", "service", "show", "svc-1", "-o", "json").Output()
		return json.Unmarshal(out, &service) == nil && service.CheckResults[0].At != nil && service.CheckResults[0].At.After(killed)
	})
	awaitOutput("STALE", "registration", "query")

	command(t, "nft", "insert rule ip cut in ip daddr "+secondWeb+" accept")
	servedBy(secondWeb)
	command(t, "nft", "insert rule ip cut in ip daddr "+secondWeb+" tcp dport 8081 reject with tcp reset")
	servedBy("502") // the others were superseded
	awaitOutput("CRITICAL", "why")
}

// startThreeServers returns their processes by name. Commands ask the first, and learn of the others from it.
func (s *bareServer) startThreeServers() map[string]*exec.Cmd {
	servers := map[string]*exec.Cmd{}
	start := func(number int, args ...string) {
		name, address := fmt.Sprint("s", number), fmt.Sprint("10.9.1.", number)
		command(s.t, "ip", "address", "add", address+"/32", "dev", "lo")
		servers[name] = exec.Command("muster", append([]string{
			"server", "--listen", address + ":9000", "--server-name", name, "--data-dir", s.dir + "/" + name,
			"--election-timeout", "3s", "--acme-directory", "none", "--log-level", "ERROR",
			"--dns-listen", address + ":5353",
		}, args...)...)
		servers[name].Env = []string{"HOME=" + s.dir, "MUSTER_RUN_DIR=" + s.dir + "/run-" + name}
		s.background(servers[name])
	}
	s.t.Setenv("MUSTER_SERVER", "https://10.9.1.1:9000")
	s.t.Setenv("MUSTER_KEY_FILE", s.dir+"/s1/admin.key")
	s.t.Setenv("MUSTER_CA", s.dir+"/s1/ca/ca.crt")
	start(1)
	until(s.t, "the first server answers", func() bool { return exec.Command("muster", "node", "list").Run() == nil })
	token := regexp.MustCompile(`muster-join\S*`).FindString(s.muster("token", "create", "--server", "--uses", "2"))
	start(2, "--join-server", token)
	start(3, "--join-server", token)
	until(s.t, "three servers vote", func() bool {
		out, _ := exec.Command("muster", "server", "list").Output()
		return len(regexp.MustCompile(`yes +CURRENT`).FindAll(out, -1)) == 3
	})
	return servers
}
