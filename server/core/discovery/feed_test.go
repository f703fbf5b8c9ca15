package discovery_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// TakeForeign stores the entries that other publishers have written into the feed, so that lookups find them. A refresh
// of the same entries commits nothing, and a change without an entry removes one.
func TestTakeForeign_AddsRefreshesAndRemovesEntriesOfOthers(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	ipv6 := model.Registration{Cluster: "prod", Protocol: "http", Service: "web", Port: new(80)}
	ipv4 := ipv6
	ipv6.Address, ipv6.Priority = "2001:db8::5", 10 // the lower number is preferred
	ipv4.Address, ipv4.Priority = "192.0.2.5", 20
	// Subject is the key of an entry in the feed, and Origin names its publisher.
	both := []discovery.Foreign{{Subject: "ipv6", Entry: &ipv6, Origin: "other"}, {Subject: "ipv4", Entry: &ipv4}}

	fixture.NoError(t, server.Discovery.TakeForeign(fixture.Ctx, both))
	fixture.Equal(t, "all addresses", []string{ipv4.Address, ipv6.Address}, addressesOf(lookUp(t, server, "web")))
	preferred := lookUpPreferred(t, server, model.RegistrationFilter{Cluster: "*", Service: "web"})
	fixture.Equal(t, "preferred addresses", []string{ipv6.Address}, addressesOf(preferred))

	revisionBefore := server.Insight.ServerInfo().Revision
	fixture.NoError(t, server.Discovery.TakeForeign(fixture.Ctx, both))
	fixture.Equal(t, "revision after a refresh", revisionBefore, server.Insight.ServerInfo().Revision)

	removal := []discovery.Foreign{{Subject: "ipv6", Entry: nil, Reason: "Remove"}}
	fixture.NoError(t, server.Discovery.TakeForeign(fixture.Ctx, removal))
	fixture.Equal(t, "addresses after the removal", []string{ipv4.Address}, addressesOf(lookUp(t, server, "web")))
	wantConsistentChangeLog(t, server)
}

// If another publisher has the same entry as this cluster, a lookup has only the own one, even if the other has a
// better priority. The foreign entry appears once the own one is gone.
func TestTakeForeign_AnOwnEntryHidesTheSameEntryOfOthers(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
	own := model.RegisterInput{Cluster: "prod", Protocol: "http", Service: "web", Address: "192.0.2.5", Port: new(80)}
	_, _, err := server.Discovery.Register(fixture.Ctx, own)
	fixture.NoError(t, err)
	duplicate := own.Registration()
	duplicate.Priority = 1 // better than the default

	err = server.Discovery.TakeForeign(fixture.Ctx, []discovery.Foreign{{Subject: "web", Entry: &duplicate, Origin: "other"}})
	fixture.NoError(t, err)

	all := lookUp(t, server, "web")
	if len(all) != 1 || !all[0].Own || all[0].Priority != model.DefaultPriority {
		t.Errorf("entries = %+v, want only the own one, with its priority", all)
	}
	preferred := lookUpPreferred(t, server, model.RegistrationFilter{Service: "web"})
	fixture.Equal(t, "preferred entries", all, preferred)

	_, _, err = server.Discovery.Deregister(fixture.Ctx, deregistrationOf(own))
	fixture.NoError(t, err)
	if left := lookUp(t, server, "web"); len(left) != 1 || left[0].Own || left[0].Origin != "other" {
		t.Errorf("entries after the deregistration = %+v, want only the foreign one", left)
	}
}

// A feed can be reachable and still report a flaw, such as an entry that it rejects. For that time, the cluster is
// DEGRADED, and has a condition with the feed's reason.
func TestClusterHealth_IsDegradedWhileTheFeedReportsAFlaw(t *testing.T) {
	t.Parallel()
	const flaw = "one of the entries is not taken"
	feed := &fixture.Feed{}
	server := fixture.Open(t, fixture.Setup{Feed: feed})
	fixture.Equal(t, "degraded before the flaw", false, server.CountProblems() > 0)
	fixture.Equal(t, "condition before the flaw", nil, findCondition(server, model.FeedFlawed))

	setFlaw(feed, flaw)
	fixture.Equal(t, "degraded by the flaw", true, server.CountProblems() > 0)
	_, flawedSince := feed.Flaw()
	condition := findCondition(server, model.FeedFlawed)
	if condition == nil || condition.Reason != flaw || !condition.Since.Equal(flawedSince) {
		t.Errorf("condition = %+v, want the reason %q since %s", condition, flaw, flawedSince)
	}

	setFlaw(feed, "")
	fixture.Equal(t, "degraded after the flaw", false, server.CountProblems() > 0)
	fixture.Equal(t, "condition after the flaw", nil, findCondition(server, model.FeedFlawed))
}

// setFlaw makes a fake feed report a flaw, or none if the text is empty.
func setFlaw(feed *fixture.Feed, flaw string) {
	feed.Mu.Lock()
	defer feed.Mu.Unlock()
	feed.FoundFlaw = flaw
}

// findCondition returns a present condition of the cluster, or nil.
func findCondition(server *fixture.Server, name model.ConditionName) *model.Condition {
	for _, condition := range server.ClusterHealth().Conditions {
		if condition.Name == name {
			return condition
		}
	}
	return nil
}
