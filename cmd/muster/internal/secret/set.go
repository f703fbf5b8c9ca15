package secret

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hidden"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const setLong = `Create the secret [PROJECT/]NAME, or replace its value. The value has up to 1 MiB, and
comes from standard input, a file or --generate. A terminal asks for it without showing it.

A new value rolls out to the apps that use the secret. No command prints it again.`

const setExamples = `  muster secret set shop/db-password --generate --if-missing
  muster secret set tls-key --file ./tls.key --wait
  printf %s "$TOKEN" | muster secret set api-token`

type setFlags struct {
	input model.SetSecretInput
	file  string
	wait  kit.WaitFlags
}

func setCommand(cli *kit.CLI) *cobra.Command {
	var s setFlags
	c := &cobra.Command{
		Use:         "set SECRET",
		Short:       "Create a secret, or roll out a new value",
		Long:        setLong,
		Example:     setExamples,
		Annotations: kit.Ignores("no-color"),
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 || len(args) == 1 && strings.Contains(args[0], "=") {
				return exit.UsageError("give only the name, because other users can see arguments; " +
					"pass the value on standard input or with --file")
			}
			return kit.ExactArgs(1, "a secret, as [PROJECT/]NAME")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			s.input.Name = args[0]
			return s.setSecret(c.Context(), cli)
		},
	}
	f := c.Flags()
	f.StringVarP(&s.file, "file", "f", "", "`FILE` with the value, instead of standard input")
	f.BoolVar(&s.input.Generate, "generate", false, "let the server choose 64 random hexadecimal digits")
	f.BoolVar(&s.input.IfMissing, "if-missing", false, "keep the value if the secret exists")
	f.BoolVar(&s.wait.Wanted, "wait", false, "wait until its apps run with the value, or their releases have failed")
	f.DurationVar(&s.wait.Timeout, "wait-timeout", 30*time.Minute, "maximum time for --wait, for each app")
	return c
}

func (s *setFlags) setSecret(ctx context.Context, cli *kit.CLI) error {
	if s.input.Generate && s.file != "" {
		return exit.UsageError("--generate cannot be combined with --file; give only one")
	}
	if err := model.CheckSecretName("name", s.input.Name); err != nil {
		return err
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	if s.input.Value, err = s.readValue(ctx, cli); ctx.Err() != nil {
		return ctx.Err()
	} else if err != nil {
		return exit.UsageError("cannot read the value: %w", err)
	}
	out, err := api.SetSecret(ctx, s.input)
	if err != nil {
		return err
	}
	if marks := invisibleMarks(string(s.input.Value)); len(marks) > 0 && (out.Changed || !s.input.IfMissing) {
		cli.Notify("warning: the value has %s, which programs may read as part of a password; "+
			"unless you want that, save it as UTF-8 with LF and without BOM, and set it again",
			output.JoinWords(marks, "and"))
	}
	err = cli.PrintResult(out, func(w io.Writer) { printOutcome(w, out) })
	if s.wait.Wanted {
		for _, name := range out.Apps {
			err = errors.Join(err, await.LatestRelease(ctx, cli, api, name, s.wait))
		}
	}
	return err
}

// readValue reads at most one byte more than the server accepts.
func (s *setFlags) readValue(ctx context.Context, cli *kit.CLI) ([]byte, error) {
	from := cli.Std.In
	switch terminal, isFile := from.(*os.File); {
	case s.input.Generate:
		return nil, nil
	case s.file != "" && s.file != "-":
		f, err := os.Open(s.file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		from = f
	case isFile && output.IsTerminal(terminal):
		line, err := hidden.ReadLine(ctx, terminal, cli.Std.Err, "Value of "+s.input.Name+" (one line): ")
		return []byte(line), err
	}
	return io.ReadAll(io.LimitReader(from, model.MaxSecretBytes+1))
}

// invisibleMarks names what editors on Windows have added to a value. CRLF is usual in a text of several lines.
func invisibleMarks(value string) (marks []string) {
	if strings.HasPrefix(value, "\ufeff") || strings.HasPrefix(value, "\xff\xfe") {
		marks = append(marks, "a byte order mark (BOM)")
	}
	line, rest, _ := strings.Cut(value, "\n")
	if strings.HasSuffix(line, "\r") && strings.TrimSpace(rest) == "" && utf8.ValidString(line) {
		marks = append(marks, "a Windows line ending (CRLF)")
	}
	return marks
}

func printOutcome(w io.Writer, out *model.SetSecretPayload) {
	verb := "keeps"
	if out.Changed {
		verb = "has"
	}
	_, _ = fmt.Fprintf(w, "the secret %s %s version %d\n", out.Secret.Path(), verb, out.Secret.Version)
	if len(out.Apps) > 0 {
		_, _ = fmt.Fprintln(w, "it rolls out to", output.JoinWords(out.Apps, "and"))
	}
	for _, user := range out.Secret.Outdated {
		if out.Changed && !slices.Contains(out.Apps, user) {
			_, _ = fmt.Fprintln(w, user, "keeps an earlier value until it is deployed again")
		}
	}
}
