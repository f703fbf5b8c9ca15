package await

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Move follows the move of a project or of an instance.
type Move struct {
	Name          string // of what moves
	CancelCommand string
	Read          func() (*model.ProjectMove, error)
	IsCancelled   bool // by this command, so that its failure is no error
}

// Finish prints the result of a move, with wait after each of its steps.
func (move Move) Finish(ctx context.Context, cli *kit.CLI, m *model.ProjectMove, wait bool) (err error) {
	if wait {
		if m, err = move.await(ctx, cli, m); err != nil {
			return err
		}
	}
	if m.Status == model.MoveFailed && !move.IsCancelled {
		err = &exit.WaitError{Text: fmt.Sprintf("the move of %s has failed: %s", move.Name, m.StatusReason)}
	}
	return errors.Join(err, cli.PrintResult(m, func(w io.Writer) { move.print(w, m) }))
}

// await prints each step of a move until it has ended.
func (move Move) await(ctx context.Context, cli *kit.CLI, m *model.ProjectMove) (*model.ProjectMove, error) {
	began := time.Now()
	for last := ""; m.EndedAt == nil; {
		text := string(m.Status) + ": " + output.OneLine(m.StatusReason)
		if m.Transferred > 0 && (m.Status == model.MoveCopying || m.Status == model.MoveCopyingRest) {
			text += "; " + phrase.Size(m.Transferred) + " so far"
		}
		if text != last {
			_, _ = fmt.Fprintf(cli.Std.Err, "%4.0fs  %s\n", time.Since(began).Seconds(), text)
		}
		last = text
		next, err := kit.PollAgain(ctx, m, move.Read)
		if err != nil {
			if ctx.Err() != nil {
				cli.Notify("the move continues; to cancel it, run %s", move.CancelCommand)
			}
			return nil, err
		}
		if !next.CreatedAt.Equal(m.CreatedAt) {
			return nil, &exit.WaitError{Text: fmt.Sprintf("a later request moves %s to %s", move.Name, next.To)}
		}
		m = next
	}
	return m, nil
}

func (move Move) print(w io.Writer, m *model.ProjectMove) {
	switch {
	case len(m.Replicas)+len(m.Volumes) == 0 && m.SwitchedAt != nil:
		_, _ = fmt.Fprintf(w, "%s is now on %s, which had its volumes already\n", move.Name, m.To)
	case len(m.Replicas)+len(m.Volumes) == 0:
		_, _ = fmt.Fprintf(w, "%s has nothing to move to %s\n", move.Name, m.To)
	case m.SwitchedAt != nil:
		for _, o := range m.Volumes {
			_, _ = fmt.Fprintf(w, "%s: the original on %s is kept as %s\n", o.Name, o.From, o.KeptAs)
		}
		if m.Status == model.MoveSucceeded {
			const unit = 100 * time.Millisecond
			_, _ = fmt.Fprintf(w, "%s is on %s: %s from stop to ready, with %s for the final copy\n", move.Name, m.To,
				m.EndedAt.Sub(*m.StoppingAt).Round(unit), m.SwitchedAt.Sub(*m.StoppedAt).Round(unit))
		}
	case m.Status == model.MoveFailed || m.Status == model.MoveReturning:
		_, _ = fmt.Fprintf(w, "%s stays where it was, with its data\n", move.Name)
	default:
		t := &output.Table{Whole: []int{0, 1, 2, 3}}
		t.AddRow("KIND", "NAME", "FROM", "TO", "SIZE")
		for _, o := range m.Replicas {
			t.AddRow("replica", o.Name, string(o.From), string(m.To), "")
		}
		for _, o := range m.Volumes {
			size := ""
			if o.Size != nil {
				size = phrase.Size(*o.Size)
			}
			t.AddRow("volume", o.Name, string(o.From), string(m.To), size)
		}
		t.Print(w)
	}
}
