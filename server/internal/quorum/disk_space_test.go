package quorum

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func (m *virtualMember) hasFile(name string) bool {
	_, err := os.Stat(m.Folders[0].Path(name))
	return err == nil
}

func TestDiskSpace_IsCheckedBeforeACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1", "s2", "s3")
		first, small := c.leader(), c.members["s3"]
		small.full.Store(true)
		c.check(os.WriteFile(first.Folders[0].Path("large"), make([]byte, 1001), 0o600))
		c.check(os.WriteFile(first.Folders[0].Path("little"), make([]byte, 1000), 0o600))
		c.check(first.leads.Load().ReplicateFiles(t.Context()))
		c.awaitRisk("no disk space on s3")
		time.Sleep(20 * time.Second)
		downloads, attempts := first.served(filesPath+"/images/large").Load(), small.served(mirrorPath).Load()
		if downloads != 1 || attempts > 10 || !small.hasFile("little") {
			t.Errorf("%d downloads, %d attempts, the little file: %t", downloads, attempts, small.hasFile("little"))
		}

		c.check(first.raft.LeadershipTransferToServer(raft.ServerID(small.self.ID), "s3:1").Error())
		time.Sleep(5 * time.Second)
		if c.leader() == small {
			t.Error("the server without the file leads")
		}
		small.full.Store(false)
		c.await("it copies the file once there is room", func() bool { return small.hasFile("large") })
	})
}

func TestDiskSpace_IsCheckedForTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newVirtualCluster(t, "s1")
		c.write(strings.Repeat("x", 1500))
		small := c.replace("s2")
		small.full.Store(true)
		c.start(c.add("s2"))
		c.awaitRisk("copy the database of s1: there is no disk space on s2")
		time.Sleep(20 * time.Second)
		if attempts := c.leader().served(databasePath).Load(); attempts > 8 {
			t.Errorf("%d attempts", attempts)
		}
		small.full.Store(false)
		c.await("it copies the database once there is room", func() bool { return small.data.Applied() > 0 })
	})
}
