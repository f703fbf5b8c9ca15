package stack

import (
	"io/fs"
	"path/filepath"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
)

// maxExaminedFiles limits the search for an edit in one local path, so that exec starts quickly.
const maxExaminedFiles = 2000

// noteLocalEdits names a mounted local file that is newer than a replica. Under Docker, a command such as
// `nginx -s reload` would read it. For a script, it omits writable directories, where the script may store its dumps.
func (p *liveProject) noteLocalEdits(service string, replica *client.Service, inScript bool) {
	if p.files == nil || replica.StartedAt == nil {
		return
	}
	for _, m := range p.files.Project.AllServices()[service].Volumes {
		local, err := p.files.LocalPath(m.Source)
		if err != nil || m.Type != types.VolumeTypeBind || filepath.IsAbs(m.Source) {
			continue
		}
		if name := findNewerFile(local, *replica.StartedAt, m.ReadOnly || !inScript); name != "" {
			p.Notify("note: %s was changed here after %s started, and the command sees a copy: send it with "+
				"muster compose restart %[2]s", output.OneLine(name), service)
			return
		}
	}
}

// findNewerFile returns a file at or, with descend, below a path that was modified after a time, or "".
func findNewerFile(root string, since time.Time, descend bool) (found string) {
	examined := 0
	_ = filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error { // it returns no error
		examined++
		if err != nil || examined > maxExaminedFiles || entry.IsDir() && !descend {
			return fs.SkipAll
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() && info.ModTime().After(since) {
			found = name
			return fs.SkipAll
		}
		return nil
	})
	return found
}
