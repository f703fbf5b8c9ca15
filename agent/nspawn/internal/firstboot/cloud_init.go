package firstboot

import (
	"errors"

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
	if !needsCloudInit(userData) {
		return nil
	}
	return root.Remove(disabledFile)
}

// hostnameConfig lets cloud-init set the host name. The script writes it if the user data has one.
const hostnameConfig = "/etc/cloud/cloud.cfg.d/99_muster_hostname.cfg"

// seedCloudInit writes the files of the NoCloud data source. They stay on the disk, because cloud-init reads them at
// each boot, and runs the user data again only if the instance-id changes.
func seedCloudInit(root machine.Rootfs, spec driver.Spec, first machine.FirstBoot) error {
	// An image that was exported from an instance has these files.
	if err := errors.Join(root.Remove(hostnameConfig), root.Remove(keysConfig), root.Remove(checkFile)); err != nil {
		return err
	}
	if needsCloudInit(string(first.UserData)) {
		if err := installCheck(root); err != nil {
			return err
		}
	}
	metaData := map[string]any{"instance-id": spec.Disk, "local-hostname": machine.Hostname(spec)}
	err := errors.Join(writeFile(root, "/etc/cloud/cloud.cfg.d/99_muster.cfg", cloudConfig, 0o644),
		seedKeys(root, metaData, first.SSHKeys))
	// An image exported from an instance contains that instance's user data, which must not run again.
	keepsOwnData := len(first.UserData) == 0 && root.Has(seedDir+"user-data") && !root.Has(ownerFile)
	if err != nil || keepsOwnData {
		return err
	}
	return writeFile(root, seedDir+"user-data", string(first.UserData), 0o600)
}
