package quorum

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestElection_FiveSurviveTwoLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3", "s4", "s5")
		for _, entry := range []string{"after one loss", "after two losses"} {
			c.leader().stop()
			c.write(entry)
		}
		c.await("the leader names the risk", func() bool {
			return strings.Contains(strings.Join(c.leader().leads.Load().Risks(), "\n"), "the loss of one more server")
		})
	})
}

func TestElection_TwoNeverKeepTheirVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3")
		c.add("s4") // it never starts
		r := c.leader().leads.Load()
		c.check(r.Remove("s3", func() error { return nil }))
		c.await("s3 knows that it was removed", func() bool { return c.members["s3"].Ended().Err() != nil })
		c.await("only the leader votes", func() bool { all := r.Servers(); return len(all) == 3 && !all[1].Votes })
		c.members["s2"].stop()
		c.write("alone")
	})
}

// The first choice of a leader that stops may have become silent a moment ago.
func TestElection_HandOverToAServerThatAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3")
		c.members["s2"].silent.Store(true)
		time.Sleep(time.Millisecond)
		began := time.Now()
		c.leader().leads.Load().End()
		if next := c.leader().self.ID.Name(); next != "s3" || time.Since(began) >= DefaultTimeout {
			t.Errorf("%s has taken over after %s", next, time.Since(began))
		}
	})
}

func TestElection_TheLastOlderServerDoesNotGetTheLeadershipBackWhileItStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3")
		c.members["s2"].data.upgrades.Add(1)
		c.members["s3"].data.upgrades.Add(1)
		time.Sleep(5 * DefaultTimeout)
		older := c.leader()
		term := older.Term()
		older.leads.Load().End()
		time.Sleep(DefaultTimeout / 2)
		older.stop()
		if elections := c.leader().Term() - term; elections != 1 {
			t.Errorf("elections = %d, want 1", elections)
		}
	})
}

func TestElection_ALeaderThatIsCutOffCommitsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3")
		former := c.leader()
		former.silent.Store(true)
		if err := former.Append(t.Context(), []byte("lost")); err == nil {
			t.Error("it has acknowledged an entry")
		}
		c.write("kept")
		c.await("it names the cause", func() bool { return strings.Contains(former.NoLeader().Message, "no majority") })
		former.silent.Store(false)
		c.await("it catches up", func() bool { return former.data.Applied() == c.leader().data.Applied() })
		if got := strings.Join(former.data.Entries, " "); got != "first kept" {
			t.Errorf("it has %q", got)
		}
	})
}

func TestElection_AServerThatIsNotReachedSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3")
		c.members["s3"].stop()
		c.members["s3"].firewalled.Store(true)
		m := c.restart("s3")
		c.await("s3 names its address", func() bool {
			return strings.Contains(m.NoLeader().Message, "the leader s1 does not reach s3 at s3:1")
		})
	})
}
