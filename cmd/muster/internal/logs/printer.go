package logs

import (
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Printer prints the pieces of the log of an instance or a service. It reports gaps, restarts and lost connections on
// standard error.
type Printer struct {
	cli  *kit.CLI
	name string
	raw  bool

	isDisconnected bool
	generation     int64
	dropped        int64     // bytes that are missing and were not reported yet
	droppedSaidAt  time.Time // when such bytes were last reported
}

// NewPrinter returns a Printer for the log of id. Without raw, it replaces control characters for a terminal.
func NewPrinter(cli *kit.CLI, id string, raw bool) *Printer {
	return &Printer{cli: cli, name: output.OneLine(id), raw: raw || !output.IsTerminal(cli.Std.Out)}
}

// NoteDisconnect is for client.LogOptions.OnDisconnect.
func (p *Printer) NoteDisconnect(err error, _ time.Duration) {
	if !p.isDisconnected {
		p.cli.Notify("%s; reconnecting", p.cli.DescribeDisconnect(err))
	}
	p.isDisconnected = true
}

// Print prints the next piece of the log.
func (p *Printer) Print(piece model.LogPiece) error {
	if p.isDisconnected {
		p.cli.Notify("reconnected")
	}
	p.isDisconnected = false
	if p.generation != 0 && piece.Generation != p.generation {
		p.cli.Notify("%s restarted", p.name)
	}
	p.generation = piece.Generation
	switch {
	case piece.Incomplete && piece.End:
		p.cli.Notify("output of %s may be missing: the node no longer has it", p.name)
	case piece.Incomplete:
		p.cli.Notify("output of earlier runs of %s may be missing: the node no longer has it", p.name)
	}
	p.dropped += piece.Skipped
	if p.dropped > 0 && (piece.End || time.Since(p.droppedSaidAt) > time.Second) { // at most once a second
		p.cli.Notify("%d bytes are missing: the node no longer has them", p.dropped)
		p.dropped, p.droppedSaidAt = 0, time.Now()
	}
	return printPiece(p.cli, piece, p.raw)
}
