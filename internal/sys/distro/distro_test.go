package distro_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/sys/distro"
)

func TestInstallOn(t *testing.T) {
	for name, c := range map[string]struct{ release, pkg, want string }{
		"Debian":         {"NAME=\"Debian GNU/Linux\"\nID=debian\n", "nftables", "apt-get install nftables"},
		"Ubuntu":         {"ID=ubuntu\nID_LIKE=debian\n", "busybox-static", "apt-get install busybox-static"},
		"Fedora":         {"NAME=\"Fedora Linux\"\nID=fedora\n", "systemd-container", "dnf install systemd-container"},
		"Fedora busybox": {"ID=fedora\n", "busybox-static", "dnf install busybox"},
		"AlmaLinux":      {"ID=\"almalinux\"\nID_LIKE=\"rhel centos fedora\"\n", "nftables", "dnf install nftables"},
		"openSUSE":       {"ID=\"opensuse-leap\"\nID_LIKE=\"suse opensuse\"\n", "nftables", "zypper install nftables"},
		"Arch":           {"ID=arch\n", "systemd-container", "pacman -S systemd"},
		"unknown":        {"ID=nixos\n", "nftables", "install the package nftables"},
		"no file":        {"", "nftables", "install the package nftables"},
	} {
		if got := distro.InstallOn(c.release, c.pkg); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
