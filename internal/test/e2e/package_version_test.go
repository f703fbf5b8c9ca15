package e2e_test

import (
	"archive/zip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
)

const modulePath = "github.com/muster-cloud/muster"

// TestPackages_Version installs the program with `go install …/cmd/muster@VERSION`, from a module proxy that has this
// source tree as a release. The program knows the version.
func TestPackages_Version(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	// Each run has a version of its own, because Go caches a version for good.
	version := "0.14.0-test.t" + time.Now().UTC().Format("20060102150405")
	proxy, programs := t.TempDir(), t.TempDir()
	writeModule(t, filepath.Join(proxy, modulePath, "@v"), "v"+version)
	cache := strings.TrimSpace(command(t, "go", "env", "GOMODCACHE"))
	t.Cleanup(func() {
		_ = os.RemoveAll(filepath.Join(cache, modulePath+"@v"+version))
		downloads := filepath.Join(cache, "cache/download", modulePath, "@v")
		files, _ := filepath.Glob(filepath.Join(downloads, "v"+version+".*"))
		for _, path := range append(files, filepath.Join(downloads, "list")) { // Go writes the list again
			_ = os.Remove(path)
		}
	})
	t.Setenv("GOPROXY", "file://"+proxy+","+strings.TrimSpace(command(t, "go", "env", "GOPROXY"))) // for its dependencies
	t.Setenv("GOSUMDB", "off")                                                                     // it knows no such version
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -modcacherw -trimpath")
	t.Setenv("GOBIN", programs)
	command(t, "go", "install", modulePath+"/cmd/muster@v"+version)
	if out := command(t, filepath.Join(programs, "muster"), "version"); !strings.HasPrefix(out, "muster "+version+" (") {
		t.Errorf("it is %q, want version %s", out, version)
	}
}

// TestPackages_OwnVersion checks that the program and the manual pages have the version of their package.
func TestPackages_OwnVersion(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	dir := buildPackages(t, t.TempDir(), "VERSION=0.0.1")
	command(t, "dpkg-deb", "--extract", filepath.Join(dir, "muster_0.0.1_"+runtime.GOARCH+".deb"), dir)
	if out := command(t, filepath.Join(dir, "usr/bin/muster"), "version"); !strings.HasPrefix(out, "muster 0.0.1 (") {
		t.Errorf("the program prints %q", out)
	}
	page := command(t, "zcat", filepath.Join(dir, "usr/share/man/man1/muster.1.gz"))
	if !strings.Contains(page, `"muster 0.0.1"`) {
		t.Errorf("the manual page begins with %.80q", page)
	}
}

// writeModule writes the source tree as a version of the module, in the format of a module proxy.
func writeModule(t *testing.T, dir, version string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(filepath.Join(dir, version+".zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	archive := zip.NewWriter(file)
	files := command(t, "git", "-C", "../../..", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	others := strings.Fields(command(t, "git", "-C", "../../..", "ls-files", "*/go.mod"))
	for path := range strings.SplitSeq(files, "\x00") {
		text, err := os.ReadFile(filepath.Join("../../..", path))
		if path == "" || os.IsNotExist(err) { // deleted and not committed
			continue
		}
		contains := func(mod string) bool { return strings.HasPrefix(path, filepath.Dir(mod)+"/") }
		if slices.ContainsFunc(others, contains) { // a proxy leaves other modules out
			continue
		}
		entry, createErr := archive.Create(modulePath + "@" + version + "/" + path)
		if err != nil || createErr != nil {
			t.Fatal(err, createErr)
		}
		if _, err := entry.Write(text); err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	mod, err := os.ReadFile("../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"list": version + "\n", version + ".mod": string(mod), version + ".info": `{"Version": "` + version + `"}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
