package project

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hidden"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

const envSetLong = `Store environment variables for a project, which need not exist yet. They are encrypted,
and no command prints them again. The next muster up uses them, in place of those of .env
and the shell. They serve environment, env_file: .env and secrets; other keys cannot use
them.

--apply deploys all pending values at once, with the live files, and waits for the result.

Other users can see arguments, so give a password by its NAME alone. A terminal then asks
for it. Otherwise it comes from standard input, without the final line break.`

const envSetExamples = `  muster project env set shop --file .env
  muster project env set shop MODE=live DB_PASSWORD --apply
  muster project env set shop TLS_KEY <tls.key`

func envCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("env", "Environment variables on the server, so that a clone needs no .env",
		envListCommand(cli), envSetCommand(cli), envUnsetCommand(cli))
}

func envSetCommand(cli *kit.CLI) *cobra.Command {
	var file string
	var apply applyFlags
	c := &cobra.Command{
		Use:         "set PROJECT [NAME[=VALUE]...]",
		Short:       "Store environment variables for the next deployment, or apply them now",
		Long:        envSetLong,
		Example:     envSetExamples,
		Annotations: kit.Ignores("no-color"),
		Args: func(_ *cobra.Command, args []string) error {
			hasProject := len(args) > 0 && !strings.Contains(args[0], "=")
			hasWork := len(args) > 1 || file != "" || apply.isWanted
			if !hasProject || !hasWork {
				return exit.UsageError("give a project, and then NAME=VALUE, NAME or --file")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) (err error) {
			in := model.SetProjectVariablesInput{Project: args[0]}
			if in.Variables, err = readVariables(c.Context(), cli, args[1:], file == "-"); err != nil {
				return err
			}
			if in.File, err = readEnvFile(cli, file); err != nil {
				return exit.UsageError("--file: %w", err)
			}
			return changeVariables(c.Context(), cli, in, "stored", &apply)
		},
	}
	c.Flags().StringVarP(&file, "file", "f", "", "`FILE` in the format of .env, or - for standard input")
	apply.declare(c.Flags())
	return c
}

// applyFlags decide whether a change of variables is deployed at once.
type applyFlags struct {
	isWanted bool
}

func (a *applyFlags) declare(f *pflag.FlagSet) {
	f.BoolVar(&a.isWanted, "apply", false, "deploy the variables now, with the live files")
}

func readEnvFile(cli *kit.CLI, name string) (_ string, err error) {
	var text []byte
	switch name {
	case "":
	case "-":
		text, err = textfile.ReadFrom(cli.Std.In, "standard input", model.MaxComposeVariablesBytes)
	default:
		text, err = textfile.Read(name, model.MaxComposeVariablesBytes)
	}
	for i, line := range strings.Split(string(text), "\n") { // JSON would replace invalid bytes
		if err := textfile.CheckUTF8(line); err != nil && !strings.HasPrefix(line, "#") {
			return "", fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return string(text), err
}

// readVariables returns the variables of the arguments. inputTaken reports that standard input has another use.
func readVariables(ctx context.Context, cli *kit.CLI, args []string, inputTaken bool) (_ model.Map, err error) {
	all := model.Map{}
	for _, arg := range args {
		name, value, given := strings.Cut(arg, "=")
		if !given {
			if inputTaken {
				return nil, exit.UsageError("standard input has only one value; write the others as NAME=VALUE")
			}
			if value, err = readValue(ctx, cli, name); err != nil {
				return nil, err
			}
			inputTaken = !output.IsTerminal(cli.Std.In)
		}
		all[name] = value
	}
	return all, nil
}

func readValue(ctx context.Context, cli *kit.CLI, name string) (value string, err error) {
	if terminal, isFile := cli.Std.In.(*os.File); isFile && output.IsTerminal(terminal) {
		value, err = hidden.ReadLine(ctx, terminal, cli.Std.Err, "Value of "+name+" (one line): ")
	} else {
		var text []byte
		text, err = textfile.ReadFrom(cli.Std.In, "standard input", model.MaxVariableBytes)
		value = strings.TrimSuffix(string(text), "\n")
	}
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil:
		return "", exit.UsageError("cannot read the value: %w", err)
	case value == "": // pipelines turn a missing secret into an empty one
		return "", exit.UsageError("standard input has no value; write NAME=VALUE, or NAME= for an empty one")
	}
	return value, nil
}

func envUnsetCommand(cli *kit.CLI) *cobra.Command {
	var apply applyFlags
	c := &cobra.Command{
		Use:         "unset PROJECT NAME...",
		Short:       "Remove environment variables; apps keep them until the next deployment",
		Annotations: kit.Ignores("no-color"),
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) < 2 {
				return exit.UsageError("give a project, and the names of its variables")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			in := model.SetProjectVariablesInput{Project: args[0], Remove: args[1:]}
			for _, name := range in.Remove {
				cli.Consent.Accept(model.WarnVariableUnset + ":" + name)
			}
			return changeVariables(c.Context(), cli, in, "removed", &apply)
		},
	}
	apply.declare(c.Flags())
	return c
}

func changeVariables(
	ctx context.Context, cli *kit.CLI, in model.SetProjectVariablesInput, verb string, apply *applyFlags,
) error {
	if err := in.Validate(); err != nil {
		return err
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	out, err := api.SetProjectVariables(ctx, in)
	if err != nil {
		return err
	}
	if apply.isWanted {
		if len(out.Changed) > 0 {
			cli.Notify("%s %s", verb, output.JoinWords(out.Changed, "and"))
		}
		return applyVariables(ctx, cli, api, in.Project)
	}
	return cli.PrintResult(out, func(w io.Writer) {
		if len(out.Changed) == 0 {
			_, _ = fmt.Fprintf(w, "the variables of %s are unchanged\n", in.Project)
			return
		}
		_, _ = fmt.Fprintf(w, "%s %s; this takes effect with the next muster up of %s, or with --apply\n", verb,
			output.JoinWords(out.Changed, "and"), in.Project)
	})
}

func applyVariables(ctx context.Context, cli *kit.CLI, api *client.Client, project string) error {
	plan, err := api.ApplyProjectVariables(ctx, model.ApplyProjectVariablesInput{Project: project})
	if err != nil {
		return err
	}
	var changed []string
	for _, a := range plan.Apps {
		if a.Action != model.ActionKeep && a.Action != model.ActionOrphan {
			changed = append(changed, a.Name)
		}
	}
	err = cli.PrintResult(plan, func(w io.Writer) {
		if len(changed) == 0 {
			_, _ = fmt.Fprintf(w, "no running app of %s reads a variable that has changed\n", project)
			return
		}
		_, _ = fmt.Fprintf(w, "%s, version %d: %s to replace\n", project, plan.Version, output.JoinWords(changed, "and"))
	})
	consent.PrintWarnings(cli, slices.DeleteFunc(plan.Warnings, cli.Consent.Accepts))
	if err != nil || len(changed) == 0 {
		return err
	}
	return awaitVersion(ctx, cli, api, project, plan, waitTimeout)
}

func envListCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "list PROJECT",
		Short: "List the environment variables of a project, without their values",
		Args:  kit.ExactArgs(1, "the name of a project"),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).ProjectVariables, args[0],
				func(w io.Writer, all *model.ProjectVariables) { printVariables(cli, w, all) })
		},
	}
}

func printVariables(cli *kit.CLI, w io.Writer, all *model.ProjectVariables) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1}}
	t.AddRow("NAME", "STATUS", "CHANGED", "BY")
	for _, o := range all.Variables {
		t.AddRow(o.Name, string(o.Status), output.FormatTime(o.UpdatedAt), o.UpdatedBy)
	}
	for _, name := range all.Pasted {
		t.AddRow(name, "PASTED", "", "")
	}
	t.Print(w)
}
