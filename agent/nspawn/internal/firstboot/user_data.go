package firstboot

import (
	"encoding/json"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// HasPendingUserData reports whether the next boot runs user data. That includes the boot after one that was ended before
// cloud-init had reached the commands.
func HasPendingUserData(root machine.Rootfs) bool {
	if root.Has(scriptFile) {
		return true
	}
	if userData, _ := root.Text(seedDir+"user-data", maxSeedBytes); userData == "" || !hasCloudInit(root) {
		return false
	}
	return !root.Has(instanceDir(root) + "sem/config_scripts_user")
}

// instanceDir returns the directory in which cloud-init keeps what it has done for the seeded instance.
func instanceDir(root machine.Rootfs) string {
	var seed struct {
		ID string `json:"instance-id"`
	}
	metaData, _ := root.Text(seedDir+"meta-data", maxSeedBytes)
	_ = json.Unmarshal([]byte(metaData), &seed) // without an id, the directory has none of those files
	return "/var/lib/cloud/instances/" + seed.ID + "/"
}
