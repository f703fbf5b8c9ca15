package firstboot

import (
	"encoding/json"
	"errors"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// ownerFile is in a root volume, so that it travels with backups, moves and exports.
const ownerFile = "/etc/muster-instance"

// Owner is the instance that last ran on a root volume.
type Owner struct {
	Name  string `json:"name"`
	Boots bool   `json:"boots"` // it has booted systemd
}

// ReadOwner returns the zero value for a root without a readable record.
func ReadOwner(root machine.Rootfs) (o Owner) {
	text, _ := root.Text(ownerFile, 1<<10)
	_ = json.Unmarshal([]byte(text), &o)
	return o
}

// TakeOver records a machine as the owner of its root volume. If that was another instance's, or has come from
// elsewhere, it gets a new machine id and new host keys first. The ssh keys of its launch replace those of another
// instance. cloud-init's instance-id stays, so that no user data runs again.
func TakeOver(root machine.Rootfs, r machine.Record) error {
	previous := ReadOwner(root)
	next := Owner{Name: r.Spec.Hostname, Boots: r.Boot || previous.Boots}
	if previous == next {
		return nil
	}
	isClone := previous.Name != next.Name
	if previous.Name == "" {
		hadFirstBoot := r.Spec.Root.Fill && r.Boot
		isClone = r.Spec.Root.New && !hadFirstBoot
	}
	if isClone {
		if err := errors.Join(renewMachineID(root), renewHostKeys(root)); err != nil {
			return err
		}
	}
	if keys := KeysOfClone(root, r.Spec); len(keys) > 0 {
		if err := ReplaceKeys(root, keys); err != nil {
			return err
		}
	}
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	return writeFile(root, ownerFile, string(text)+"\n", 0o644)
}
