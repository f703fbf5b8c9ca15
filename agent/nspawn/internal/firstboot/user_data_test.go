package firstboot_test

import "testing"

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
