package deptest_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// readChecklists returns the sections "How to add …" of all package comments, by the path of their doc.go.
func readChecklists(t *testing.T) map[string]string {
	t.Helper()
	checklists := map[string]string{}
	eachFile(t, func(path string, data []byte) {
		_, checklist, found := strings.Cut(string(data), "\n// # How to add ")
		if found && filepath.Base(path) == "doc.go" {
			checklists[path], _, _ = strings.Cut(checklist, "\npackage ")
		}
	})
	if len(checklists) < 10 {
		t.Fatalf("only %d checklists were found", len(checklists))
	}
	return checklists
}

// pathsIn returns the files and folders that a checklist names.
func pathsIn(checklist string) []string {
	return regexp.MustCompile(`\b[a-z]+/[a-z0-9_./-]*[a-z0-9]`).FindAllString(checklist, -1)
}

func TestChecklists_NameExistingFiles(t *testing.T) {
	for doc, checklist := range readChecklists(t) {
		for _, path := range pathsIn(checklist) {
			if _, err := os.Stat(filepath.Join(root, path)); err != nil {
				t.Errorf("%s names %s, which does not exist: name its new place", doc, path)
			}
		}
	}
}

func TestChecklists_AreLinkedFromContributing(t *testing.T) {
	page := readText(t, "CONTRIBUTING.md")
	for doc := range readChecklists(t) {
		if !strings.Contains(page, "]("+doc+")") {
			t.Errorf("CONTRIBUTING.md does not link to the checklist in %s", doc)
		}
	}
}

// The checklist for a setting of apps names every file that has the setting shmSizeMb.
func TestChecklists_HaveEveryFileOfASetting(t *testing.T) {
	const doc = "server/platform/apps/doc.go"
	checklist := readChecklists(t)[doc]
	generated := regexp.MustCompile(`generated|/baseline/|/assets/|/operations\.ts$|/commands\.md$`)
	// In internal/compose, image.go has the builder's option of the same name, and mount.go has advice.
	unrelated := regexp.MustCompile(`^(bin/|internal/test/|internal/compose/(image|mount)\.go)`)
	setting := regexp.MustCompile(`hm[-_]?[Ss]ize`)
	eachFile(t, func(path string, data []byte) {
		if path == doc || generated.MatchString(path) || unrelated.MatchString(path) {
			return
		}
		if setting.Match(data) && !strings.Contains(checklist, " "+path) {
			t.Errorf("%s has shmSizeMb, but the checklist in %s lacks it", path, doc)
		}
	})
}
