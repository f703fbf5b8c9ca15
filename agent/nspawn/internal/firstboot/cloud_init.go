package firstboot

import (
	"errors"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

const seedDir = "/var/lib/cloud/seed/nocloud/"

// cloudConfig keeps cloud-init from looking for a metadata server, and from what the node does. User data overrides it.
const cloudConfig = `# Written by muster before the first boot.
datasource_list: [NoCloud, None]
network: {config: disabled}
disable_root: false
ssh_deletekeys: false
ssh_genkeytypes: [ed25519]
preserve_hostname: true
manage_etc_hosts: false
locale: C.UTF-8
growpart: {mode: "off"}
resize_rootfs: false
`

// disabledFile is in the cloud images of LXC.
const disabledFile = "/etc/cloud/cloud-init.disabled"

func hasCloudInit(root machine.Rootfs) bool {
	return root.Has("/usr/bin/cloud-init") && !root.Has(disabledFile)
}

// enableCloudInit turns a disabled cloud-init on, if only that can run the user data.
func enableCloudInit(root machine.Rootfs, userData string) error {
	if userData == "" || strings.HasPrefix(userData, "#!") {
		return nil
	}
	return root.Remove(disabledFile)
}

// failIfUnusable makes the boot report user data that cloud-init would skip with only a line in its log, or that has
// cost root its keys.
func failIfUnusable(root machine.Rootfs, userData string, logins cloudLogins) error {
	var problem string
	switch {
	case logins.IsUnreadable:
		problem = "a #cloud-config in this user data is not a valid YAML mapping, so root gets no ssh key: " +
			"find the mistake with cloud-init schema --system, and launch again"
	case userData != "" && !isRecognised(userData):
		problem = "cloud-init ignores this user data: begin it with #!, or with #cloud-config and a YAML mapping"
	default:
		return nil
	}
	return installScript(root, "#!/bin/sh\necho '"+problem+"'\nexit 1\n")
}

// allowHostname lets cloud-init set the host name if the user data has one. It also lists that name in /etc/hosts, from
// which `hostname -f` takes the domain.
func allowHostname(root machine.Rootfs, userData string) error {
	const config = "/etc/cloud/cloud.cfg.d/99_muster_hostname.cfg"
	names, isGiven := readHostnames(userData)
	if !isGiven {
		return root.Remove(config) // of the instance from which the image was exported
	}
	if err := writeFile(root, config, "preserve_hostname: false\n", 0o644); err != nil {
		return err
	}
	line := "127.0.1.1 " + strings.Join(names, " ") + "\n"
	hosts, err := root.Text("/etc/hosts", maxSeedBytes)
	if err != nil || len(names) == 0 || strings.HasPrefix(hosts, line) {
		return nil // no start fails for this file
	}
	return writeFile(root, "/etc/hosts", line+hosts, 0o644)
}

// seedCloudInit writes the files of the NoCloud data source. They stay on the disk, because cloud-init reads them at
// each boot, and runs the user data again only if the instance-id changes.
func seedCloudInit(root machine.Rootfs, spec driver.Spec, first machine.FirstBoot, logins cloudLogins) error {
	metaData := map[string]any{"instance-id": spec.Disk, "local-hostname": machine.Hostname(spec)}
	err := errors.Join(writeFile(root, "/etc/cloud/cloud.cfg.d/99_muster.cfg", cloudConfig, 0o644),
		seedKeys(root, metaData, first.SSHKeys, logins), guardKeyOptions(root, string(first.UserData)))
	// An image exported from an instance contains that instance's user data, which must not run again.
	keepsOwnData := len(first.UserData) == 0 && root.Has(seedDir+"user-data") && !root.Has(ownerFile)
	if err != nil || keepsOwnData {
		return err
	}
	return writeFile(root, seedDir+"user-data", string(first.UserData), 0o600)
}
