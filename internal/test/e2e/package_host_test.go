package e2e_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// packaged is a host on which docs/guides/install.md is followed. Its commands run in /opt/packages.
type packaged struct {
	*testhost.Host
	page map[string][]string // the blocks of commands in each section, by its heading
}

var shellBlock = regexp.MustCompile("(?ms)^```sh\n(.*?)^```")

// readCommands returns the commands of each section of a page in docs.
func readCommands(t *testing.T, page string) map[string][]string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	commands := map[string][]string{}
	for part := range strings.SplitSeq("\n"+string(text), "\n## ") {
		heading, body, _ := strings.Cut(part, "\n")
		for _, block := range shellBlock.FindAllStringSubmatch(body, -1) {
			commands[heading] = append(commands[heading], block[1])
		}
	}
	return commands
}

// bootPackaged boots a host with apt that has the packages of a directory, and more programs. It is a fresh
// Debian of the given release, or else made of this machine's packages.
func bootPackaged(t *testing.T, release, packages string, programs ...string) packaged {
	t.Helper()
	h := testhost.Boot(t, testhost.Options{
		Release:  release,
		Binds:    map[string]string{"/opt/built": packages},
		Packages: append(programs, "apt", "dpkg", "diffutils", "tar", "e2fsprogs", "curl", "ca-certificates"),
	})
	// Roots of instances are overlays, which cannot be on the host's own root: that is one too.
	h.Run(t, "sh", "-ec", `mkdir -p /var/lib/muster /var/tmp/muster /opt/packages /etc/apt/apt.conf.d
		mount --bind /var/tmp/muster /var/lib/muster
		echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes`)
	return packaged{h, readCommands(t, "guides/install.md")}
}

// follow runs a block of commands of a section, with its placeholders replaced, and returns their output.
func (h packaged) follow(t *testing.T, heading string, block int, replace ...string) string {
	t.Helper()
	blocks := h.page[heading]
	if block >= len(blocks) {
		t.Fatalf("under %q, docs/guides/install.md has %d blocks of commands", heading, len(blocks))
	}
	commands := strings.NewReplacer(replace...).Replace(blocks[block])
	out, err := h.Try(t.Context(), "sh", "-exc", "cd /opt/packages\n"+commands)
	if err != nil {
		t.Fatalf("%s: %v\n%s", heading, err, out)
	}
	return out
}

// offer puts the packages of one version into the directory in which the commands run.
func (h packaged) offer(t *testing.T, version string) {
	t.Helper()
	h.Run(t, "sh", "-ec", "rm -f /opt/packages/*; cp /opt/built/"+version+"/*.deb /opt/packages")
}

// connect connects two hosts by a cable of their own.
func connect(t *testing.T, a, b packaged) {
	t.Helper()
	command(t, "nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", a.PID()), "ip", "link", "add", "lan", "type", "veth",
		"peer", "name", "lan", "netns", fmt.Sprint(b.PID()))
	for address, h := range map[string]packaged{"10.0.0.1/24": a, "10.0.0.2/24": b} {
		h.Run(t, "sh", "-ec", "ip address add "+address+" dev lan; ip link set lan up")
	}
}

// within waits up to two minutes, because the machine may be slow.
func within(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !ok(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within two minutes: %s", what)
		}
	}
}

// TestPackages_Debian installs, uses, upgrades and removes the package by the commands in docs/guides/install.md. A second
// host joins the first.
func TestPackages_Debian(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	packages := buildTwoVersions(t)
	for _, release := range []string{"bookworm", "trixie"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			followInstallPage(t, release, packages)
		})
	}
}

func followInstallPage(t *testing.T, release, packages string) {
	first, second := bootPackaged(t, release, packages, "needrestart"), bootPackaged(t, release, packages, "needrestart")
	first.Run(t, "grep", "-x", "VERSION_CODENAME="+release, "/etc/os-release")
	connect(t, first, second)
	for _, h := range []packaged{first, second} {
		h.offer(t, "0.0.1")
		h.follow(t, "Install the package", 0)
	}
	first.startCluster(t)
	first.keepsInstance(t, "needrestart", func() { first.updateLibrary(t) })

	token := regexp.MustCompile(`muster-join_\S+@\S+`).FindString(first.follow(t, "Add machines", 0))
	second.follow(t, "Add machines", 1, "TOKEN@HOST", token)
	first.awaitUse(t, second)

	first.upgrade(t)
	first.awaitUse(t, second)

	first.follow(t, "Uninstall", 0)
	first.Run(t, "sh", "-exc", "test ! -e /usr/bin/muster; test -s /var/lib/muster-server/muster.db")
	first.follow(t, "Install the package", 0)
	first.follow(t, "Start a server", 0)
	first.follow(t, "Start an agent", 0)
	first.awaitUse(t, second)

	first.purge(t)
}

// startCluster starts the server, the agent and an app, whose unit refuses a restart.
func (h packaged) startCluster(t *testing.T) {
	t.Helper()
	out, _ := h.Try(t.Context(), "systemctl", "is-active", "muster-server", "muster-agent")
	if out != "inactive\ninactive\n" {
		t.Errorf("after the installation the units are %q", out)
	}
	h.follow(t, "Start a server", 0)
	h.follow(t, "Start an agent", 0)
	if out := h.follow(t, "Start an agent", 1); !strings.HasSuffix(out, "\nhello\n") {
		t.Errorf("the first app answers %q", out)
	}
	h.keepsInstance(t, "systemctl restart", func() {
		if _, err := h.Try(t.Context(), "systemctl", "restart", h.instanceUnit(t)); err == nil {
			t.Error("the restart of an instance's unit was not refused")
		}
	})
}

// upgrade installs the next version, which restarts the server and keeps its settings.
func (h packaged) upgrade(t *testing.T) {
	t.Helper()
	h.offer(t, "0.0.2")
	server := h.mainProcess(t, "muster-server")
	h.follow(t, "Upgrade", 0)
	if h.mainProcess(t, "muster-server") == server {
		t.Error("the server was not restarted by the upgrade")
	}
	settings := h.Run(t, "cat", "/etc/default/muster-server")
	if !strings.Contains(settings, "\nMUSTER_LISTEN=10.0.0.1:9000\n") {
		t.Errorf("after the upgrade the server's settings are %q", settings)
	}
}

// purge stops everything of the package, and nothing of another agent on the same host. It keeps the data, and says so.
func (h packaged) purge(t *testing.T) {
	t.Helper()
	h.Run(t, "sh", "-exc", `systemd-run --quiet --slice=muster.slice --unit=muster-other-i-1-1 sleep infinity
		nft add table ip muster-mb0123456789ab
		mkdir -p /var/lib/muster/volumes/notes; echo precious >/var/lib/muster/volumes/notes/text`)
	const advice = "run: rm -rf --one-file-system /var/lib/muster /var/lib/muster-server"
	if said := h.Run(t, "apt-get", "purge", "muster"); !strings.Contains(said, advice) {
		t.Errorf("the purge does not say how to delete the data:\n%s", said)
	}
	h.Run(t, "sh", "-exc", `test ! -e /etc/default/muster-agent
		test -s /var/lib/muster-server/muster.db; test -s /var/lib/muster-server/admin.key
		grep precious /var/lib/muster/volumes/notes/text
		test "$(nft list tables)" = 'table ip muster-mb0123456789ab'
		systemctl is-active muster-other-i-1-1
		test "$(systemctl --no-legend list-units 'muster-*.service' | wc -l)" = 1`)
}

// awaitUse waits until both nodes are HEALTHY, and the app of the first host answers the second.
func (h packaged) awaitUse(t *testing.T, second packaged) {
	t.Helper()
	within(t, "both nodes are HEALTHY", func() bool {
		out, err := h.Try(t.Context(), "muster", "node", "list")
		return err == nil && strings.Count(out, " HEALTHY ") == 2
	})
	within(t, "the app answers the other host", func() bool {
		out, err := second.Try(t.Context(), "curl", "-s", "http://10.0.0.1:30080/")
		return err == nil && out == "hello\n"
	})
}
