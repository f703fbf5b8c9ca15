package network_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/model"
)

func TestAppAddress_LeadsToReplicasFromEverywhere(t *testing.T) {
	inBothModes(t, func(t *testing.T, s *site) {
		first, near := s.launch("shop", "10.213.0.2"), s.launch("shop", "10.213.0.3")
		s.publishPort(s.nodes[0], near) // its rules must not hide callers
		s.list(replica(first, directory.Starting), near)
		s.wantRefused(near.Machine, appAddr)
		s.wantRefused(s.nodes[0].name, appAddr)

		s.change(replica(first, directory.Running))
		s.wantReached(near.Machine, appAddr, "10.213.0.2 from 10.213.0.3")
		s.wantReached(first.Machine, appAddr, "10.213.0.2 from 10.213.0.1")
		s.wantReached(s.nodes[0].name, appAddr, "10.213.0.2 from 10.213.0.1")
		s.wantReached(s.nodes[1].name, appAddr, "10.213.0.2 from 10.213.1.1") // has no instances
		far := s.launch("shop", "10.213.1.2")
		s.wantReached(far.Machine, appAddr, "10.213.0.2 from 10.213.1.2")

		stream, flow := s.connect(near.Machine, "tcp4", appAddr), s.connect(near.Machine, "udp4", appAddr)
		s.wantAnswer(flow, "10.213.0.2 from 10.213.0.3")
		s.change(replica(far, directory.Published))
		s.wantReached(near.Machine, appAddr, "10.213.1.2 from 10.213.0.3")
		s.wantAnswer(flow, "10.213.1.2 from 10.213.0.3")
		s.wantAnswer(stream, "10.213.0.2 from 10.213.0.3")
	})
}

func TestAppAddress_SpreadsConnectionsEvenly(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.list()
	for k := range 6 {
		s.change(replica(s.launch("shop", fmt.Sprint("10.213.0.", k+2)), directory.Published))
	}
	s.apply(&directory.Update{GoneMembers: []string{"10.213.0.3"}})
	counts := map[string]int{}
	for range 1000 {
		conn := s.connect(s.nodes[0].name, "udp4", appAddr)
		counts[exchange(conn)]++
		conn.Close()
	}
	for _, k := range []int{2, 4, 5, 6, 7} {
		if n := counts[fmt.Sprintf("10.213.0.%d from 10.213.0.1", k)]; n < 120 || n > 290 || len(counts) != 5 {
			t.Fatalf("want about 200 for each of five replicas: %v", counts)
		}
	}
}

func TestAppAddress_KeepsBridgedConnectionsOpen(t *testing.T) {
	inBothModes(t, func(t *testing.T, s *site) {
		a, b := s.launch("shop", "10.213.0.2"), s.launch("shop", "10.213.0.3")
		s.shell(b.Machine, "ip link set eth0 address 06:00:00:00:00:01") // as an earlier version left it
		conn := s.connect(b.Machine, "tcp4", a.ID)
		s.stopAgent(s.nodes[0])
		s.startAgent(s.nodes[0])
		s.list(a, b)
		s.wantAnswer(conn, "10.213.0.2 from 10.213.0.3")
		s.list(closed(a), closed(b))
		s.wantAnswer(conn, "10.213.0.2 from 10.213.0.3")
	})
}

func TestAppAddress_WaitsForAFirewallThatDropsRoutedPackets(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	a, b, n := s.launch("shop", "10.213.0.2"), s.launch("shop", "10.213.0.3"), s.nodes[0]
	s.shell(n.name, `echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables || true
		nft 'add table ip wall; add chain ip wall f { type filter hook forward priority 0; policy drop; }'`)
	s.list(replica(a, directory.Published), b)
	s.wantReached(b.Machine, a.ID, "10.213.0.2 from 10.213.0.3")
	s.shell(n.name, s.conditions(n)[0].Fix)
	s.repair(n)
	s.wantReached(b.Machine, appAddr, "10.213.0.2 from 10.213.0.3")
}

func TestAppAddress_HidesNoNetworkOfTheNode(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	n := s.nodes[0]
	s.shell(n.name, "ip addr add 10.213.254.9/23 dev lan")
	s.list()
	found := s.conditions(n)
	if len(found) != 1 || found[0].Code != model.NetworkNotRepaired || !strings.Contains(found[0].Message, "254.0/23") {
		t.Errorf("conditions: %+v", found)
	}
	if got := s.shell(n.name, "ip route; nft list ruleset"); strings.Contains(got, "10.213.255.0/24") {
		t.Errorf("the block is in use:\n%s", got)
	}
}

func TestAppAddress_LeavesNothingAfterTheLastApp(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.list()
	s.apply(&directory.Update{GoneApps: []string{"app"}})
	if left := s.shell(s.nodes[0].name, "nft list tables; ip link show type bridge"); left != "" {
		t.Errorf("left: %s", left)
	}
}

// crowd returns apps with four replicas each, on nodes that do not exist.
func crowd(replicas int) *directory.Update {
	u := &directory.Update{}
	for k := range replicas {
		app := k / 4
		if k%4 == 0 {
			address := netip.AddrFrom4([4]byte{10, 213, byte(200 + app/250), byte(1 + app%250)})
			u.Apps = append(u.Apps, &directory.App{ID: fmt.Sprint(app), Address: address})
		}
		u.Members = append(u.Members, &directory.Member{
			ID:      fmt.Sprint(k),
			Address: netip.AddrFrom4([4]byte{10, 213, byte(10 + k/250), byte(2 + k%250)}),
			App:     fmt.Sprint(app),
			State:   directory.Published,
			Groups:  []string{"shop"},
		})
	}
	return u
}

// processTime returns the CPU time of this process, with its time in the kernel.
func processTime(t *testing.T) time.Duration {
	var used unix.Timespec
	must(t, unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &used))
	return time.Duration(used.Nano())
}

func TestAppAddress_CostOfAChangeDoesNotGrow(t *testing.T) {
	s := newSite(t)
	db := closed(s.launch("shop", "10.213.0.2"))
	s.list(db)
	allocations := func(replicas int) float64 {
		s.apply(crowd(replicas))
		runs, before := load.Size(3, 100), processTime(t)
		defer func() {
			changes := (runs + 1) * 2 * len(s.nodes)
			t.Logf("among %d replicas: %s of CPU for a change", replicas, (processTime(t)-before)/time.Duration(changes))
		}()
		return testing.AllocsPerRun(runs, func() {
			s.change(replica(db, directory.Published))
			s.change(replica(db, directory.Down))
		})
	}
	if few, many := allocations(100), allocations(10000); many > 1.5*few {
		t.Errorf("%.0f allocations among 100 replicas, and %.0f among 10,000", few, many)
	}
	n := s.nodes[0]
	known := s.shell(n.name, "nft list set ip muster-"+n.network.Bridge()+"-apps known")
	if got := strings.Count(known, "10.213."); got != 10001 {
		t.Errorf("the kernel knows %d instances, want 10001", got)
	}
}

func TestApplyDirectory_NamesAloneSkipTheRules(t *testing.T) {
	s := newSite(t)
	db, web := s.launch("shop", "10.213.0.2"), s.launch("shop", "10.213.0.3")
	s.list(db, web)
	names := map[string]directory.FeedRecord{"key": {Name: "api.prod", Address: netip.MustParseAddr("10.213.0.9")}}
	withService := new(*web)
	withService.Names = []directory.Name{{Name: "api", Port: 80, State: directory.Published}}
	allocations := func(update *directory.Update) float64 { return testing.AllocsPerRun(3, func() { s.apply(update) }) }
	ofRules := allocations(&directory.Update{GoneMembers: []string{"i-99"}})
	for _, update := range []*directory.Update{
		{Feed: names},
		{GoneFeed: []string{"key"}},
		{Members: []*directory.Member{withService}},
	} {
		if ofNames := allocations(update); ofNames > ofRules/4 {
			t.Errorf("%.0f allocations for %+v, and %.0f for an instance that is gone", ofNames, update, ofRules)
		}
	}
	s.apply(&directory.Update{Feed: names, Members: []*directory.Member{replica(db, directory.Published)}})
	s.wantReached(web.Machine, appAddr, "10.213.0.2 from 10.213.0.3")
}
