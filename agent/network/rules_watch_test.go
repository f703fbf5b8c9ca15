package network_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// TestRouter_NoticesAReloadedFirewall has a firewall reloaded as nftables.service does it.
func TestRouter_NoticesAReloadedFirewall(t *testing.T) {
	n, prefix := open(t)
	a := prefix + "-a"
	add(t, n, a, "10.99.7.2/24")
	echo(t, a, "10.99.7.2:8080")
	p := network.NewPublisher(n, network.PublisherOptions{})
	defer p.Close()
	publish(t, p, "svc-1", model.TCP, 30080, "10.99.7.2:8080")
	r := network.NewRouter(n, network.RouterOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	changes := make(chan struct{}, 100)
	var watching sync.WaitGroup
	watching.Go(func() { r.Watch(ctx, func() { changes <- struct{}{} }) })
	defer watching.Wait()
	defer cancel()
	noticed := func() bool {
		select {
		case <-changes:
			return true
		case <-time.After(5 * time.Second):
			return false
		}
	}
	for deadline := time.Now().Add(time.Minute); len(changes) == 0 && time.Now().Before(deadline); {
		run(t, "nft", "add table ip other; delete table ip other") // until it watches
	}
	for range 3 {
		run(t, "nft", "flush ruleset; add table inet host; add chain inet host input { type filter hook input priority 0; }")
		answer := ""
		for answer == "" && noticed() {
			r.Repair(t.Context(), "")
			answer, _ = ask(t, "", "tcp", "127.0.0.1:30080")
		}
		if !strings.HasPrefix(answer, a) {
			t.Fatal("the reload was not noticed, or not repaired")
		}
	}
	for quiet := 0; noticed(); quiet++ { // the repair itself is a change, and finds nothing to do
		r.Repair(t.Context(), "")
		if quiet > 10 {
			t.Fatal("repairs cause repairs without end")
		}
	}
	run(t, "nft", "flush ruleset")
	if err := syncWithout(p, "svc-1"); err != nil {
		t.Fatal(err)
	}
	remove(t, n, a)
}
