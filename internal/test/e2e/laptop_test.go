package e2e_test

import (
	"context"
	"debug/buildinfo"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/program"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const (
	laptopReleases = "../../../bin/test/releases"
	laptopClient   = "muster-linux-" + runtime.GOARCH
)

// rentedMachine is a fresh Debian. It has what the package depends on, because the test has no network for apt.
func rentedMachine() testhost.Options {
	return testhost.Options{
		Release:  "bookworm",
		Binds:    map[string]string{"/opt/docker-registry": "/usr/bin/docker-registry"},
		Packages: []string{"openssh-server", "sudo", "ufw", "restic", "e2fsprogs", "ca-certificates"},
	}
}

// prepareLaptop builds two releases around the program of the tests, and downloads Debian.
func prepareLaptop() error {
	dir, err := filepath.Abs(laptopReleases)
	if err != nil {
		return err
	}
	for _, version := range []string{"99.0.0-rc1", "99.0.0"} {
		build := exec.Command("env", "OUT="+dir+"/"+version, "VERSION="+version, "ARCH="+runtime.GOARCH, "FORMAT=deb",
			"CLIENTS=linux-"+runtime.GOARCH, sharedProgram(), "../../build/release.sh")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("build a release: %w: %s", err, out)
		}
	}
	return testhost.Download(context.Background(), rentedMachine())
}

// laptopSite is a rented machine, and a computer whose ordinary user follows docs/start/production.md and the
// guides that continue it.
type laptopSite struct {
	t            *testing.T
	own, rented  *testhost.Host
	blocks       map[string][]string // the commands that have not run yet, by the heading of their section
	placeholders *strings.Replacer
}

func TestLaptop(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap", "ssh", "skopeo", "weed")
	l := bootLaptop(t)
	calls := l.serveOutside()
	l.serveImage()
	l.checkRelease()
	l.meetRefusals()
	l.initAndDeploy()
	l.useCommands()
	l.repeatAndUpgrade()
	l.deployByPush()
	l.setUpBackupsAndAlerts(calls)
	l.workAsTeam()
	l.updateSafely()
	l.interruptOnBlankMachine()
	for heading, left := range l.blocks {
		if len(left) > 0 {
			t.Errorf("these commands under %q have not run: %q", heading, left)
		}
	}
}

func bootLaptop(t *testing.T) *laptopSite {
	authority, lan := startPebble(t), newNetwork(t, 0)
	authority.plugInto(t, lan)
	authority.names.Store("shop.example", addressOf(1))
	authority.names.Store("staging.shop.example", addressOf(1))
	releases, err := filepath.Abs(laptopReleases)
	check(t, err)
	l := &laptopSite{t: t, blocks: map[string][]string{}, placeholders: strings.NewReplacer()}
	for _, page := range []string{"start/production.md", "guides/safe-updates.md", "guides/teams.md"} {
		maps.Copy(l.blocks, readCommands(t, page))
	}
	l.rented = testhost.Boot(t, rentedMachine())
	l.own = testhost.Boot(t, testhost.Options{
		Packages: []string{"openssh-client", "git", "curl", "bsdutils"},
		Binds:    map[string]string{"/opt/releases": releases},
	})
	for number, h := range map[int]*testhost.Host{1: l.rented, 2: l.own} {
		command(t, "ip", "-n", lan.id, "link", "add", port(number), "type", "veth",
			"peer", "name", "eth0", "netns", strconv.Itoa(h.PID()))
		command(t, "ip", "-n", lan.id, "link", "set", port(number), "master", "switch", "up")
		l.run(h, 0, "ip link set eth0 up; ip addr add "+addressOf(number)+"/24 dev eth0")
	}
	check(t, os.WriteFile(l.own.Dir+"/var-tmp/root.pem", []byte(authority.root), 0o644))
	command(t, "cp", authority.flags[slices.Index(authority.flags, "--acme-ca-file")+1], l.rented.Dir+"/var-tmp/ca.pem")
	command(t, "cp", "-r", "testdata/laptop", l.own.Dir+"/var-tmp/shop")
	l.run(l.own, 0, `printf '%s\n' ann:x:1500:1500::/srv/ann:/bin/sh runner:x:1501:1501::/srv/runner:/bin/sh >>/etc/passwd
mkdir -p /srv/ann/.ssh /srv/runner/.ssh /usr/local/bin; cp -r /var/tmp/shop /srv/ann; chown -R 1500 /srv/ann
cd /opt; ln -s releases/99.0.0-rc1 release
`+strings.NewReplacer("sudo ", "", "muster-darwin-arm64", laptopClient).Replace(l.nextBlock("Get the client"))+`
echo 203.0.113.7 shop.example >>/etc/hosts`)
	key := l.asUser(`ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519; cat ~/.ssh/id_ed25519.pub`)
	l.onMachine(`useradd -m admin
for home in ~root ~admin; do mkdir -p $home/.ssh; echo '` + key + `' >$home/.ssh/authorized_keys; done
mkdir -p /var/tmp/muster /var/lib/muster; mount --bind /var/tmp/muster /var/lib/muster
install -m 644 /var/tmp/ca.pem /etc
printf 'MUSTER_%s\n' DEFAULT_REGISTRY=none ACME_DIRECTORY=https://pebble.internal:14000/dir ACME_CA_FILE=/etc/ca.pem \
	ACME_RESOLVER=` + pebbleAddress + ` >/etc/default/muster-server
ufw allow 22,80,443/tcp; ufw default allow routed; ufw logging off; ufw --force enable; systemctl start ssh`)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(l.rented.Try(context.Background(), "sh", "-c", "muster why; journalctl -q -o cat -n 30"))
		}
	})
	return l
}

// serveImage starts a registry in the place of Docker Hub. On the machine's loopback it needs no certificate.
func (l *laptopSite) serveImage() {
	l.onMachine(`printf '%s\n' 'version: 0.1' 'http: {addr: "127.0.0.1:5000"}' 'log: {level: error}' \
	'storage: {filesystem: {rootdirectory: /var/tmp/registry}}' >/etc/registry.yml
systemd-run /opt/docker-registry serve /etc/registry.yml
await busybox nc 127.0.0.1 5000 -e true`)
	command(l.t, "nsenter", "--net", "--target="+strconv.Itoa(l.rented.PID()), "skopeo", "copy", "--quiet",
		"--dest-tls-verify=false", "oci:"+stackLayout(l.t, "nginx"), "docker://127.0.0.1:5000/web")
}

// run runs a script, and expects some texts in its two streams. The manual's address stands for the rented machine.
func (l *laptopSite) run(h *testhost.Host, uid int, script string, wants ...string) string {
	l.t.Helper()
	const prelude = `exec 2>&1
fails() { if "$@"; then echo "it succeeded: $*"; exit 1; fi; }
await() { until "$@"; do sleep 0.2; done; }
serves() { curl -sf --cacert /var/tmp/root.pem https://shop.example/ | grep -x "$1"; }
`
	script = strings.ReplaceAll(script, "203.0.113.7", addressOf(1))
	check(l.t, os.WriteFile(h.Dir+"/var-tmp/script", []byte(prelude+script), 0o644))
	options := []string{"--uid=" + strconv.Itoa(uid), "--property=RuntimeMaxSec=240"}
	out, err := h.Command(l.t.Context(), options, "sh", "-e", "/var/tmp/script").CombinedOutput()
	if err != nil {
		l.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	for _, want := range wants {
		if !strings.Contains(string(out), want) {
			l.t.Errorf("%s: want %q in\n%s", script, want, out)
		}
	}
	return strings.TrimSpace(string(out))
}

func (l *laptopSite) asUser(script string, wants ...string) string {
	l.t.Helper()
	return l.run(l.own, 1500, "cd ~/shop\n"+script, wants...)
}

// nextBlock returns the first block of commands of a section that has not run yet.
func (l *laptopSite) nextBlock(heading string) string {
	l.t.Helper()
	left := l.blocks[heading]
	if len(left) == 0 {
		l.t.Fatalf("the path has no further commands under %q", heading)
	}
	l.blocks[heading] = left[1:]
	return strings.TrimSpace(l.placeholders.Replace(left[0]))
}

// follow runs the next block of a section, and logs what the reader sees.
func (l *laptopSite) follow(heading string, wants ...string) string {
	l.t.Helper()
	script := l.nextBlock(heading)
	out := l.asUser(script, wants...)
	l.t.Logf("%s\n%s", script, out)
	if strings.Contains(script, "reload ssh") { // sshd does not listen for a moment, and a reader is slower than that
		l.asUser("await ssh root@203.0.113.7 true")
	}
	return out
}

func (l *laptopSite) onMachine(script string, wants ...string) string {
	l.t.Helper()
	return l.run(l.rented, 0, script, wants...)
}

// checkRelease compares the client's commands and the licences with the whole program.
func (l *laptopSite) checkRelease() {
	t, whole := l.t, os.Getenv(program.Variable)
	l.asUser("cd /opt/releases/99.0.0; sha256sum --check SHA256SUMS", laptopClient+": OK", ".deb: OK")
	l.asUser("fails muster server --listen :1", "only the client; run muster server on a Linux machine")
	pages := strings.Fields(l.asUser("muster man ~/man; ls ~/man"))
	dir := t.TempDir()
	command(t, whole, "man", dir)
	leftOut := regexp.MustCompile(
		`^muster-(dev|server-recover|agent|doctor|sim|image-build-minimal|backup-(show|restore|recover))\b`)
	for page := range strings.FieldsSeq(command(t, "ls", dir)) {
		if has := slices.Contains(pages, page); has == leftOut.MatchString(page) {
			t.Errorf("the client has %s: %t", page, has)
		}
	}
	info, err := buildinfo.ReadFile(whole)
	check(t, err)
	licenses := command(t, "cat", laptopReleases+"/99.0.0/THIRD-PARTY-LICENSES")
	for _, module := range info.Deps {
		if !strings.Contains(licenses, "= "+module.Path+" "+module.Version+": ") {
			t.Errorf("the release lacks the licence of %s", module.Path)
		}
	}
}

func (l *laptopSite) meetRefusals() {
	const refused = "fails muster init root@203.0.113.7"
	l.asUser(refused, "Host key verification failed; log in once")
	l.asUser("ssh-keyscan 203.0.113.7 >~/.ssh/known_hosts; fails muster init admin@203.0.113.7", "NOPASSWD")
	l.asUser("cp /usr/local/bin/muster /opt/releases/99.0.0/*.deb ~; fails ~/muster init root@203.0.113.7",
		"put the deb package of version 99.0.0-rc1 beside it")
	l.onMachine("systemd-run --unit=web --service-type=forking busybox httpd -p 80")
	l.asUser(refused, "port 80 is used by busybox")
	l.onMachine("systemctl stop web; echo AllowTcpForwarding no >/etc/ssh/sshd_config.d/no.conf")
	l.asUser(refused, "allowtcpforwarding no")
	l.onMachine("rm /etc/ssh/sshd_config.d/no.conf; fails command -v muster; fails ls -d /var/lib/muster-*")
}

func (l *laptopSite) initAndDeploy() {
	l.asUser("git init -q -b main; git remote add origin /srv/runner/origin")
	l.asUser("echo GREETING=stored >.env; echo .env >.gitignore")
	began := time.Now()
	out := l.follow("Start the cluster", "muster backup setup", "muster alert add", " "+addressOf(1)+" ")
	l.follow("Check the file")
	l.follow("Store the variables")
	out += l.follow("Deploy", "https://shop.example")
	l.asUser("await serves first")
	took := time.Since(began).Round(100 * time.Millisecond)
	l.t.Logf("from muster init to valid HTTPS: %s", took)
	if took > time.Minute && flag.Lookup(idleMachine).Value.String() == "true" {
		l.t.Error("that is over a minute")
	}
	for _, noise := range []string{"firewall blocks", "discovery feed"} {
		if strings.Contains(out, noise) {
			l.t.Errorf("the first commands speak of %q", noise)
		}
	}
	l.follow("See what runs", "RUNNING")
	l.asUser("muster host nodes", addressOf(1))
	l.asUser("muster cluster forwarding -o json", "PUBLISHED")
	l.onMachine("test -s /usr/share/doc/muster/THIRD-PARTY-LICENSES; journalctl -q | fails grep 'muster_k-[0-9]*_'")
}

func (l *laptopSite) useCommands() {
	l.asUser(`head -c 5000000 /dev/urandom >~/data
test "$(muster exec -i shop/web -- cat <~/data | sha256sum)" = "$(sha256sum <~/data)"
script -qec 'muster exec -it shop/web -- tty' /dev/null`, "/dev/pts/")
	l.asUser(`muster console >~/link & console=$!
await test -s ~/link
page=$(cut -d '#' -f 1 ~/link)
curl -sf -H 'Accept: text/html' --compressed $page | grep -i '<html'
curl -sf -H "Authorization: Bearer $(muster key create page)" --json '{"query": "{whoami {name}}"}' ${page}graphql
kill $console; wait $console || test $? = 130`, `"name":"page"`)
	l.asUser(`muster key create bob >~/key; export XDG_CONFIG_HOME=~/bob
muster login ssh://admin@203.0.113.7 <~/key; muster ps
fails muster ps --server ssh://root@203.0.113.7`, "as bob", "web", "requires an access key")
	l.asUser("muster token create", "@"+addressOf(1)+":9000")
	l.asUser(`muster watch --all -o json >~/events 2>~/said &
await grep -q web ~/events
ssh -O exit -S /tmp/muster-ssh-1500/* root@203.0.113.7
ssh root@203.0.113.7 systemctl restart muster-server
muster deploy later --image minimal -p 8000:8080 --wait -- httpd -f -p 8080
await grep -q later ~/events
grep 'connection lost' ~/said; fails grep 127.0.0.1 ~/said`, addressOf(1)+":8000")
}

func (l *laptopSite) repeatAndUpgrade() {
	const processes = "systemctl show -p MainPID muster-server muster-agent"
	const kept = "muster whoami; muster cluster forwarding; muster exec shop/web -- cat /tmp/mark; serves first"
	l.asUser("muster cluster forwarding open; muster exec shop/web -- touch /tmp/mark")
	l.run(l.own, 0, "ln -sf /opt/releases/99.0.0/"+laptopClient+" /usr/local/bin/muster")
	running, before := l.onMachine(processes), l.asUser(kept)
	l.asUser("muster init root@203.0.113.7", "--upgrade replaces it")
	l.onMachine(processes+"; dpkg-query -W muster", running, "99.0.0~rc1")
	l.asUser(l.nextBlock("Upgrade")+"\n"+kept, before)
	if strings.Contains(l.onMachine(processes+"; dpkg-query -W muster", "99.0.0\n"), running) {
		l.t.Error("the upgrade has restarted nothing")
	}
	l.onMachine("systemctl stop muster-server")
	l.asUser("fails muster ps; muster init root@203.0.113.7", "systemctl status muster-server")
	l.asUser("await muster exec shop/web -- true") // the agent reconnects after its backoff
	l.asUser(kept, before)
}

// deployByPush lets another user deploy each push from a fresh clone, with neither a shell nor a key beyond the project.
func (l *laptopSite) deployByPush() {
	l.follow("Let a pipeline in")
	l.asUser(l.nextBlock("Let a pipeline in") + ` >~/ci-key
echo second >www/index.html; git add .
git -c user.name=ann -c user.email=ann@shop.example commit -qm 'Change the page'`)
	l.run(l.own, 0, `cd /srv/runner; cp -r ../ann/shop ../ann/ci-key .
cp -p ../ann/ci-ssh-key .ssh/id_ed25519; cp ../ann/.ssh/known_hosts .ssh; chown -R 1501 .`)
	l.run(l.own, 1501, `cd; git init -q --bare -b main origin
printf '%s\n' '#!/bin/sh -e' 'unset GIT_DIR' 'git clone -q ~/origin ~/clone' 'cd ~/clone' 'muster up -p shop --wait' \
	>origin/hooks/post-receive
chmod +x origin/hooks/post-receive
export MUSTER_SERVER=ssh://ci@203.0.113.7 MUSTER_KEY=$(cat ci-key)
git -C shop push ../origin main
serves second
muster exec shop/web -- env
muster project history shop
fails muster key list
fails ssh ci@203.0.113.7 true
fails ssh -W 127.0.0.1:5000 ci@203.0.113.7`, "GREETING=stored", "Change the page", "administratively prohibited")
}

// workAsTeam lets the user of the pipeline stand for the colleague.
func (l *laptopSite) workAsTeam() {
	l.follow("Run staging beside production", "https://staging.shop.example")
	l.follow("Preview a change on real data", "the copy preview was removed")
	l.asUser("cp ~/ci-ssh-key.pub ~/bea.pub")
	l.follow("Admit a colleague")
	l.run(l.own, 0, "cp /srv/ann/bea.key /srv/runner; chown 1501 /srv/runner/bea.key")
	l.run(l.own, 1501, "cd ~/clone\n"+l.nextBlock("Admit a colleague")+"\nfails muster up -p shop", "staging has no changes")
	l.follow("When someone leaves", "is RUNNING")
	l.run(l.own, 1501, "fails muster ps")
	l.asUser("muster exec staging/web -- env; muster down -p staging --volumes --yes", "GREETING=changed")
}

// eraseMuster makes a machine blank. Its /var/lib/muster is a mount point, so only the content can be deleted.
const eraseMuster = "dpkg --purge muster; find /var/lib/muster -xdev -mindepth 1 -delete; " +
	"rm -rf /var/lib/muster-server /var/lib/private/muster-server"

// interruptOnBlankMachine also uses sudo, a closed port, a server that fails, and the key of a former cluster.
func (l *laptopSite) interruptOnBlankMachine() {
	l.onMachine(`cp /etc/default/muster-server /root; ` + eraseMuster + `; cp /root/muster-server /etc/default
echo MUSTER_RETAIN_FOR=long >>/etc/default/muster-server
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin; ufw insert 1 deny from any to 0.0.0.0/0 port 443`)
	l.asUser(`for step in 'check the machine' 'install the package'; do
	rm -f ~/said
	muster init admin@203.0.113.7 2>~/said &
	until grep -qs "$step" ~/said; do kill -0 $! || { cat ~/said; exit 1; }; sleep 0.01; done
	kill $!; wait $! || test $? = 130
done
fails muster init admin@203.0.113.7`, "start the server: ", "MUSTER_RETAIN_FOR")
	l.onMachine("cp /root/muster-server /etc/default")
	l.asUser("muster init admin@203.0.113.7; muster cluster forwarding -o json", "ufw allow 443/tcp", "PUBLISHED")
	l.asUser("muster init root@203.0.113.7; muster node list", "create an access key", " HEALTHY ")
	l.onMachine("fails ls -d /var/lib/muster-[ai]*")
}
