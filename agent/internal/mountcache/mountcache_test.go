package mountcache_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/muster-cloud/muster/agent/internal/mountcache"
	"github.com/muster-cloud/muster/model"
)

// answers is a server that gives one answer to each request.
type answers []string

func (a *answers) OpenUpload(ctx context.Context, _ string) (io.ReadCloser, error) {
	next := (*a)[0]
	*a = (*a)[1:]
	switch next {
	case "away":
		return nil, model.Errorf(model.Unavailable, "away")
	case "missing":
		return nil, model.Errorf(model.NotFound, "missing")
	case "silent":
		<-ctx.Done()
		return nil, ctx.Err()
	case "cut":
		return io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF)), nil
	}
	return io.NopCloser(strings.NewReader(next)), nil
}

func TestFetch(t *testing.T) {
	id := fmt.Sprintf("%x", sha256.Sum256([]byte("good")))
	for name, c := range map[string]struct {
		cached string
		server answers
		want   string // in the file afterwards
	}{
		"cached":                {"good", nil, "good"},
		"damaged on the node":   {"bad", answers{"good"}, "good"},
		"an outage":             {"", answers{"away", "silent", "cut", "good"}, "good"},
		"lost on the server":    {"", answers{"missing"}, ""},
		"damaged on the server": {"", answers{"bad"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				for _, file := range []string{id, "unused", "unused.123"} {
					if err := os.WriteFile(filepath.Join(dir, file), []byte(c.cached), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				err := mountcache.Fetch(t.Context(), dir, &c.server, []model.FileMount{{Path: "/a", ID: id}})
				got, _ := os.ReadFile(filepath.Join(dir, id))
				if string(got) != c.want || (err == nil) != (c.want != "") {
					t.Errorf("the file has %q: %v", got, err)
				}
				err = mountcache.DeleteExcept(dir, []string{id})
				if left, _ := os.ReadDir(dir); err != nil || len(left) != 1 || left[0].Name() != id {
					t.Errorf("%v remain: %v", left, err)
				}
			})
		})
	}
}
