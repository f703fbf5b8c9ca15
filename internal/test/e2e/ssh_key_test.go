package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/checkout"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestSSHKeys_KeepTheirOptions logs in to a real sshd as both users, after a real cloud-init has run.
func TestSSHKeys_KeepTheirOptions(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap", "ssh")
	c := checkout.NewShared(t)
	archive, err := filepath.EvalSymlinks(debianLink)
	check(t, err)
	c.StartDev("", "--cpus 8")
	c.Run(`set -e; bin/muster image import debian ` + archive + `
for key in plain limited own; do ssh-keygen -q -t ed25519 -N '' -f $key; done
echo "restrict,command=\"echo forced\" $(cat limited.pub)" >limited.line`)
	own, err := os.ReadFile(c.Dir + "/own.pub")
	check(t, err)
	const keys, forced = "#cloud-config\nssh_authorized_keys:\n- ", `command="echo forced" `
	// Only cloud-init can see the keys of a template, as those of an #include.
	const template = "## template: jinja\n#cloud-config\n{{ 'ssh_authorized_keys' }}:\n- "
	for name, data := range map[string]struct{ beforeKey, asRoot, asUser string }{
		"open":       {keys, "root", "debian"},
		"restricted": {keys + forced, "forced", "forced"},
		"template":   {template + forced, "forced", "forced"},
	} {
		check(t, os.WriteFile(c.Dir+"/data", []byte(data.beforeKey+string(own)), 0o600))
		c.Run("bin/muster instance launch --image debian --name " + name +
			" --ssh-key plain.pub --ssh-key limited.line --user-data data --wait --wait-timeout 10m")
		says(t, c.AwaitText("bin/muster instance show "+name, ""), "SUCCEEDED")
		for _, login := range []struct{ user, key, want string }{
			{"root", "plain", "root"},
			{"debian", "plain", "debian"},
			{"root", "limited", "forced"},
			{"debian", "limited", "forced"},
			{"root", "own", data.asRoot},
			{"debian", "own", data.asUser},
		} {
			got := c.AwaitText("bin/muster ssh "+login.user+"@"+name+" -- -q -F /dev/null -i "+login.key+
				" -o IdentitiesOnly=yes -o BatchMode=yes -o UserKnownHostsFile=known id -un", "")
			if !strings.HasPrefix(got, login.want) {
				t.Errorf("%s@%s with the key %s prints %q, want %q", login.user, name, login.key, got, login.want)
			}
		}
	}
}

// The cloud-init of the image judges user data. If it has not read a configuration, the launch fails with the parser's
// message, and root's key stays locked.
func TestUserData_IsJudgedByTheImage(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap", "ssh")
	c := checkout.NewShared(t)
	archive, err := filepath.EvalSymlinks(debianLink)
	check(t, err)
	c.StartDev("", "--cpus 8")
	c.Run("bin/muster image import debian " + archive + " && ssh-keygen -q -t ed25519 -N '' -f key")
	for name, test := range map[string]struct{ userData, wantMessage, wantOfRoot string }{
		"tab":      {"#cloud-config\ndisable_root: true\t# only debian\n", "line 2 column 19", "Please login as"},
		"template": {"## template: jinja\n#cloud-config\n{{ 'a: [' }}\n", "Invalid format", "Please login as"},
		"unknown":  {"#cloud-init\nruncmd: [ls]\n", "nothing that it knows", "Please login as"},
		"disabled": {"#cloud-config\ndisable_root: true\n", "", "Please login as"},
		"json":     {"#cloud-config\n" + `{"fqdn": "mail.example", "final_message": "\/ \ud83d\ude00"}`, "", "mail.example"},
	} {
		check(t, os.WriteFile(c.Dir+"/data", []byte(test.userData), 0o600))
		said := c.AwaitText("bin/muster instance launch --image debian --name "+name+
			" --ssh-key key.pub --user-data data --wait --wait-timeout 10m 2>&1; echo code $?", "code ")
		if hasFailed := !strings.Contains(said, "code 0"); hasFailed != (test.wantMessage != "") {
			t.Errorf("%s: the launch prints %s", name, said)
		}
		says(t, said, test.wantMessage)
		says(t, c.AwaitText("bin/muster ssh root@"+name+" -- -q -F /dev/null -i key -o IdentitiesOnly=yes "+
			"-o BatchMode=yes -o UserKnownHostsFile=known hostname -f", ""), test.wantOfRoot)
		c.Run("bin/muster instance terminate " + name)
	}
}
