package e2e_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// keyedHosts returns a host with a server and its agent, and one with sshd on port 2222. The first has a key for root
// and admin of the second.
func keyedHosts(t *testing.T) (server, other packaged) {
	t.Helper()
	packages := buildTwoVersions(t, sharedProgram())
	server = bootPackaged(t, "", packages, "openssh-client")
	other = bootPackaged(t, "", packages, "gzip", "openssh-server", "perl-base", "sudo")
	connect(t, server, other)
	server.offer(t, "0.0.1")
	server.follow(t, "Install the package", 0)
	server.Run(t, "systemctl", "enable", "--now", "muster-server", "muster-agent")
	key := server.Run(t, "sh", "-ec", `mkdir -m 0700 -p /root/.ssh
		ssh-keygen -q -t ed25519 -N '' -f /root/key
		cat /root/key.pub`)
	other.Run(t, "sh", "-ec", `echo 'admin:x:1500:1500::/home-admin:/bin/sh' >>/etc/passwd
		echo 'admin:*:19000:0:99999:7:::' >>/etc/shadow
		echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
		for home in /root /home-admin; do
			mkdir -p -m 0700 $home/.ssh
			echo "$1" >$home/.ssh/authorized_keys
		done
		chown -R 1500:1500 /home-admin
		# Debian's packages create these files when they are installed.
		cp /usr/share/openssh/sshd_config /etc/ssh
		for kind in auth account password session; do
			echo "$kind required pam_permit.so" >/etc/pam.d/common-$kind
		done
		cp /etc/pam.d/common-session /etc/pam.d/common-session-noninteractive
		echo 'Port 2222' >/etc/ssh/sshd_config.d/port.conf
		hostname edge
		ssh-keygen -A
		systemctl start ssh`, "sh", strings.TrimSpace(key))
	return server, other
}

// machineAdd runs `muster machine add` for the other host and returns its output and messages.
func (h packaged) machineAdd(t *testing.T, args ...string) (string, error) {
	t.Helper()
	command := append([]string{"-ec", `muster machine add -p 2222 -i /root/key "$@" 2>&1`, "sh"}, args...)
	out, err := h.Try(t.Context(), append([]string{"sh"}, command...)...)
	t.Logf("muster machine add %s: %v\n%s", strings.Join(args, " "), err, out)
	return out, err
}

// refuses expects that the other host is not added, for a reason, and has nothing of muster afterwards.
func (h packaged) refuses(t *testing.T, other packaged, reason string, args ...string) {
	t.Helper()
	if out, err := h.machineAdd(t, args...); err == nil || !strings.Contains(out, reason) {
		t.Errorf("it is %v, want a failure with %q", err, reason)
	}
	if left := other.left(t); left != "" {
		t.Errorf("afterwards the machine has %q", left)
	}
}

// left returns what a host has of muster. Its script has no semicolon: if systemd reloads before the script starts, it
// reads one back as \;.
func (h packaged) left(t *testing.T) string {
	t.Helper()
	return h.Run(t, "sh", "-c", `ls -d /usr/local/bin/muster* /usr/bin/muster /usr/local/lib/systemd/system/* \
		/etc/default/muster* /var/lib/muster/* /var/lib/muster-add* /etc/needrestart/conf.d/muster* 2>/dev/null
		! systemctl is-active --quiet muster-agent || echo agent`)
}

// uid returns the uid of a node that is HEALTHY.
func (h packaged) uid(t *testing.T, node string) string {
	t.Helper()
	var shown struct{ UID, Status string }
	if err := json.Unmarshal([]byte(h.Run(t, "muster", "node", "show", node, "-o", "json")), &shown); err != nil {
		t.Fatal(err)
	}
	if shown.Status != "HEALTHY" {
		t.Errorf("the node %s is %s", node, shown.Status)
	}
	return shown.UID
}

// TestPackages_MachineAdd adds a host to a cluster with sshd and sudo: with the server's program, then with a package.
func TestPackages_MachineAdd(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	server, other := keyedHosts(t)
	within(t, "the server's own node is HEALTHY", func() bool {
		out, err := server.Try(t.Context(), "muster", "node", "list")
		return err == nil && strings.Contains(out, " HEALTHY ")
	})
	taken := strings.TrimSpace(server.Run(t, "hostname"))
	server.refuses(t, other, "MUSTER_LISTEN=0.0.0.0:9000", "root@10.0.0.2")
	server.Run(t, "sh", "-ec", `echo MUSTER_LISTEN=0.0.0.0:9000 >>/etc/default/muster-server
		systemctl restart muster-server`)

	server.refuses(t, other, "root@10.0.0.2: connect: Host key verification failed; log in", "root@10.0.0.2")
	server.Run(t, "sh", "-ec", "ssh-keyscan -p 2222 10.0.0.2 >/root/.ssh/known_hosts")
	server.refuses(t, other, "start the agent: muster: the name "+taken+" belongs to", "--name", taken, "root@10.0.0.2")
	server.refuses(t, other, "start the agent: muster: the name "+taken+" belongs to", "--name", taken, "root@10.0.0.2",
		"--package", "/opt/built/0.0.1")

	server.Run(t, "sh", "-c", `muster machine add -p 2222 -i /root/key root@10.0.0.2 2>/run/said &
		until grep -q 'copy muster' /run/said; do sleep 0.01; done
		kill $!
		wait $!
		test $? = 130`)
	within(t, "nothing is left of an interrupted installation", func() bool { return other.left(t) == "" })

	watchSecrets(t, other)
	if out, err := server.machineAdd(t, "--label", "zone=a", "admin@10.0.0.2"); err != nil {
		t.Fatal("the machine was not added")
	} else if !strings.Contains(out, " minimal ") {
		t.Error("the node lacks the default image")
	}
	other.checkNeedrestartRule(t, "muster-k3f9-i-1-1.service")
	uid := server.uid(t, "edge")
	out, err := server.machineAdd(t, "root@nowhere", "root@10.0.0.2")
	if err == nil || !strings.Contains(out, "1 of 2 machines not added; run the command again for root@nowhere\n") {
		t.Errorf("with a host that does not exist, it is %v", err)
	}
	if !strings.Contains(out, "\nedge ") || server.uid(t, "edge") != uid {
		t.Error("the machine was not upgraded, or is another node")
	}
	checkSecrets(t, other)

	other.Run(t, "sh", "-ec", `systemctl disable --now muster-agent
		rm -r /usr/local/bin/muster /usr/local/lib/systemd/system/muster-* /etc/default/muster-* /var/lib/muster/*
		systemctl daemon-reload`)
	server.Run(t, "sh", "-ec", "muster node remove edge; muster node forget edge")
	for _, version := range []string{"0.0.1", "0.0.2"} {
		_, err := server.machineAdd(t, "root@10.0.0.2", "--name", "second", "--package", "/opt/built/"+version)
		if err != nil {
			t.Fatalf("the package %s was not installed", version)
		}
		if out := other.Run(t, "dpkg-query", "--show", "muster"); out != "muster\t"+version+"\n" {
			t.Errorf("installed is %q, want %s", out, version)
		}
		server.uid(t, "second")
	}
}

// watchSecrets notes command lines with a join token. It returns once it has seen one, which it makes itself.
func watchSecrets(t *testing.T, h packaged) {
	t.Helper()
	h.Run(t, "sh", "-ec", `cat >/run/watch-secrets <<-'END'
			while sleep 0.05; do
				cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' '\n' | grep 'muster-join[_]' >>/run/secrets-seen
			done
		END
		systemd-run --quiet --unit=watch-secrets sh /run/watch-secrets
		word=muster-join
		sh -c 'sleep 100; true' "$word"_example &
		until [ -s /run/secrets-seen ]; do sleep 0.05; done`)
}

// checkSecrets expects that no command line, log or setting had a join token.
func checkSecrets(t *testing.T, h packaged) {
	t.Helper()
	h.Run(t, "systemctl", "stop", "watch-secrets")
	if seen := h.Run(t, "sh", "-c", `sort -u /run/secrets-seen; journalctl --quiet | grep 'muster-join[_]'
		grep 'muster-join[_]' /etc/default/muster-agent; true`); seen != "muster-join_example\n" {
		t.Errorf("these contain a token: %q", seen)
	}
}
