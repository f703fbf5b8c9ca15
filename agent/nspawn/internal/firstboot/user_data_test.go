package firstboot_test

import (
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn/internal/firstboot"
)

func TestApply_FailsUserDataThatWouldNeverRun(t *testing.T) {
	for userData, fails := range map[string]bool{
		"":                                 false,
		"#!/bin/sh":                        false,
		"#cloud-config":                    false,
		"#cloud-config\n---\n":             false,
		"\n#Cloud-Config\nruncmd: [ls]":    false,
		"#cloud-config-archive\n- ls":      false,
		"## template: jinja\n{{ x }}":      false,
		"Content-Type: a\nMIME-Version: 1": false,
		"#cloud-init\nruncmd: [ls]":        true,
		"#cloud-config\napt-get update":    true,
		"## template: other":               true,
	} {
		root := newRoot(t, "/usr/bin/cloud-init")
		if err := apply(root, userData); err != nil || root.Has("/var/lib/muster-user-data/pending") != fails {
			t.Errorf("%q: want failure %t; %v", userData, fails, err)
		}
	}
}

func TestApply_EnablesCloudInitOnlyIfNeeded(t *testing.T) {
	const disabled = "/etc/cloud/cloud-init.disabled"
	for userData, stays := range map[string]bool{"": true, "#!/bin/sh": true, "#cloud-config": false} {
		root := newRoot(t, "/usr/bin/cloud-init", disabled)
		if err := apply(root, userData); err != nil || root.Has(disabled) != stays {
			t.Errorf("%q: want disabled %t; %v", userData, stays, err)
		}
	}
}

func TestApply_ListsTheHostNameOfUserData(t *testing.T) {
	for config, want := range map[string]string{
		"runcmd: [ls]":                     "old",
		"hostname: mail":                   "127.0.1.1 mail\nold",
		"fqdn: mail.example":               "127.0.1.1 mail.example mail\nold",
		"hostname: mx\nfqdn: mail.example": "127.0.1.1 mail.example mx\nold",
		`hostname: "two\nlines"`:           "old",
	} {
		root := newRoot(t, "/usr/bin/cloud-init", "/etc/hosts")
		for range 2 { // as after a crash
			if err := apply(root, "#cloud-config\n"+config); err != nil || read(root, "/etc/hosts") != want {
				t.Errorf("%q gives %q, %v", config, read(root, "/etc/hosts"), err)
			}
		}
	}
}

func TestHasPendingUserData(t *testing.T) {
	const cloudInit, instances = "/usr/bin/cloud-init", "/var/lib/cloud/instances/"
	for name, c := range map[string]struct {
		files    []string
		userData string
		want     bool
	}{
		"none":                  {[]string{cloudInit}, "", false},
		"a script":              {nil, "#!/bin/sh", true},
		"after an ended boot":   {[]string{cloudInit, instances + "k3f9-i-1/sem/consume_data"}, "#cloud-config", true},
		"in an exported image":  {[]string{cloudInit, instances + "other/sem/config_scripts_user"}, "#cloud-config", true},
		"cloud-init has run it": {[]string{cloudInit, instances + "k3f9-i-1/sem/config_scripts_user"}, "#cloud-config", false},
	} {
		root := newRoot(t, c.files...)
		if err := apply(root, c.userData); err != nil || firstboot.HasPendingUserData(root) != c.want {
			t.Errorf("%s: want %t; %v", name, c.want, err)
		}
	}
}
