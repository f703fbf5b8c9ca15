package stack

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// shownNotesKey is the note of a project that lists, with spaces, the noteID of each note that up has printed.
const shownNotesKey = "muster.shown-notes"

// isUpdate reports whether the project has a live version.
func (u *up) isUpdate() bool { return u.base.Version > 0 && u.base.Status != model.ProjectRemoved }

// printsAll reports whether the flags ask for the whole output.
func (u *up) printsAll() bool { return u.flags.verbose || u.flags.plan || u.Format != output.AsTable }

// isBrief reports whether the output has only what differs from the live version.
func (u *up) isBrief() bool { return u.isUpdate() && !u.printsAll() }

// noteID identifies a note, also after its key has moved to another line.
func noteID(subject, text string) string {
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(subject+" "+text)))
}

// stopHintID identifies the hint that a service could be updated without a stop.
func stopHintID(app string) string { return noteID(app, "stops first") }

func (u *up) shownNotes() []string { return strings.Fields(u.base.Notes[shownNotesKey]) }

// isOldNews reports whether a note is left out, because the last deployment had it too.
func (u *up) isOldNews(id string) bool { return u.isBrief() && slices.Contains(u.shownNotes(), id) }

func (u *up) printFindings(w io.Writer) {
	if u.Format != output.AsTable {
		return
	}
	for _, f := range u.result.Findings {
		if f.Verdict == composefile.Refused || f.Lasting || !u.isOldNews(noteID(f.Key, f.Message)) {
			_, _ = fmt.Fprintln(w, f)
		}
	}
}

// recordShownNotes has the server remember the notes of this run, for all checkouts.
func (u *up) recordShownNotes(in *model.ApplyProjectInput) {
	var ids []string
	if len(u.flags.services) > 0 { // the notes of the others are not known
		ids = u.shownNotes()
	}
	for _, f := range u.result.Findings {
		ids = append(ids, noteID(f.Key, f.Message))
	}
	for _, r := range variableRows(u.result.Variables) {
		ids = append(ids, noteID(r.name, r.text))
	}
	for _, a := range u.result.Plan.Apps {
		if id := stopHintID(a.Name); u.stopsByDefault(a) || slices.Contains(u.shownNotes(), id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	if slices.Equal(ids, u.shownNotes()) {
		return
	}
	notes := model.Map{}
	maps.Copy(notes, u.base.Notes)
	maps.Copy(notes, in.Notes)
	notes[shownNotesKey] = strings.Join(ids, " ")
	if model.CheckMap("notes", notes) == nil { // otherwise they are printed again
		in.Notes = notes
	}
}

// imagePatience limits the time for which notes wait for the server, which --check does not need.
const imagePatience = 3 * time.Second

// noteImageVolumes asks the server for the images, if it answers. An update does not: its data has arrived.
func (u *up) noteImageVolumes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, imagePatience)
	defer cancel()
	api, mayAsk := u.api, !u.isUpdate()
	u.project.NoteImageVolumes(func(name string) []string {
		if mayAsk && api == nil && u.flags.check {
			quiet := *u.CLI
			quiet.Std.Err = io.Discard
			api, _ = quiet.Connect()
		}
		mayAsk = mayAsk && api != nil
		if !mayAsk {
			return nil
		}
		stored, err := api.Image(ctx, name)
		mayAsk = err == nil || model.CodeOf(err) == model.NotFound
		if err != nil || stored.OCI == nil {
			return nil
		}
		return stored.OCI.Config.Volumes
	})
}

// noteContainerNames returns the notes of the project with naming.ContainerNote, or nil if they stay as they are.
func (u *up) noteContainerNames() model.Map {
	var names []string
	for name, s := range u.project.Files.Project.AllServices() {
		if s.ContainerName == model.AppNameOf(name) {
			names = append(names, s.ContainerName)
		}
	}
	slices.Sort(names)
	text := strings.Join(names, " ")
	notes := model.Map{naming.ContainerNote: ""}
	maps.Copy(notes, u.base.Notes)
	if notes[naming.ContainerNote] == text {
		return nil
	}
	notes[naming.ContainerNote] = text
	if model.CheckMap("notes", notes) != nil { // the names are only a convenience
		return nil
	}
	return notes
}
