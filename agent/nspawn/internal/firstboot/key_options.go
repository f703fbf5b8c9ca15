package firstboot

import (
	_ "embed"
	"errors"
	"strings"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

//go:embed key_options.py
var keyOptionsScript string

const (
	keyOptionsFile = "/etc/cloud/muster-key-options"
	// keyOptionsName begins as the units of cloud-init do, so that its failure counts as one of the user data.
	keyOptionsName = "cloud-init-muster-keys.service"
	keyOptionsUnit = `[Unit]
Description=Options of root's ssh keys from the user data
After=cloud-init.service cloud-init-network.service
Before=ssh.service sshd.service cloud-config.service
ConditionFileNotEmpty=` + rootKeysFile + `
ConditionPathExists=/var/lib/cloud/instance/sem/config_ssh
ConditionPathExists=!/var/lib/cloud/instance/sem/muster_key_options

[Service]
Type=oneshot
StandardOutput=journal+console
ExecStart=` + keyOptionsFile + `
ExecStart=/bin/touch /var/lib/cloud/instance/sem/muster_key_options
`
)

// guardKeyOptions covers the keys that readLogins cannot see, such as those of an #include or a template. A unit reads
// them from cloud-init's merged configuration, and restores their options before sshd starts.
func guardKeyOptions(root machine.Rootfs, userData string) error {
	if userData == "" || strings.HasPrefix(userData, "#!") || !root.Has("/usr/bin/python3") {
		return nil
	}
	const units = "/etc/systemd/system/"
	return errors.Join(
		writeFile(root, keyOptionsFile, keyOptionsScript, 0o755),
		writeFile(root, units+keyOptionsName, keyOptionsUnit, 0o644),
		writeFile(root, units+"cloud-init.target.d/muster-keys.conf", "[Unit]\nWants="+keyOptionsName+"\n", 0o644),
	)
}
