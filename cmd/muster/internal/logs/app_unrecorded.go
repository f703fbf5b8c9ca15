package logs

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/model"
)

// printUnrecorded prints the own log of a replica that an older version has started; with Follow, in the background.
func (p *appLogPrinter) printUnrecorded(ctx context.Context, s *client.Service) error {
	f, o := p.filter, p.options
	if p.unrecorded[s.ID] || f.Release != 0 && f.Release != s.Replica.Release || f.Service != "" && f.Service != s.ID {
		return nil
	}
	p.unrecorded[s.ID] = true
	const reason = ": an older version of muster started it; upgrade server and agent, then run muster app restart"
	if f.Since != nil || f.Until != nil || f.Stream != nil {
		p.printNote(s.Name + " is left out, because its lines have neither time nor stream" + reason)
		return nil
	}
	if p.flags.timestamps {
		p.printNote("the lines of " + s.Name + " have no times" + reason)
	}
	if !o.Follow {
		return p.printOwnLog(ctx, s, o)
	}
	p.readers.Go(func() error { return p.printOwnLog(ctx, s, o) })
	return nil
}

// printOwnLog prints the log of a service. It is no error if the service was removed, or its node is away.
func (p *appLogPrinter) printOwnLog(ctx context.Context, s *client.Service, o client.LogOptions) error {
	pattern := regexp.MustCompile(p.filter.Grep) // validated
	line := model.LogLine{Replica: s.Name, Service: s.ID, Release: s.Replica.Release}
	if s.Node != nil {
		line.Node = s.Node.ID
	}
	printText := func(text string) error {
		var lines []model.LogLine
		for one := range strings.Lines(text) {
			line.Text = strings.TrimSuffix(one, "\n")
			if pattern.MatchString(line.Text) {
				lines = append(lines, line)
			}
		}
		return p.printLines(lines)
	}
	rest := ""
	err := p.api.ServiceLogs(ctx, s.ID, o, func(piece model.LogPiece) error {
		text := rest + piece.Text
		end := strings.LastIndexByte(text, '\n') + 1
		if len(text)-end > applog.MaxLine {
			end = len(text)
		}
		rest = text[end:]
		return printText(text[:end])
	})
	switch code := model.CodeOf(err); {
	case code == model.Unavailable && ctx.Err() == nil:
		p.printNote("the lines of " + s.Name + " are missing: " + err.Error())
		err = nil
	case code == model.NotFound:
		err = nil
	}
	return errors.Join(err, printText(rest))
}
