package e2e_test

import (
	"path/filepath"
	"testing"
)

// TestSystemd_ShutdownOrder runs the reboot of `make test-v2` on a host in a container.
func TestSystemd_ShutdownOrder(t *testing.T) {
	n := newNode(t)
	shared := filepath.Join(n.Dir, "var-tmp")
	command(t, "cp", "../../build/v2/reboot.sh", shared)
	// Only /var/tmp survives a boot of this host, so the data lives there, and the installation is copied to its image.
	n.Run(t, "sh", "-ec", `exec >&2
mkdir /var/tmp/lib /var/tmp/installed
echo '/var/tmp/lib /var/lib none bind' >>/etc/fstab
mount --bind /var/tmp/lib /var/lib
MUSTER=/opt/muster /var/tmp/reboot.sh || [ $? = 75 ]
cp -a --parents /etc/fstab /etc/default /etc/systemd/system /usr/local/bin /var/tmp/installed`)
	command(t, "cp", "-a", shared+"/installed/.", filepath.Join(n.Dir, "root"))
	n.Reboot(t, true)
	out, err := n.Try(t.Context(), "/var/tmp/reboot.sh", "rebooted")
	t.Log(out)
	if err != nil {
		t.Fatal(err)
	}
}
