package kit

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

// Std is the environment of a process: its streams and variables. It mirrors the public type cli.Std.
type Std struct {
	Program   string // the name it was started with
	In        io.Reader
	Out, Err  io.Writer
	LookupEnv func(name string) (string, bool)
}

// CLI has the environment and the flags that all commands share.
type CLI struct {
	Std         Std
	Server      string
	ContextName string // saved by `muster login`; empty: the current one
	keyFile     string
	CAFile      string
	Format      output.Format
	Timeout     time.Duration
	noColor     bool
	Consent     *Consent // shared by all copies of the CLI

	ServerGiven, contextGiven bool                           // by a flag, not by a variable
	keyFileGiven              bool                           // likewise
	Endpoint                  *Endpoint                      // nil: not resolved yet
	sources                   map[sourceKey]CompletionSource // of completion
}

// New returns a CLI whose flags are not parsed yet.
func New(std Std) *CLI {
	cli := &CLI{Std: std, Format: output.AsTable}
	cli.Consent = &Consent{cli: cli}
	return cli
}

// DescribeCluster names the server to which Connect has connected, for a person.
func (cli *CLI) DescribeCluster() string {
	t := cli.Endpoint
	if t.Context == "" {
		return output.Redact(t.URL)
	}
	return t.Context + " (" + output.Redact(t.URL) + ")"
}

// WithAPI returns the RunE of a command that has nothing to check before it connects.
func (cli *CLI) WithAPI(run func(*cobra.Command, *client.Client, []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		api, err := cli.Connect()
		if err != nil {
			return err
		}
		return run(c, api, args)
	}
}

// Connect returns a client of the selected server. Each call ends within --timeout. The client passes the risks
// of each mutation to Consent.
func (cli *CLI) Connect() (*client.Client, error) {
	if cli.Timeout <= 0 {
		return nil, exit.UsageError("--timeout %s has to be above 0s; use for example 30s", cli.Timeout)
	}
	t, err := cli.ResolveEndpoint()
	if err != nil {
		return nil, err
	}
	if err := t.OpenTunnel(context.Background(), cli); err != nil { // Ctrl-C reaches ssh itself
		return nil, err
	}
	cli.WarnOfPlainText(t)
	return client.New(cli.clientOptions(t))
}
