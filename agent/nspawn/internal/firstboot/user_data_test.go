package firstboot_test

import (
	"fmt"
	"strings"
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

// archiveOf returns a MIME archive with one part.
func archiveOf(boundary, mediaType, text string) string {
	return fmt.Sprintf("Content-Type: multipart/mixed; boundary=%[1]s\nMIME-Version: 1.0\n\n"+
		"--%[1]s\nContent-Type: %s\n\n%s\n--%[1]s--\n", boundary, mediaType, text)
}

// Root gets the keys of the launch unless cloud-init would find disable_root in the user data. If the agent can't parse
// a plain cloud-config, root gets no key either, and the boot says so.
func TestApply_ReadsDisableRootAsCloudInitDoes(t *testing.T) {
	const config, disables = "text/cloud-config", "#cloud-config\ndisable_root: true\n"
	const loneDash, broken = "runcmd: [[su, -, deploy]]", "runcmd: [ls"
	for _, test := range []struct {
		name, userData      string
		wantKey, wantReport bool
	}{
		{name: "a lone dash", userData: "#cloud-config\n" + loneDash, wantKey: true},
		{name: "beside a lone dash", userData: disables + loneDash},
		{name: "beside a lone dash in an archive", userData: archiveOf("a", config, disables+loneDash)},
		{name: "beside a comment without a blank", userData: disables + `runcmd: ["ls"]# for now`},
		{name: "beside a repeated key", userData: disables + "runcmd: [a]\nruncmd: [b]"},
		{name: "repeated as false", userData: disables + "disable_root: false", wantKey: true},
		{name: "in quotes", userData: "#cloud-config\ndisable_root: 'True'"},
		{name: "as a number", userData: "#cloud-config\ndisable_root: 1"},
		{name: "merged", userData: "#cloud-config\nx: &x {disable_root: true}\n<<: *x"},
		{name: "by an alias", userData: "#cloud-config\nx: &x yes\ndisable_root: *x"},
		{
			name:     "in an archive inside an archive",
			userData: archiveOf("a", "multipart/mixed; boundary=b", "--b\n\n"+disables+"\n--b--"),
		},
		{name: "a broken config", userData: "#cloud-config\n" + broken, wantReport: true},
		{name: "no mapping", userData: "#cloud-config\ndisable_root:true", wantReport: true},
		{name: "a broken part", userData: archiveOf("a", "text/plain", "#cloud-config\n"+broken), wantReport: true},
		{name: "a broken part with only its type", userData: archiveOf("a", config, broken), wantReport: true},
		{name: "an empty part", userData: archiveOf("a", config, "#cloud-config\n---\n"), wantKey: true},
		{name: "a script", userData: archiveOf("a", "text/x-shellscript", "echo [ {"), wantKey: true},
		{
			name:     "a template",
			userData: archiveOf("a", config, "## template: jinja\n#cloud-config\n{% if a %}b{% endif %}"),
			wantKey:  true,
		},
		{name: "a list of parts", userData: "#cloud-config-archive\n- content: a", wantKey: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			root := newRoot(t, "/usr/bin/cloud-init")

			if err := apply(root, test.userData); err != nil {
				t.Fatal(err)
			}

			if hasKey := root.Has(rootKeys); hasKey != test.wantKey {
				t.Errorf("root has the key = %t, want %t", hasKey, test.wantKey)
			}
			script := read(root, "/var/lib/muster-user-data/pending")
			isReported := strings.Contains(script, "root gets no ssh key")
			if (script != "") != test.wantReport || isReported != test.wantReport {
				t.Errorf("the boot runs %q, want a report = %t", script, test.wantReport)
			}
		})
	}
}
