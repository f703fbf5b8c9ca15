package firstboot_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn/internal/firstboot"
)

func TestApply_EnablesCloudInitOnlyIfNeeded(t *testing.T) {
	const disabled = "/etc/cloud/cloud-init.disabled"
	for userData, stays := range map[string]bool{"": true, "#!/bin/sh": true, "#cloud-config": false} {
		root := newRoot(t, "/usr/bin/cloud-init", disabled)
		if err := apply(root, userData); err != nil || root.Has(disabled) != stays {
			t.Errorf("%q: want disabled %t; %v", userData, stays, err)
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

// The script runs with the interpreter of cloud-init. An image that was exported from an instance loses that instance's.
func TestApply_ChecksOnlyUserDataForCloudInit(t *testing.T) {
	const script = "/etc/cloud/muster-check"
	for userData, wantStart := range map[string]string{
		"":                   "",
		"#!/bin/sh":          "",
		"#cloud-config\n\t[": "#!/opt/python3.9 -s\n# Written by muster",
	} {
		root := newRoot(t, "/usr/bin/cloud-init", script)
		err := root.ReplaceFile("/usr/bin", "cloud-init", "#!/opt/python3.9 -s\nimport sys\n", 0o755)

		if err := errors.Join(err, apply(root, userData)); err != nil {
			t.Fatal(err)
		}

		if root.Has(script) != (wantStart != "") || !strings.HasPrefix(read(root, script), wantStart) {
			t.Errorf("%q: the script is %.50q, want %q", userData, read(root, script), wantStart)
		}
	}
}
