package firstboot

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/protocol/userdata"
)

// Apply prepares a root. It refuses user data that nothing in the image would run.
func Apply(root machine.Rootfs, spec driver.Spec, first machine.FirstBoot) error {
	if spec.Root != nil && !spec.Root.Fill { // it has booted before
		if len(KeysOfClone(root, spec)) > 0 {
			return nil // TakeOver authorizes them
		}
		return authorizeKeys(root, first.SSHKeys)
	}
	if err := errors.Join(renewMachineID(root), renewHostKeys(root)); err != nil {
		return err
	}
	userData := string(first.UserData)
	if err := enableCloudInit(root, userData); err != nil {
		return err
	}
	if !hasCloudInit(root) {
		return errors.Join(authorizeKeys(root, first.SSHKeys), installScript(root, userData))
	}
	if err := seedCloudInit(root, spec, first); err != nil {
		return err
	}
	if needsCloudInit(userData) {
		return nil // it may disable root
	}
	return authorizeKeys(root, first.SSHKeys)
}

// writeFile replaces a file, and creates its directory with the same readers.
func writeFile(root machine.Rootfs, name, text string, mode fs.FileMode) error {
	dirMode := mode | mode&0o444>>2 | 0o200
	err := root.MakeDir(path.Dir(name), dirMode)
	if err == nil {
		err = root.ReplaceFile(path.Dir(name), path.Base(name), text, mode)
	}
	if err == nil {
		err = root.SyncFile(name) // after a power failure, nothing would write it again
	}
	if err != nil {
		return fmt.Errorf("write its %s: %w", name, err)
	}
	return nil
}

// renewMachineID writes an id itself. Without one, systemd would enable all units that have a preset.
func renewMachineID(root machine.Rootfs) error {
	id := make([]byte, 16)
	_, _ = rand.Read(id) // it never fails
	return errors.Join(root.Remove("/var/lib/dbus/machine-id"),
		writeFile(root, "/etc/machine-id", hex.EncodeToString(id)+"\n", 0o444))
}

const (
	scriptFile = "/var/lib/muster-user-data/pending"
	scriptUnit = `[Unit]
Description=User data of the first boot
ConditionPathExists=` + scriptFile + `
After=network.target

[Service]
Type=oneshot
RemainAfterExit=yes
Environment=HOME=/root
StandardOutput=journal+console
# Renamed first, so that it does not run again if it reboots the system.
ExecStartPre=/bin/mv ` + scriptFile + ` /var/lib/muster-user-data/script
ExecStart=/var/lib/muster-user-data/script
`
)

// installScript has systemd run user data once.
func installScript(root machine.Rootfs, script string) error {
	if script == "" {
		return nil
	}
	if !strings.HasPrefix(script, "#!") {
		return errors.New("the image has no cloud-init, so user data must be a script with a #! line")
	}
	const units = "/etc/systemd/system/"
	const dependency = "[Unit]\nWants=" + userdata.Unit + "\n"
	return errors.Join(
		writeFile(root, scriptFile, script, 0o700),
		writeFile(root, units+userdata.Unit, scriptUnit, 0o644),
		writeFile(root, units+"default.target.d/muster-user-data.conf", dependency, 0o644),
	)
}
