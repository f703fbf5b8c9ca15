package e2e_test

import (
	"path/filepath"
	"strings"
	"testing"
)

// releasedPackage is later than the versions of the packages of both releases that print 0.1.0.
const releasedPackage = "0.1.0+20991231000000.e1b7151a"

// TestPackages_Native follows docs/guides/install.md on one host that is made of this machine's packages.
func TestPackages_Native(t *testing.T) {
	packages := t.TempDir()
	buildPackages(t, filepath.Join(packages, "native"), sharedProgram())
	h := bootPackaged(t, "", packages, "perl-base")
	h.offer(t, "native")
	h.follow(t, "Install the package", 0)
	version := strings.Fields(h.Run(t, "dpkg-query", "--show", "muster"))[1]
	command(t, "dpkg", "--compare-versions", version, "gt", releasedPackage)
	if coming, _, found := strings.Cut(version, "dev"); found {
		command(t, "dpkg", "--compare-versions", version, "lt", coming[:len(coming)-1])
	}
	h.startCluster(t)

	unit := h.instanceUnit(t)
	h.checkNeedrestartRule(t, unit)
	h.keepsInstance(t, "an upgrade", func() {
		agent := h.mainProcess(t, "muster-agent")
		h.follow(t, "Upgrade", 0, "install", "install --reinstall")
		if h.mainProcess(t, "muster-agent") == agent {
			t.Error("the agent was not restarted by the upgrade")
		}
	})
	h.keepsInstance(t, "the removal", func() { h.follow(t, "Uninstall", 0) })
	h.checkNeedrestartRule(t, unit)
	h.purge(t)
}
