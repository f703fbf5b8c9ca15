package logs

import (
	"context"
	"errors"
	"io"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// Flags are the flags of the commands that print logs.
type Flags struct {
	lineFlags
	Follow, Raw bool
	Tail        int
	After       string
	Project     projectdir.Flags
	divert      func([]appLine) error // takes the lines of an app instead of standard output
}

// Source identifies a log.
type Source struct {
	ID    string // or a name
	Kinds string // placeholder of the argument, such as SERVICE
}

// Print prints a log until its end, or until ctx ends.
func Print(ctx context.Context, cli *kit.CLI, of Source, o client.LogOptions, flags *Flags) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	if of.ID, err = logIDInProject(ctx, cli, api, of, flags.Project); err != nil {
		return err
	}
	if naming.IsAppID(of.ID) || flags.lineFlags != (lineFlags{}) {
		return printAppLogs(ctx, cli, api, of.ID, o, flags)
	}
	printer := NewPrinter(cli, of.ID, flags.Raw)
	if o.Follow {
		o.OnDisconnect = printer.NoteDisconnect
	}
	err = readLogs(ctx, api, of, o, printer.Print)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func readLogs(
	ctx context.Context, api *client.Client, of Source, o client.LogOptions, each func(model.LogPiece) error,
) error {
	if naming.IsServiceID(of.ID) {
		return api.ServiceLogs(ctx, model.ServiceID(of.ID), o, each)
	}
	return api.InstanceLogs(ctx, model.InstanceID(of.ID), o, each)
}

func printPiece(cli *kit.CLI, p model.LogPiece, raw bool) error {
	if cli.Format != output.AsTable {
		return cli.PrintRecord(p)
	}
	text := p.Text
	if !raw {
		text = output.ReplaceControls(text, "\n\t\r")
	}
	_, err := io.WriteString(cli.Std.Out, text)
	return err
}

// logID resolves the argument of a logs command for an INSTANCE, a SERVICE or both. A log is read by id, so that it
// continues with the same object after a lost connection.
func logID(ctx context.Context, api *client.Client, kinds, given string) (string, error) {
	switch {
	case kinds == "SERVICE" && !naming.IsServiceID(given):
		s, err := api.Service(ctx, model.ServiceID(given))
		if err != nil {
			return "", err
		}
		return string(s.ID), nil
	case kinds == "INSTANCE" && !naming.IsServiceID(given) && !naming.IsInstanceID(given):
		i, err := api.LatestInstance(ctx, model.InstanceID(given))
		if err != nil {
			return "", err
		}
		return string(i.ID), nil
	case kinds == "APP":
		o, err := api.App(ctx, model.AppID(given))
		if err != nil {
			return "", err
		}
		return string(o.ID), nil
	}
	id, err := kit.ResolveName(ctx, api, given)
	if code := model.CodeOf(err); code == model.NotFound || code == model.Conflict {
		if job, _ := api.LatestInstance(ctx, model.InstanceID(given)); job != nil && job.Desired == model.WantTerminated {
			return string(job.ID), nil
		}
	}
	return id, err
}
