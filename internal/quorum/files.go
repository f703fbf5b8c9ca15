package quorum

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/replace"
)

// Folder is a directory in the data directory whose files every server needs. A name says what the file contains, so
// files are compared by name and size. Names that begin with a dot are left alone.
type Folder struct {
	Name    string
	Partial string // prefix of unfinished files, which the owner deletes at its start
	// Edit runs a function that adds or deletes files.
	Edit func(edit func() error) error
}

// listing has the sizes of files, by folder and name.
type listing map[string]map[string]int64

func (g *Group) listFiles() (listing, error) {
	all := listing{}
	for _, f := range g.Folders {
		entries, err := os.ReadDir(filepath.Join(g.DataDir, f.Name))
		if err != nil {
			return nil, err
		}
		all[f.Name] = map[string]int64{}
		for _, e := range entries {
			if info, err := e.Info(); err == nil && info.Mode().IsRegular() && isShared(e.Name()) {
				all[f.Name][e.Name()] = info.Size()
			}
		}
	}
	return all, nil
}

func isShared(name string) bool {
	return name != "" && !strings.HasPrefix(name, ".") && !strings.ContainsAny(name, "/\x00?#%")
}

func (g *Group) serveFile(w http.ResponseWriter, r *http.Request) {
	folder, name := r.PathValue("folder"), r.PathValue("name")
	if !isShared(name) || !slices.ContainsFunc(g.Folders, func(f Folder) bool { return f.Name == folder }) {
		http.NotFound(w, r)
		return
	}
	f, err := os.Open(filepath.Join(g.DataDir, folder, name))
	if err != nil {
		answer(w, nil, err)
		return
	}
	defer f.Close()
	sendFile(w, f)
}

// serveMirror makes the files of this server those of the leader, which calls it.
func (g *Group) serveMirror(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	leader, contact := g.Leader()
	if string(leader.ID) != r.URL.Query().Get("leader") {
		answer(w, nil, errors.New("it follows another leader"))
		return
	}
	answer(w, true, g.copyFiles(contact, leader, true))
}

// copyFiles fetches the files that another member has and this one lacks. With mirror, it also replaces files of
// another size, and deletes the files that the other member lacks.
func (g *Group) copyFiles(ctx context.Context, from Peer, mirror bool) error {
	g.copying.Lock()
	defer g.copying.Unlock()
	here, err := g.listFiles()
	if err != nil {
		return err
	}
	there := listing{}
	listed, cancel := context.WithTimeout(ctx, 5*g.Timeout)
	defer cancel()
	if err := g.Call(listed, from, filesPath, nil, &there); err != nil {
		return err
	}
	for _, f := range g.Folders {
		var fetch, remove []string
		for name, size := range there[f.Name] {
			if own, ok := here[f.Name][name]; isShared(name) && (!ok || mirror && own != size) {
				fetch = append(fetch, name)
			}
		}
		for name := range here[f.Name] {
			if _, ok := there[f.Name][name]; mirror && !ok && there[f.Name] != nil {
				remove = append(remove, name)
			}
		}
		if err := g.editFolder(ctx, from, f, fetch, remove); err != nil {
			return fmt.Errorf("copy the %s of %s: %w", f.Name, from.ID.Name(), err)
		}
	}
	return nil
}

// editFolder publishes all fetched files together, so that no image is seen without its layers.
func (g *Group) editFolder(ctx context.Context, from Peer, f Folder, fetch, remove []string) error {
	if len(fetch)+len(remove) == 0 {
		return nil
	}
	dir, fetched := filepath.Join(g.DataDir, f.Name), map[string]string{}
	for _, name := range fetch {
		if err := g.Disk(); err != nil {
			return err
		}
		part, err := os.CreateTemp(dir, f.Partial)
		if err != nil {
			return err
		}
		defer os.Remove(part.Name()) // no effect after the rename
		if err := errors.Join(g.download(ctx, from, filesPath+"/"+f.Name+"/"+name, part), part.Close()); err != nil {
			return err
		}
		fetched[name] = part.Name()
	}
	return f.Edit(func() error {
		if err := ctx.Err(); err != nil {
			return err
		}
		for name, part := range fetched {
			if err := os.Rename(part, filepath.Join(dir, name)); err != nil {
				return err
			}
		}
		for _, name := range remove {
			if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return replace.SyncDir(dir)
	})
}
