package quorum

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/image/scrub"
)

// listing has the sizes of files, by folder and name.
type listing map[string]map[string]int64

func (g *Group) listFiles() (all listing, err error) {
	all = listing{}
	for _, f := range g.Folders {
		if all[f.Name()], err = f.Sizes(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (g *Group) listFilesOf(ctx context.Context, p Peer) (all listing, err error) {
	err = g.fetch(ctx, p, filesPath, 5*g.Timeout, func(body io.Reader, _ int64) error {
		text, err := io.ReadAll(body) // to the end, so that the connection is used again
		if err != nil {
			return err
		}
		return json.Unmarshal(text, &all)
	})
	return all, err
}

// serveFile sends a file. For a POST, it checks the file instead, because the caller could not copy it.
func (g *Group) serveFile(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	k := slices.IndexFunc(g.Folders, func(f *scrub.Folder) bool { return f.Name() == r.PathValue("folder") })
	if k < 0 || !scrub.IsName(name) {
		http.NotFound(w, r)
		return
	}
	if r.Method == http.MethodPost {
		answer(w, true, g.Folders[k].Check(g.life, name)) // it may take longer than the caller waits
		return
	}
	f, err := os.Open(g.Folders[k].Path(name))
	if err != nil {
		answer(w, nil, err)
		return
	}
	defer f.Close()
	streamFile(w, f)
}

// mirrorOrder is the body of the leader's call of mirrorPath.
type mirrorOrder struct {
	Needs scrub.Needs // by the leader's database; nil: unknown
}

// serveMirror copies the files of the leader, which calls it.
func (g *Group) serveMirror(w http.ResponseWriter, r *http.Request) {
	var order mirrorOrder
	if err := json.NewDecoder(patientBody(w, r)).Decode(&order); err != nil {
		answer(w, nil, err)
		return
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	leader, contact := g.Leader()
	if string(leader.ID) != r.URL.Query().Get("leader") {
		answer(w, nil, errors.New("it follows another leader"))
		return
	}
	err := g.mirrorFiles(contact, leader, order.Needs)
	g.Repair(contact, order.Needs)
	answer(w, true, err)
}

// mirrorFiles fetches the files that the leader has and this member lacks or has with another size, as a manifest that
// has gained a platform. It deletes a file only if the leader lacks it and the database does not need it.
func (g *Group) mirrorFiles(ctx context.Context, leader Peer, needs scrub.Needs) error {
	g.copying.Lock()
	defer g.copying.Unlock()
	here, err := g.listFiles()
	if err != nil {
		return err
	}
	there, err := g.listFilesOf(ctx, leader)
	if err != nil {
		return err
	}
	var failed error
	for _, f := range g.Folders {
		own, leaders := here[f.Name()], there[f.Name()]
		var differing []string
		for name, size := range leaders {
			if ownSize, ok := own[name]; !ok || ownSize != size {
				differing = append(differing, name)
			}
		}
		failed = cmp.Or(failed, g.fetchFiles(ctx, leader, f, differing, leaders))
		// Also after a failure, because this makes room for the next attempt.
		if objects, known := needs[f.Name()]; known && leaders != nil {
			if err := deleteUnneeded(ctx, f, objects, own, leaders); err != nil {
				return err
			}
		}
	}
	if failed == nil {
		g.lacksSpace.Store(false)
	}
	return failed
}

func deleteUnneeded(ctx context.Context, f *scrub.Folder, objects []string, own, leaders map[string]int64) error {
	needed := f.Needed(objects)
	var unneeded []string
	for name := range own {
		if _, listed := leaders[name]; !listed && !needed[name] {
			unneeded = append(unneeded, name)
		}
	}
	if err := f.DeleteDamaged(objects); err != nil || len(unneeded) == 0 {
		return err
	}
	return f.Edit(func() (err error) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for _, name := range unneeded {
			err = errors.Join(err, os.RemoveAll(f.Path(name)))
		}
		return err
	})
}
