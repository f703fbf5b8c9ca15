package firstboot_test

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/firstboot"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

const (
	seedDir    = "/var/lib/cloud/seed/nocloud/"
	rootKeys   = "/root/.ssh/authorized_keys"
	keysConfig = "/etc/cloud/cloud.cfg.d/99_muster_keys.cfg"
	options    = `restrict,command="echo forced" `
)

func newKey(comment string) string {
	public, _, _ := ed25519.GenerateKey(nil)
	key, _ := ssh.NewPublicKey(public)
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))) + " " + comment
}

// wantWords checks which of the keys and settings a file has.
func wantWords(t *testing.T, root machine.Rootfs, file, want string) {
	t.Helper()
	var found []string
	for _, word := range []string{"plain-key", "restrict,", "limited-key", "disable_root"} {
		if strings.Contains(read(root, file), word) {
			found = append(found, word)
		}
	}
	if got := strings.Join(found, " "); got != want {
		t.Errorf("%s has %q, want %q", file, got, want)
	}
}

func TestApply_GivesCloudInitNoOptionsToStrip(t *testing.T) {
	const plain, limited, both = "plain-key", "restrict, limited-key", "plain-key restrict, limited-key"
	for name, c := range map[string]struct{ userData, root, public, config string }{
		"no user data": {"", both, plain, limited},
		"a script":     {"#!/bin/sh", both, plain, limited},
		// The script in the instance unlocks root's keys, with their options.
		"a configuration": {"#cloud-config", "", both, "disable_root"},
	} {
		t.Run(name, func(t *testing.T) {
			root := newRoot(t, "/usr/bin/cloud-init", keysConfig)
			first := machine.FirstBoot{
				SSHKeys: []string{newKey("plain-key"), options + newKey("limited-key")}, UserData: []byte(c.userData),
			}
			if err := firstboot.Apply(root, driver.Spec{Hostname: "dev"}, first); err != nil {
				t.Fatal(err)
			}
			wantWords(t, root, rootKeys, c.root)
			wantWords(t, root, seedDir+"meta-data", c.public)
			wantWords(t, root, keysConfig, c.config)
		})
	}
}

func TestApply_KeepsTheOptionsInAClone(t *testing.T) {
	root := usedRoot(t, "dev")
	spec := driver.Spec{Hostname: "twin", Root: &model.InstanceRoot{New: true}}
	if err := firstboot.Apply(root, spec, machine.FirstBoot{SSHKeys: []string{options + newKey("limited-key")}}); err != nil {
		t.Fatal(err)
	}
	wantWords(t, root, rootKeys, "restrict, limited-key")
	wantWords(t, root, seedDir+"meta-data", "")
}

func TestRestoreKeyOptions_RepairsOnlyUneditedLinesOnce(t *testing.T) {
	const instanceDir = "/var/lib/cloud/instances/i/"
	plain, stripped, edited, own := newKey("plain-key"), newKey("two words"), newKey("edited"), newKey("own")
	authorized := strings.Join([]string{plain, stripped, edited + " by its owner", own, ""}, "\n")
	root := newRoot(t, rootKeys, seedDir+"meta-data", instanceDir+"cloud-config.txt")
	metaData := fmt.Sprintf(`{"instance-id": "i", "public-keys": [%q, %q, %q]}`, plain, options+stripped, options+edited)
	err := errors.Join(root.ReplaceFile(seedDir, "meta-data", metaData, 0o600),
		root.ReplaceFile(instanceDir, "cloud-config.txt", "#cloud-config\nssh_authorized_keys:\n- "+options+own, 0o600))
	repaired := strings.NewReplacer(stripped, options+stripped, own, options+own).Replace(authorized)
	for _, want := range []string{repaired, authorized} { // the second time, the owner has removed the options
		err = errors.Join(err, root.ReplaceFile("/root/.ssh", "authorized_keys", authorized, 0o600), firstboot.RestoreKeyOptions(root))
		if got := read(root, rootKeys); err != nil || got != want {
			t.Errorf("root has\n%s\nwant\n%s%v", got, want, err)
		}
	}
	wantWords(t, root, seedDir+"meta-data", "")
}
