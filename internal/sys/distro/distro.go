// Package distro names the command that installs a package on this Linux distribution, for the remedies in errors.
package distro

import (
	"os"
	"strings"
)

// MinSystemd is the oldest version of systemd that muster works with.
const MinSystemd = 252

// Install returns the command that installs a package on this machine. The package has its name in Debian.
func Install(name string) string {
	release, _ := os.ReadFile("/etc/os-release") // without the file, the distribution is unknown
	return InstallOn(string(release), name)
}

// InstallOn is Install for a machine with this content of /etc/os-release. For an unknown distribution it names the
// package only.
func InstallOn(release, name string) string {
	var family string
	for line := range strings.Lines(release) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if key == "ID" || key == "ID_LIKE" {
			family += " " + strings.Trim(value, `"'`)
		}
	}
	is := func(id string) bool { return strings.Contains(family, id) }
	switch {
	case is("debian"), is("ubuntu"):
		return "apt-get install " + name
	case is("fedora"), is("rhel"):
		return "dnf install " + strings.TrimSuffix(name, "-static") // busybox is static there
	case is("arch"):
		return "pacman -S " + strings.NewReplacer("-static", "", "-container", "").Replace(name)
	case is("suse"):
		return "zypper install " + name
	}
	return "install the package " + name
}
