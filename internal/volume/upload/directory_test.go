package upload_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/volume/upload"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// directory creates files that contain their own names.
func directory(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644))
	}
	return dir
}

func pack(t *testing.T, dir string) string {
	t.Helper()
	d, err := upload.Scan(dir)
	must(t, err)
	var out bytes.Buffer
	must(t, d.Pack(&out))
	if int64(out.Len()) != d.Size {
		t.Errorf("packed %d bytes, announced %d", out.Len(), d.Size)
	}
	return out.String()
}

func TestDirectory_TheSameFilesGiveTheSameBytes(t *testing.T) {
	names := []string{"a", "sub/b", "grüße und mehr", "latin-\xe4", strings.Repeat("long/", 80) + "x"}
	want := pack(t, directory(t, names...))
	slices.Reverse(names)
	other, link := directory(t, names...), filepath.Join(t.TempDir(), "current")
	must(t, os.Chtimes(other+"/a", time.Unix(5, 0), time.Unix(5, 0)))
	must(t, os.Chmod(other+"/a", 0o600))
	must(t, os.Chmod(other+"/sub", 0o700))
	must(t, os.Symlink(other, link))
	t.Chdir(other)
	for _, path := range []string{other, other + "/", link, ".", "sub/.."} {
		if pack(t, path) != want {
			t.Errorf("%s gives other bytes", path)
		}
	}
	must(t, os.Chmod("a", 0o700))
	if pack(t, other) == want {
		t.Error("the executable bit makes no difference")
	}
}

func TestDirectory_ReportsSensitiveAndSkippedFiles(t *testing.T) {
	dir := directory(t, ".env", ".env.example", ".gitignore", "api/.env.local", "env.go", "tls.key",
		"node_modules/a/.env", "lib/site-packages/b/test/tls.key", "vendor/.env")
	must(t, syscall.Mkfifo(dir+"/pipe", 0o600))
	d, err := upload.Scan(dir)
	must(t, err)
	const wantSensitive = ".env api/.env.local tls.key vendor/.env"
	if strings.Join(d.Sensitive, " ") != wantSensitive || strings.Join(d.Skipped, " ") != "pipe" {
		t.Errorf("sensitive %q, skipped %q", d.Sensitive, d.Skipped)
	}
}

func TestDirectory_JudgesAmbiguousNamesByTheirContent(t *testing.T) {
	for _, c := range []struct {
		name, content string
		isSensitive   bool
	}{
		{"pgp.key", "-----BEGIN PGP PUBLIC KEY BLOCK-----", false},
		{"talk.key", "PK\x03\x04slides", false},
		{"pair.key", "BEGIN PUBLIC KEY, BEGIN PRIVATE KEY", true},
		{"master.key", "0123456789abcdef", true},
		{".npmrc", "engine-strict=true\n@shop:registry=https://npm.example/", false},
		{".npmrc", "//npm.example/:_authToken=${NPM_TOKEN}", false},
		{".npmrc", `//npm.example/:_authToken="abc"`, true},
		{".npmrc", "registry=https://me:abc@npm.example/", true},
		{".envrc", "use flake", false},
		{".envrc", "export TOKEN=abc", true},
	} {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, c.name), []byte(c.content), 0o644))
		d, err := upload.Scan(dir)
		must(t, err)
		if isSensitive := len(d.Sensitive) > 0; isSensitive != c.isSensitive {
			t.Errorf("%s with %q: sensitive is %t", c.name, c.content, isSensitive)
		}
	}
}

func TestDirectory_LeavesOutVersionControl(t *testing.T) {
	site := []string{".gitignore", ".well-known/security.txt", "index.html", "theme/style.css"}
	// In a submodule, .git is a file.
	checkout := append([]string{".git/config", ".hg/hgrc", ".svn/entries", "theme/.git"}, site...)

	if pack(t, directory(t, checkout...)) != pack(t, directory(t, site...)) {
		t.Error("the upload of a checkout differs from that of its files alone")
	}
}

func TestDirectory_Refuses(t *testing.T) {
	if _, err := upload.Scan(t.TempDir()); err == nil {
		t.Error("an empty directory was accepted")
	}
	for target, valid := range map[string]bool{"../a": true, "..": true, "/opt/a": false, "../../a": false} {
		dir := directory(t, "a", "sub/b")
		must(t, os.Symlink(target, dir+"/sub/link"))
		if _, err := upload.Scan(dir); (err == nil) != valid {
			t.Errorf("a link to %s: %v", target, err)
		}
	}
	for _, content := range []string{"", "longer"} {
		dir := directory(t, "a")
		d, err := upload.Scan(dir)
		must(t, err)
		must(t, os.WriteFile(dir+"/a", []byte(content), 0o644))
		if err := d.Pack(io.Discard); err == nil || !strings.Contains(err.Error(), "changed during") {
			t.Errorf("a file that became %q: %v", content, err)
		}
	}
}
