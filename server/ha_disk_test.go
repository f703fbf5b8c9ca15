package server_test

import (
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// hangDiskTests lets each test of a server's disk hang until repair is called. It replaces the file that those tests
// write by a pipe without a reader.
func hangDiskTests(t *testing.T, dataDir string) (repair func()) {
	t.Helper()
	probe := filepath.Join(dataDir, quorum.Dir, "probe")
	check(t, unix.Mkfifo(probe+".pipe", 0o600))
	check(t, os.Rename(probe+".pipe", probe))
	repair = sync.OnceFunc(func() {
		reader, err := os.OpenFile(probe, os.O_RDWR, 0)
		check(t, err)
		check(t, errors.Join(os.Remove(probe), reader.Close()))
	})
	t.Cleanup(repair)
	return repair
}

// A leader whose disk hangs gives up only if the others can elect a new one. Until then it stays, and names the disks.
func TestSeveral_ALeaderWhoseDiskHangsStaysUntilAMajorityCanStore(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2", "s3")
	leader := c.settle()
	followers := slices.DeleteFunc([]string{"s1", "s2", "s3"}, func(name string) bool { return name == leader })
	repairFirst, repairSecond := hangDiskTests(t, c.dir(followers[0])), hangDiskTests(t, c.dir(followers[1]))
	hangDiskTests(t, c.dir(leader))
	awaitHanging := func(names ...string) (leads string) {
		eventually(t, "the servers name the disks that hang", func() bool {
			var hanging []string
			for _, s := range c.list() {
				if slices.Contains(s.Problems, "its disk does not respond") {
					hanging = append(hanging, s.Name)
				}
				if s.Role == model.ServerLeader {
					leads = s.Name
				}
			}
			return slices.Equal(hanging, slices.Sorted(slices.Values(names)))
		})
		return leads
	}

	if got := awaitHanging("s1", "s2", "s3"); got != leader {
		t.Errorf("%s leads while all disks hang, want %s", got, leader)
	}

	repairFirst()
	if got := awaitHanging(leader, followers[1]); got != leader {
		t.Errorf("%s leads while two disks hang, want %s", got, leader)
	}

	repairSecond()
	eventually(t, "another server leads", func() bool {
		return slices.ContainsFunc(c.list(), func(s *model.Server) bool {
			return s.Role == model.ServerLeader && s.Name != leader
		})
	})
	c.write("web", 1)
}

// Only a leader tests its disk regularly. A follower tests its own when its log lags, and the leader then names it.
func TestSeveral_NameAFollowerWhoseDiskHangs(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2", "s3")
	follower := c.follower()
	repairTests := hangDiskTests(t, c.dir(follower))
	log, err := sql.Open("sqlite3", filepath.Join(c.dir(follower), quorum.Dir, "log.db"))
	check(t, err)
	defer log.Close()
	log.SetMaxOpenConns(1)
	_, err = log.ExecContext(t.Context(), "BEGIN IMMEDIATE") // the follower's appends wait for this lock
	check(t, err)

	c.write("web", 1)

	c.risks("the server " + follower + ": its disk does not respond")

	repairTests()
	check(t, log.Close())

	c.risks("")
}

// If the disks of all servers are full, the leader refuses changes but keeps answering. No server is ready then.
func TestDiskReserve_ALeaderWithoutSuccessorKeepsAnsweringOnAFullDisk(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	disk := t.TempDir()
	smalldisk.Mount(t, disk, 200)
	c := newSeveral(t, func(o *server.Options) { o.DataDir = filepath.Join(disk, o.Several.Name) }, "s2", "s3")

	smalldisk.Fill(t, disk+"/app")

	c.awaitWhy("DISK_FAILED", "is full")
	for _, name := range []string{"s1", "s2", "s3"} {
		c.isNotReady(name, "is full")
	}

	check(t, os.Remove(disk+"/app"))

	c.write("web", 1)
	c.risks("")
}
