package kit

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

// PrintRecord prints one element of a stream, as a line of JSON or a document of YAML.
func (cli *CLI) PrintRecord(record any) error {
	if cli.Format == output.AsJSON {
		encoder := json.NewEncoder(cli.Std.Out)
		encoder.SetEscapeHTML(false)
		return encoder.Encode(record)
	}
	if _, err := fmt.Fprintln(cli.Std.Out, "---"); err != nil {
		return err
	}
	return output.WriteYAML(cli.Std.Out, record)
}

// PrintResult prints value as JSON or YAML, or calls table.
func (cli *CLI) PrintResult(value any, table func(w io.Writer)) error {
	switch cli.Format {
	case output.AsJSON:
		return output.WriteJSON(cli.Std.Out, value)
	case output.AsYAML:
		return output.WriteYAML(cli.Std.Out, value)
	}
	table(cli.Std.Out)
	return nil
}

// PrintQuery connects, makes a call, and prints its result as PrintResult does.
func PrintQuery[T any](
	ctx context.Context, cli *CLI, call func(*client.Client, context.Context) (T, error), table func(io.Writer, T),
) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	result, err := call(api, ctx)
	if err != nil {
		return err
	}
	return cli.PrintResult(result, func(w io.Writer) { table(w, result) })
}

// PrintCall is PrintQuery for a call with an argument.
func PrintCall[A, T any](
	ctx context.Context, cli *CLI,
	call func(*client.Client, context.Context, A) (T, error), argument A, table func(io.Writer, T),
) error {
	query := func(api *client.Client, ctx context.Context) (T, error) { return call(api, ctx, argument) }
	return PrintQuery(ctx, cli, query, table)
}

// Painter returns output.PaintStatus if the output is a terminal and colour is not disabled.
func (cli *CLI) Painter() func(string) string {
	quiet, _ := cli.Std.LookupEnv("NO_COLOR")
	kind, _ := cli.Std.LookupEnv("TERM")
	if cli.noColor || quiet != "" || kind == "dumb" || !output.IsTerminal(cli.Std.Out) {
		return output.PaintNothing
	}
	return output.PaintStatus
}

// Notify prints a message on standard error.
func (cli *CLI) Notify(format string, args ...any) {
	_, _ = fmt.Fprintf(cli.Std.Err, "muster: "+format+"\n", args...)
}
