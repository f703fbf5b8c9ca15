package quorum

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func (c *virtualCluster) remove(name string) {
	c.t.Helper()
	c.check(c.leader().leads.Load().Remove(name, func() error { return nil }))
}

func (c *virtualCluster) awaitRisk(text string) {
	c.t.Helper()
	c.await("a risk is "+text, func() bool {
		return strings.Contains(strings.Join(c.leader().leads.Load().Risks(), "\n"), text)
	})
}

// awaitLockOut waits until members refuse each of the keys.
func (c *virtualCluster) awaitLockOut(former Keys, names ...string) {
	c.t.Helper()
	for _, seed := range former.Accepted() {
		raw, err := selfSigned(seed, "")
		c.check(err)
		leaf, err := x509.ParseCertificate(raw)
		c.check(err)
		for _, name := range names {
			c.await(name+" refuses the former key", func() bool {
				return c.members[name].keys.Load().verify([]*x509.Certificate{leaf}) != nil
			})
		}
	}
}

func TestKeys_WaitForAMemberThatIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3", "s4")
		former := c.members["s4"].Self().Keys
		if time.Sleep(3 * time.Second); !slices.Equal(c.leader().Self().Key, former.Key) {
			t.Error("the key has changed without a removal")
		}
		c.members["s4"].stop()
		c.remove("s4")
		c.members["s3"].stop()
		time.Sleep(5 * time.Second)
		c.awaitRisk("valid until s3 has stored a new one")
		c.restart("s3")
		c.awaitLockOut(former, "s1", "s2", "s3")
		if id := c.leader().Self().GroupID(); id != former.GroupID() {
			t.Errorf("the group is %s after %s", id, former.GroupID())
		}
		removed := c.restart("s4")
		c.await("s4 knows that it was removed", func() bool { return removed.Ended().Err() != nil })
		c.members["s2"].stop()
		c.restart("s2")
		c.members["s1"].stop()
		c.write("with the stored key")
	})
}

// The leader is lost with a step that only it has taken, and returns.
func TestKeys_OutliveTheLeaderAtEachStep(t *testing.T) {
	for step := range 3 {
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newVirtualCluster(t, "s1", "s2", "s3")
				former := c.add("s4").Keys
				c.remove("s4")
				first := c.leader()
				c.await("the step is next", func() bool {
					k := c.members["s3"].Self()
					return []bool{true, k.Next != nil, k.Previous != nil}[step]
				})
				synctest.Wait()
				first.stop()
				stored := first.Self()
				var err error
				stored.Keys, err = stored.nextStep(first.Peers())
				c.check(err)
				c.check(stored.Save(first.DataDir))
				c.write("without the first leader")
				c.restart("s1")
				c.awaitLockOut(former, "s1", "s2", "s3")
				c.leader().stop()
				c.write("with its vote")
			})
		})
	}
}

func TestKeys_ChangeAgainForALeaderThatLeavesMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3")
		c.add("s4")
		c.remove("s4")
		c.await("the change has begun", func() bool { return c.members["s2"].Self().Next != nil })
		c.remove("s1")
		c.await("s1 has ended", func() bool { return c.members["s1"].Ended().Err() != nil })
		c.awaitLockOut(c.members["s1"].Self().Keys, "s2", "s3")
		c.write("last")
	})
}
