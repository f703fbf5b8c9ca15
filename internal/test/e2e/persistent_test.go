package e2e_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/program"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestPersistent_Busybox takes a small system through a full disk, a restore, a clone and a move.
func TestPersistent_Busybox(t *testing.T) {
	s := newBackupSite(t, 2)
	from, to := s.light[0], s.light[1]
	run := func(name, script string) string { return s.mustCLI("exec", name, "--", "sh", "-ec", script) }
	onNode := func(args ...string) string {
		return command(t, "nsenter", append([]string{"-t", fmt.Sprint(from.agent.Process.Pid), "-m"}, args...)...)
	}
	dir := from.state + "/volumes"
	command(t, "mkdir", "-p", dir)
	onNode("mount", "-t", "tmpfs", "-o", "size=256k,mode=755,nosuid", "none", dir)
	defer onNode("umount", "--lazy", dir)
	s.fails("free some space", "instance", "launch", "--persistent", "--user-namespace=false", "--name", "dev",
		"--type", "NANO", "--node", from.id(), "--volume", "data:/srv", "--wait")
	if left := onNode("ls", "-A", dir+"/dev.root"); left != "" {
		t.Errorf("the failed copy has left %q", left)
	}
	onNode("mount", "-o", "remount,size=1g", dir)
	onNode("mkdir", "-p", dir+"/dev.root/.muster-seeding/bin") // as an agent leaves it that is killed
	s.mustCLI("instance", "start", "dev", "--wait")
	says(t, onNode("stat", "-c", "%a", dir), "700")

	const state = "cat /note /srv/note /etc/machine-id; stat -c '%u %a' /note"
	saved := run("dev", "echo saved | tee /note >/srv/note; chown 70000 /note; chmod 4755 /note; "+state)
	s.createKey()
	s.prints("writers were paused", "instance", "backup", "dev")
	run("dev", "rm /note /srv/note")
	restored := s.mustCLI("instance", "restore", "dev")
	says(t, run("dev", state), saved)
	says(t, s.mustCLI("why"), "muster volume remove data.kept-")
	_, wayBack, _ := strings.Cut(restored, "back, run:\n")
	wayBack, _, _ = strings.Cut(wayBack, "\nmuster: ")
	if out, err := s.beside("sh", "-c", wayBack).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", wayBack, err, out)
	}
	run("dev", "test ! -e /note; test ! -e /srv/note")
	s.mustCLI("instance", "restore", "dev")

	s.mustCLI("volume", "restore", "dev.root", "--as", "twin.root", "--node", to.id())
	s.prints("lacks the volume data", "instance", "launch", "--root", "twin.root", "--name", "twin", "--type", "NANO", "--wait")
	says(t, run("twin", "cat /note /proc/1/uid_map; stat -c '%u %a' /note"), "saved", "268435456", "70000 4755")
	if strings.Contains(saved, run("twin", "cat /etc/machine-id")) {
		t.Error("the clone has the machine id of its original")
	}

	s.mustCLI("instance", "clone", "dev", "test", "--wait")
	says(t, run("test", "cat /note /srv/note; echo other >/srv/note"), "saved\nsaved")
	says(t, run("dev", state), saved)

	newer := run("dev", "echo newer >/srv/note; "+state)
	s.prints("dev is on "+to.id(), "instance", "move", "dev", "--to", to.id())
	says(t, run("dev", state), newer)
	s.prints("its root stays", "instance", "terminate", "dev", "--wait")
	s.mustCLI("instance", "launch", "--root", "dev.root", "--name", "dev", "--wait")
	says(t, run("dev", state), newer)
}

// debianArchive returns the path of what muster image build-debian makes. Only its first call downloads packages.
func debianArchive() (string, error) {
	binary, err := program.Path()
	if err != nil {
		return "", err
	}
	build := exec.Command("env", "MUSTER="+binary, "../../build/v2/debian.sh")
	build.Stderr = os.Stderr
	out, err := build.Output()
	return strings.TrimSpace(string(out)), err
}

// debianLink is a link to that archive, for a test that has another home and no network.
const debianLink = "../../../bin/debian-image"

func prepareDebian() error {
	archive, err := debianArchive()
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(filepath.Dir(debianLink), 0o755), os.RemoveAll(debianLink), os.Symlink(archive,
		debianLink))
}

// debianSite has the persistent instance dev, which testdata/persistent/user-data has set up.
type debianSite struct {
	*disasterSite
	home  string // has the ssh key and the known hosts
	files string // the result of describe after the first boot
}

// TestPersistent_Debian is the life of a machine: it is backed up, damaged, restored, given a volume, cloned, moved,
// and recovered after the loss of its node and of the cluster.
func TestPersistent_Debian(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap", "ssh")
	d := &debianSite{disasterSite: newDisasterSite(t, 2), home: t.TempDir()}
	second := d.machines[1]
	d.launch()
	d.muster("image", "remove", "debian")
	d.setUpBackups()
	rows := d.verify("the launch", 0)
	t.Log(d.muster("instance", "backup", "dev"))
	d.restoreWithoutMuster()

	d.muster("exec", "dev", "--", "rm", "-r", "/srv/files", "/etc/ssh", "/lib/systemd/systemd")
	out, _ := d.try("instance", "restart", "dev", "--wait")
	says(t, out, "FAILED", "no systemd")
	t.Log(d.muster("instance", "restore", "dev"))
	d.verify("the restore", rows)
	d.attachVolume()
	d.clone()

	rows = d.verify("the clone", rows)
	t.Log(d.muster("instance", "move", "dev", "--to", second.name))
	rows = d.verify("the move", rows)
	d.muster("instance", "backup", "dev")
	d.destroy(second)
	d.machines = d.machines[:1]
	until(t, "the node is silent", func() bool { return strings.Contains(d.muster("node", "list"), "UNHEALTHY") })
	t.Log(d.muster("instance", "recover", "dev"))
	rows = d.verify("the loss of its node", rows)

	d.muster("instance", "backup", "dev")
	blank := d.burn()
	t.Log(d.shell(blank, d.withKey(d.commands("Disaster recovery", 0)+" --yes")))
	t.Setenv("MUSTER_SERVER", "https://"+addressOf(blank.number)+":9000")
	t.Setenv("MUSTER_CA", blank.Dir+"/var-tmp/private/muster-server/ca/ca.crt")
	d.verify("the loss of the cluster", rows)
	says(t, d.login("dev", "yes", "cat /opt/note"), "attached")
}

// launch kills the agent in the middle of the first copy.
func (d *debianSite) launch() {
	command(d.t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", d.home+"/key")
	d.muster("image", "import", "debian", debianLink)
	d.muster("instance", "launch", "--persistent", "--image", "debian", "--name", "dev", "--node", d.first.name,
		"--ssh-key", d.home+"/key.pub", "--user-data", "testdata/persistent/user-data")
	d.shell(d.first, `cd /var/lib/muster; until test -d volumes/dev.root/.muster-seeding/usr; do sleep 0.05; done
systemctl kill -s KILL --kill-whom=main muster-agent
test "$(ls -A volumes/dev.root)" = .muster-seeding`)
	d.muster("instance", "start", "dev", "--wait", "--wait-timeout", "10m")
	d.files = d.login("dev", "accept-new", "sudo /srv/describe")
	says(d.t, d.files, "security.capability", "system.posix_acl_access", "0o104755", " 200000 ")
}

// login runs a command by ssh. The host key is known under the name of the instance.
func (d *debianSite) login(name, checking, script string) string {
	d.t.Helper()
	return d.muster("ssh", "debian@"+name, "--", "-q", "-i", d.home+"/key", "-o", "BatchMode=yes",
		"-o", "UserKnownHostsFile="+d.home+"/known", "-o", "StrictHostKeyChecking="+checking, script)
}

// verify checks that dev has booted with its files and its identity, and that its database has at least some rows. It
// returns their number.
func (d *debianSite) verify(after string, least int) (rows int) {
	d.t.Helper()
	if got := d.login("dev", "yes", "sudo /srv/describe"); got != d.files {
		d.t.Fatalf("after %s, the files are\n%s\nwant\n%s", after, got, d.files)
	}
	got := d.login("dev", "yes",
		"systemctl is-system-running --wait; /srv/files/id -u; /srv/files/cat /root/ran; sudo /srv/rows")
	if _, err := fmt.Sscanf(got, "running\n0\nran\nok %d", &rows); err != nil || rows < max(least, 1) {
		d.t.Fatalf("after %s, it prints %q, and had %d rows", after, got, least)
	}
	return rows
}

func (d *debianSite) restoreWithoutMuster() {
	got := d.shell(d.first, "RESTIC_PASSWORD="+d.key+" restic --no-cache -r "+manualDirectory+`/dev.root \
restore latest --target /var/tmp/plain >/dev/null
chroot /var/tmp/plain/dev.root /srv/describe; rm -r /var/tmp/plain`)
	if got != d.files {
		d.t.Errorf("restic has restored\n%s\nwant\n%s", got, d.files)
	}
}

// update changes the volumes of an instance, and boots it again.
func (d *debianSite) update(name, flag, value string) {
	d.muster("instance", "stop", name, "--wait")
	d.muster("instance", "update", name, flag, value)
	d.muster("instance", "start", name, "--wait", "--wait-timeout", "10m")
}

func (d *debianSite) attachVolume() {
	d.update("dev", "--volume", "data:/opt")
	d.login("dev", "yes", "echo attached | sudo tee /opt/note")
	d.login("dev", "yes", "sudo useradd --create-home --base-dir /opt guest && sudo cp -r .ssh /opt/guest")
}

// clone gives a colleague a clone, refreshes its root from the original, and detaches its volume.
func (d *debianSite) clone() {
	command(d.t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "ann", "-f", d.home+"/ann")
	d.t.Log(d.muster("instance", "clone", "dev", "twin", "--ssh-key", d.home+"/ann.pub", "--wait"))
	inClone := func(script string) string { return d.muster("exec", "twin", "--", "sh", "-c", script) }
	for file, isSame := range map[string]bool{
		"/etc/machine-id": false, "/etc/ssh/ssh_host_ed25519_key.pub": false, "/etc/hostname": false, "/root/ran": true,
		"/opt/note": true,
	} {
		original, clone := d.login("dev", "yes", "sudo cat "+file), inClone("cat "+file)
		if (original == clone) != isSame {
			d.t.Errorf("%s is %q, and in the clone %q", file, original, clone)
		}
	}
	inClone("cd /opt/guest/.ssh && test ! -e authorized_keys && test -s authorized_keys.before-clone")
	d.muster("volume", "restore", "dev.root", "--as", "twin.root", "--stop-apps")
	d.muster("volume", "restore", "data", "--as", "twin-data", "--stop-apps")
	keys := inClone("find /root /home /opt -name authorized_keys -exec cat {} +")
	if want := command(d.t, "cat", d.home+"/ann.pub"); strings.TrimSpace(keys) != strings.TrimSpace(want) {
		d.t.Errorf("keys of the refreshed clone = %q, want %q", keys, want)
	}
	d.muster("volume", "export", "data", d.home+"/data.tar")
	d.muster("instance", "stop", "twin", "--wait")
	d.muster("volume", "import", "twin-data", d.home+"/data.tar")
	d.muster("instance", "start", "twin", "--wait", "--wait-timeout", "10m")
	inClone("cd /opt/guest/.ssh && test ! -e authorized_keys && test -s authorized_keys.before-clone")
	d.update("twin", "--remove-volume", "twin-data")
	inClone("test ! -e /opt/note")
	d.muster("instance", "terminate", "twin", "--wait")
	for _, volume := range []string{"twin.root", "twin-data"} {
		until(d.t, "no backup reads "+volume, func() bool {
			_, err := d.try("volume", "remove", volume)
			return err == nil
		})
	}
}
