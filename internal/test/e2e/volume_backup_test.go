package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// backupSite has the app notes, whose replica counts in two files of its volume. The second is never ahead of the first,
// nor more than one behind, so a backup that is not from one moment shows.
type backupSite struct {
	*appSite
	target, key string
}

const countInTwoFiles = `cd /data; n=$(cat a 2>/dev/null || echo 0); test -e m || head -c 3000000 /dev/urandom >m
while :; do n=$((n+1)); echo $n >.a; mv .a a; echo $n >.z; mv .z z; usleep 5000; done`

func newBackupSite(t *testing.T, lights int, options ...string) *backupSite {
	target := filepath.Join(t.TempDir(), "target")
	command(t, "mkdir", target)
	command(t, "mount", "-t", "tmpfs", "-o", "size=24m", "none", target)
	t.Cleanup(func() { command(t, "umount", target) })
	s := &backupSite{target: target + "/volumes"}
	command(t, "mkdir", s.target)
	s.appSite = newAppSite(t, lights, append(options, "--volume-backup-to", s.target)...)
	return s
}

func (s *appSite) createKey() string {
	s.t.Helper()
	out := s.mustCLI("volume", "key", "create")
	if !strings.Contains(out, "Store this key now") {
		s.t.Errorf("key create has printed: %s", out)
	}
	words := strings.Fields(out)
	return words[len(words)-1]
}

func (s *appSite) deployNotes(more ...string) {
	s.t.Helper()
	s.mustCLI(append(append([]string{
		"deploy", "notes", "--type", "MICRO", "--volume", "notes:/data", "--stable-for", "1s", "--wait",
		"--check", `kind=exec command="test -s /data/m" interval=30s timeout=30s`, "--env", "TOKEN=a-secret-value",
	}, more...), "--", "sh", "-c", countInTwoFiles)...)
}

// in runs a script in the replica of an app.
func (s *appSite) in(app model.AppID, script string) string {
	s.t.Helper()
	return strings.TrimSpace(s.mustCLI("exec", string(s.replicas(app)[0].InstanceID), "--", "sh", "-c", script))
}

var madeBackup = regexp.MustCompile(`backup ([0-9a-f]{8}), as of`)

func (s *appSite) backUp(volume string) (id string) {
	s.t.Helper()
	out := s.mustCLI("volume", "backup", volume)
	s.t.Log(strings.TrimSpace(out))
	return madeBackup.FindStringSubmatch(out)[1]
}

// restic runs restic on the repository of notes, as an operator would without muster.
func (s *backupSite) restic(args ...string) string {
	s.t.Helper()
	program := exec.Command("restic", append([]string{"--no-cache", "--repo", s.target + "/notes"}, args...)...)
	program.Env = append(os.Environ(), "RESTIC_PASSWORD="+s.key)
	out, err := program.CombinedOutput()
	if err != nil {
		s.t.Fatalf("restic %v: %v: %s", args, err, out)
	}
	return string(out)
}

func (s *backupSite) used() (bytes int) {
	_, _ = fmt.Sscan(command(s.t, "du", "-sb", s.target), &bytes)
	return bytes
}

// TestBackups_OfAVolume backs a volume up and restores it, also when something is in the way.
func TestBackups_OfAVolume(t *testing.T) {
	s := newBackupSite(t, 1)
	s.deployNotes("--before-backup", `sh -c "echo $TOKEN >/data/dump; cat /data/fault && exit 3; :"`,
		"--after-backup", "mv /data/dump /data/cleaned", "--backup-keep", "2", "--backup-keep-days", "0")
	s.fails("without a shell", "deploy", "notes", "--before-backup", "dump >/data/dump")
	s.fails("muster volume key create", "volume", "backup", "notes")
	s.key = s.createKey()
	s.fails("a key exists already", "volume", "key", "create")

	s.in("notes", "echo recognisable text >/data/text; ln -s /etc/shadow /data/link")
	first := s.backUp("notes")
	size := s.used()
	s.in("notes", "echo changed >/data/text")
	second := s.backUp("notes")
	if grown := s.used() - size; size < 3_000_000 || grown > 100_000 {
		t.Errorf("the first backup takes %d bytes, and the second %d", size, grown)
	}
	if exec.Command("grep", "-rq", "recognisable", s.target).Run() == nil {
		t.Error("the backups are not encrypted")
	}
	out := t.TempDir()
	s.restic("restore", second, "--target", out)
	var a, z int
	_, _ = fmt.Sscan(command(t, "cat", out+"/notes/a", out+"/notes/z"), &a, &z)
	if dump := command(t, "cat", out+"/notes/dump"); z == 0 || a != z && a != z+1 || dump != "a-secret-value\n" {
		t.Errorf("the backup has the counts %d and %d, and the dump %q", a, z, dump)
	}

	s.fails("muster app stop notes", "volume", "restore", "notes")
	s.mustCLI("app", "stop", "notes", "--wait")
	kept := regexp.MustCompile(`kept as (\S+)`).FindStringSubmatch(s.mustCLI("volume", "restore", "notes", "--backup", first))
	s.mustCLI("app", "start", "notes", "--wait")
	if got := s.in("notes", "cat /data/text; readlink /data/link"); got != "recognisable text\n/etc/shadow" {
		t.Errorf("the restored volume has %q", got)
	}
	if got := command(t, "cat", filepath.Join(s.light[0].state, "volumes", kept[1], "text")); got != "changed\n" {
		t.Errorf("the kept volume has %q", got)
	}
	s.troubles()
	if list := s.mustCLI("volume", "list-backups", "notes"); strings.Contains(list, first) || !strings.Contains(list, second) {
		t.Errorf("of %s, %s and a third backup, these are kept:\n%s", first, second, list)
	}
	s.restic("check", "--read-data")
}

// troubles lets backups fail in each way, and then makes one.
func (s *backupSite) troubles() {
	s.in("notes", "echo a-secret-value is wrong >/data/fault; rm -f /data/cleaned")
	s.fails("beforeBackup has failed: exited with status 3: $TOKEN is wrong", "volume", "backup", "notes")
	s.in("notes", "rm /data/fault /data/cleaned") // afterBackup has run

	s.in("notes", "head -c 30000000 /dev/urandom >/data/large")
	s.fails("is full", "volume", "backup", "notes")
	s.in("notes", "rm /data/large")

	command(s.t, "mv", s.target+"/notes", s.target+"/unmounted")
	s.fails("is it mounted?", "volume", "backup", "notes")
	s.fails("that the destination is mounted", "volume", "restore", "notes", "--as", "copy")
	command(s.t, "mv", s.target+"/unmounted", s.target+"/notes")
	if isWhole() { // it is retried for 20 s
		command(s.t, "mv", s.target, s.target+".away")
		s.fails("mount its file system", "volume", "backup", "notes")
		command(s.t, "mv", s.target+".away", s.target)
	}
	s.fails("backup setup DESTINATION --new-key", "volume", "key", "create", "--replace")
	file := filepath.Join(s.dir, "key.txt")
	check(s.t, os.WriteFile(file, []byte("the key of another cluster"), 0o600))
	s.mustCLI("volume", "key", "import", file, "--replace")
	s.fails("does not open the backups of notes", "volume", "list-backups", "notes", "--scan")
	if err := os.WriteFile(file, []byte("\ufeff"+s.key+"\r\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.mustCLI("volume", "key", "import", file, "--replace")
	s.backUp("notes")
}

// TestBackups_APauseEndsWithoutTheAgent freezes the agent while it has paused a replica. The backup must not count.
func TestBackups_APauseEndsWithoutTheAgent(t *testing.T) {
	s := newBackupSite(t, 1)
	defer s.mountSmallDisk()()
	s.deployNotes("--backup-pause", "4s")
	s.createKey()
	s.fillSmallDisk() // so that the upload is in the pause, which is otherwise too short to be met
	j, err := s.api.BackUpVolume(t.Context(), "notes")
	if err != nil {
		t.Fatal(err)
	}
	var events []string
	for _, dir := range testproc.Groups(s.net.id) {
		events = append(events, dir+"/cgroup.events")
	}
	paused := func() bool {
		for _, path := range events {
			if text, _ := os.ReadFile(path); strings.Contains(string(text), "frozen 1") {
				return true
			}
		}
		return false
	}
	until(t, "the replica is paused", paused)
	agent := s.light[0].agent.Process
	_ = agent.Signal(syscall.SIGSTOP)
	defer func() { _ = agent.Signal(syscall.SIGCONT) }()
	until(t, "the replica continues", func() bool { return !paused() })
	_ = agent.Signal(syscall.SIGCONT)
	s.prints(j.ID+" BACKUP FAILED", "volume", "jobs")
	if o, err := s.api.VolumeRecord(t.Context(), "notes"); err != nil || len(o.Backups) > 0 || !strings.Contains(o.Failure, "--backup-pause") {
		t.Errorf("the record is %+v: %v", o, err)
	}
}

// TestBackups_UnderSystemd pauses a replica that is a unit. It runs on while the server is away, although it is
// exclusive.
func TestBackups_UnderSystemd(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := &appSite{newHostServerFor(t, 2, append(shortLoss.flags(), "--volume-backup-to", t.TempDir())...)}
	s.heavy = &heavyNode{node: newNode(t)}
	t.Cleanup(s.close)
	s.heavy.start(t, s.hosts)
	s.joined().deployNotes("--exclusive")
	s.createKey()
	s.fails("apt install restic", "volume", "backup", "notes")
	restic, err := exec.LookPath("restic")
	if err != nil {
		t.Fatal(err)
	}
	command(t, "cp", restic, fmt.Sprintf("/proc/%d/root/usr/bin/", s.heavy.PID()))
	s.prints("writers were paused for", "volume", "backup", "notes")
	s.prints("restorable, as of", "volume", "verify", "notes")

	before, mend := s.replicas("notes")[0], s.cut(s.heavy)
	s.becomes("notes", model.AppDegraded, "muster app recover notes")
	time.Sleep(shortLoss.replace + time.Second) // until a lease would have expired
	mend()
	s.becomes("notes", model.AppRunning, "")
	if after := s.replicas("notes")[0]; after.ID != before.ID || *after.PID != *before.PID {
		t.Errorf("the replica %+v has become %+v", before, after)
	}
}

// TestBackups_TheNextAgentRunsTheCommandAfter kills an agent between the two commands, until the job has failed.
func TestBackups_TheNextAgentRunsTheCommandAfter(t *testing.T) {
	s := newBackupSite(t, 1, shortLoss.flags()...)
	s.deployNotes("--before-backup", `sh -c "touch /data/locked; sleep 600"`, "--after-backup", "rm /data/locked")
	s.createKey()
	s.mustCLI("volume", "backup", "notes", "--detach")
	l := s.light[0]
	locked := func() bool { _, err := os.Stat(l.state + "/volumes/notes/locked"); return err == nil }
	until(t, "the first command has run", locked)
	_ = l.agent.Process.Kill()
	_ = l.agent.Wait()
	s.prints("BACKUP FAILED", "volume", "jobs")
	l.start(t, "muster")
	until(t, "the second command has run", func() bool { return !locked() })
}

// TestBackups_ARemovedNodeJoinsAgain lets a machine return as a new node, after its app was recovered.
func TestBackups_ARemovedNodeJoinsAgain(t *testing.T) {
	s := newBackupSite(t, 2)
	s.deployNotes()
	s.createKey()
	s.backUp("notes")
	old := s.replicas("notes")[0]
	l := s.hostOf(old.Node.ID).(*lightNode)
	l.stop()
	s.mustCLI("node", "remove", l.id(), "--force")
	kept := regexp.MustCompile(`kept as (\S+)`).FindStringSubmatch(s.mustCLI("app", "recover", "notes"))
	s.mustCLI("node", "forget", l.id())
	l.join = s.invite()
	l.start(t, "muster")
	s.prints(kept[1]+" "+l.id(), "volume", "list")
	if testproc.IsAlive(*old.PID) {
		t.Error("the old replica runs on")
	}
	s.backUp("notes")
}

// TestBackups_OfBusyVolumes backs up two volumes: one in which files come and go and that has a mount inside, and one
// that is a file system.
func TestBackups_OfBusyVolumes(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newBackupSite(t, 1)
	volumes := s.light[0].state + "/volumes/"
	for _, dir := range []string{"notes/wal", "disk"} {
		command(t, "mkdir", "-p", volumes+dir)
		command(t, "mount", "-t", "tmpfs", "none", volumes+dir)
		defer command(t, "umount", "--lazy", volumes+dir)
	}
	s.key = s.createKey()
	s.mustCLI("deploy", "notes", "--volume", "notes:/data", "--volume", "disk:/disk", "--user", "0", "--type", "NANO",
		"--stable-for", "0s", "--wait", "--", "sh", "-c",
		"cd /data; echo precious >wal/segment; while :; do for k in $(seq 300); do echo x >f$k; done; rm f*; done")
	s.backUp("notes")
	s.mustCLI("deploy", "notes", "--backup-pause", "0s")
	s.backUp("notes")
	if got := s.restic("dump", s.backUp("notes"), "/notes/wal/segment"); got != "precious\n" {
		t.Errorf("the backup has %q of the mount inside", got)
	}
	newest, _ := filepath.Glob(s.target + "/notes/snapshots/" + s.backUp("notes") + "*")
	command(t, "truncate", "--size=-1", newest[0])
	s.fails("is missing or damaged", "volume", "verify", "notes")
	s.fails("were damaged, and have been deleted", "volume", "backup", "notes")
	s.prints("disk: restorable", "volume", "verify", "notes")
	s.mustCLI("app", "stop", "notes", "--wait")
	command(t, "touch", volumes+"disk/newer")
	s.mustCLI("volume", "restore", "disk", "--alone")
	command(t, "sh", "-ec", `cd "$0"; mountpoint disk; test -z "$(ls -A disk)"; test -e disk.kept-*/newer`, volumes)
}
