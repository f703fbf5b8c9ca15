package targettest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/backup"
)

func TestFolders(t *testing.T) {
	for kind, place := range targets(t) {
		files, err := backup.OpenRepositories(place)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"file", "a/file", "a/b/c/file", "ab/file"} {
			if err := files.Put(t.Context(), name, 1, strings.NewReader("x")); err != nil {
				t.Fatal(err)
			}
		}
		for dir, want := range map[string]string{"": "[a ab]", "a": "[b]", "absent": "[]"} {
			if got, err := files.(backup.Tree).Folders(t.Context(), dir); err != nil || fmt.Sprint(got) != want {
				t.Errorf("%s has the folders %v in %q, want %s: %v", kind, got, dir, want, err)
			}
		}
	}
}
