package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestPackages_MakeInstall installs into a directory, as a packager does.
func TestPackages_MakeInstall(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	dir := t.TempDir()
	command(t, "make", "-C", "../../..", "install", "PREFIX=/usr", "DESTDIR="+dir)
	for path, want := range map[string]string{
		"bin/muster":           "",
		".." + needrestartRule: "override_rc",
		"lib/systemd/system/muster-server.service":    "\nExecStart=/usr/bin/muster server ",
		"lib/systemd/system/muster-agent.service":     "\nExecStart=/usr/bin/muster agent ",
		"share/bash-completion/completions/muster":    "complete ",
		"share/zsh/site-functions/_muster":            "#compdef muster",
		"share/fish/vendor_completions.d/muster.fish": "complete ",
		"share/man/man1/muster.1":                     ".TH",
		"share/man/man1/muster-node-list.1":           ".TH",
	} {
		text, err := os.ReadFile(filepath.Join(dir, "usr", path))
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s: %v, want %q in it", path, err, want)
		}
	}
	if out := command(t, filepath.Join(dir, "usr/bin/muster"), "version"); !strings.HasPrefix(out, "muster ") {
		t.Errorf("the installed program prints %q", out)
	}
}
