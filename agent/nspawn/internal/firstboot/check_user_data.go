package firstboot

import (
	_ "embed"
	"errors"
	"strings"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/protocol/userdata"
)

// Only the cloud-init of an image knows what user data means: its parser accepts other texts than YAML 1.2, and a
// template or an #include is not complete before the boot. So the node reads nothing of it. It has cloud-init lock
// root's keys, and a script in the instance unlocks them if the user data was read and allows that.

//go:embed check_user_data.py
var checkScript string

const (
	checkFile = "/etc/cloud/muster-check"
	checkUnit = `[Unit]
Description=Check that cloud-init has read the user data
After=cloud-init.service cloud-init-network.service
Before=ssh.service sshd.service cloud-config.service
ConditionPathExists=` + checkFile + `
ConditionPathExists=!/var/lib/cloud/instance/sem/muster_check

[Service]
Type=oneshot
StandardOutput=journal+console
ExecStart=` + checkFile + `
`
)

// needsCloudInit reports whether user data is something else than a script.
func needsCloudInit(userData string) bool {
	return userData != "" && !strings.HasPrefix(userData, "#!")
}

// installCheck has the script run at the first boot, with the interpreter of cloud-init.
func installCheck(root machine.Rootfs) error {
	program, err := root.Text("/usr/bin/cloud-init", maxSeedBytes)
	if err != nil {
		return err
	}
	interpreter, _, _ := strings.Cut(program, "\n")
	if !strings.HasPrefix(interpreter, "#!") || !strings.Contains(interpreter, "python") {
		interpreter = "#!/usr/bin/python3"
	}
	const units = "/etc/systemd/system/"
	return errors.Join(
		writeFile(root, checkFile, interpreter+"\n"+checkScript, 0o755),
		writeFile(root, units+userdata.CheckUnit, checkUnit, 0o644),
		writeFile(root, units+"cloud-init.target.d/muster-keys.conf", "[Unit]\nWants="+userdata.CheckUnit+"\n", 0o644),
	)
}
