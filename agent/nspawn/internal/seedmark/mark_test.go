package seedmark_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/nspawn/internal/seedmark"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func seeded(t *testing.T) (mark string, v *os.Root) {
	v, err := os.OpenRoot(t.TempDir())
	must(t, err)
	t.Cleanup(func() { _ = v.Close() })
	mark = filepath.Join(t.TempDir(), "mark")
	built := time.Unix(1, 0)
	must(t, v.Mkdir("lib", 0o755), v.WriteFile("lib/a", []byte("one"), 0o644), v.Chtimes("lib/a", built, built),
		v.Symlink("/absent", "current"), seedmark.Write(t.Context(), mark, v, "first"))
	return mark, v
}

func TestClearOutdated_KeepsAChangedVolume(t *testing.T) {
	for name, change := range map[string]func(*os.Root) error{
		"a write of the same size": func(v *os.Root) error { return v.WriteFile("lib/a", []byte("two"), 0o644) },
		"a new file":               func(v *os.Root) error { return v.WriteFile("lib/b", nil, 0o644) },
		"a new directory on top":   func(v *os.Root) error { return v.Mkdir("data", 0o755) },
		"a deletion":               func(v *os.Root) error { return v.Remove("lib/a") },
		"a deletion on top":        func(v *os.Root) error { return v.Remove("current") },
		"a new name on top":        func(v *os.Root) error { return v.Rename("current", "former") },
		"a new mode":               func(v *os.Root) error { return v.Chmod("lib/a", 0o700) },
	} {
		t.Run(name, func(t *testing.T) {
			mark, v := seeded(t)
			must(t, change(v), seedmark.ClearOutdated(t.Context(), mark, v, "second", "trash"))
			_, err := v.Lstat("lib")
			must(t, err)
		})
	}
}

func TestClearOutdated_ContinuesAfterAnInterruption(t *testing.T) {
	mark, v := seeded(t)
	must(t, v.MkdirAll("trash/lib/obstacle", 0o755), seedmark.ClearOutdated(t.Context(), mark, v, "first", "trash"))
	if seedmark.ClearOutdated(t.Context(), mark, v, "second", "trash") == nil {
		t.Fatal("the obstacle has not interrupted it")
	}
	must(t, v.RemoveAll("trash"), seedmark.ClearOutdated(t.Context(), mark, v, "first", "trash"), v.RemoveAll("trash"))
	if left, err := os.ReadDir(v.Name()); err != nil || len(left) > 0 {
		t.Errorf("the volume has %v (%v)", left, err)
	}
}
