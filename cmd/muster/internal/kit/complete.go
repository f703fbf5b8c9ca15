package kit

import (
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

const (
	// completePatience is the maximum time to wait for the server during completion.
	completePatience = time.Second
	// completeMost is the maximum number of suggestions.
	completeMost = 1000
)

// CompletionSource returns the suggestions for a placeholder. They need not match the prefix, because shells filter
// them.
type CompletionSource func(
	ctx context.Context, cli *CLI, c *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective)

// sourceKey says where a source applies.
type sourceKey struct {
	scope *cobra.Command // with its subcommands; nil: all commands
	name  string
}

// SetCompletion sets the source for a placeholder such as NODE, or for a flag such as --context, in all commands.
// The command of a noun calls it for the placeholders of that noun.
func (cli *CLI) SetCompletion(name string, from CompletionSource) {
	cli.SetCompletionIn(nil, name, from)
}

// SetCompletionIn is like SetCompletion for one command and its subcommands. The closest scope takes precedence.
func (cli *CLI) SetCompletionIn(scope *cobra.Command, name string, from CompletionSource) {
	if cli.sources == nil {
		cli.sources = map[sourceKey]CompletionSource{}
	}
	cli.sources[sourceKey{scope, name}] = from
}

// findCompletion returns the completion of a placeholder or flag in a command, or nil.
func (cli *CLI) findCompletion(scope *cobra.Command, name string) cobra.CompletionFunc {
	if from := cli.sources[sourceKey{scope, name}]; from != nil {
		return func(c *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return from(c.Context(), cli, c, prefix)
		}
	}
	if scope == nil {
		return nil
	}
	return cli.findCompletion(scope.Parent(), name)
}

// RegisterCompletions registers completion for all arguments and flag values, by their placeholder in the help: NODE
// completes nodes. Unknown placeholders are not completed, because file names would be wrong there.
func (cli *CLI) RegisterCompletions(root *cobra.Command) {
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	cli.SetCompletion("FORMAT", CompleteWords(output.AsTable, output.AsJSON, output.AsYAML))
	cli.SetCompletion("LEVEL", CompleteWords("DEBUG", "INFO", "WARN", "ERROR"))
	cli.SetCompletion("--log-format", CompleteWords("text", "json"))
	for _, placeholder := range []string{"DIRECTORY", "PATH", "FILE", "TARBALL"} {
		cli.SetCompletion(placeholder, CompleteFiles)
	}
	for c := range WalkCommands(root) {
		if placeholders := arguments(c); len(placeholders) > 0 {
			c.ValidArgsFunction = cli.CompleteArguments(placeholders...)
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			placeholder, _ := pflag.UnquoteUsage(f)
			complete := cli.findCompletion(c, "--"+f.Name)
			if complete == nil {
				complete = cli.findCompletion(c, placeholder)
			}
			if complete != nil {
				_ = c.RegisterFlagCompletionFunc(f.Name, complete) // fails only for unknown or duplicate flags
			}
		})
	}
}

// arguments returns the placeholders of a command's arguments, up to the first flag.
func arguments(c *cobra.Command) []string {
	words := strings.Fields(c.Use)[1:]
	if at := slices.IndexFunc(words, func(word string) bool { return strings.ContainsAny(word[:1], "-[") }); at >= 0 {
		return words[:at]
	}
	return words
}

// CompleteArguments completes each argument by its placeholder. For several, such as INSTANCE|SERVICE, it combines the
// sources.
func (cli *CLI) CompleteArguments(placeholders ...string) cobra.CompletionFunc {
	return func(
		c *cobra.Command, args []string, prefix string,
	) (out []cobra.Completion, directive cobra.ShellCompDirective) {
		directive = cobra.ShellCompDirectiveNoFileComp
		if len(args) < len(placeholders) {
			for one := range strings.SplitSeq(placeholders[len(args)], "|") {
				if complete := cli.findCompletion(c, one); complete != nil {
					var more []cobra.Completion
					more, directive = complete(c, args, prefix)
					out = mergeSuggestions(out, more)
				}
			}
		}
		return out, directive
	}
}

// CompleteWords suggests a fixed list.
func CompleteWords[S ~string](list ...S) CompletionSource {
	return func(context.Context, *CLI, *cobra.Command, string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return output.Strings(list), cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteFiles leaves the completion of file names to the shell.
func CompleteFiles(context.Context, *CLI, *cobra.Command, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

// CompleteObjects suggests the objects that the server lists within completePatience. Only those that begin with
// the prefix count against completeMost.
func CompleteObjects[T any](
	ctx context.Context, cli *CLI, prefix string, all func(*client.Client, context.Context) iter.Seq2[T, error],
	entry func(T) cobra.Completion,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	t, err := cli.ResolveEndpoint()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	o := cli.clientOptions(t)
	o.Timeout, o.Within = completePatience, completePatience
	o.Tries = 1
	c, err := client.New(o)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(ctx, completePatience)
	defer cancel()
	var out []cobra.Completion
	for object, err := range all(c, ctx) {
		if err != nil || len(out) == completeMost {
			break
		}
		if e := entry(object); e != "" && strings.HasPrefix(e, prefix) {
			out = append(out, e)
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
}

// CompleteList is CompleteObjects for a call that returns all objects at once.
func CompleteList[T any](
	ctx context.Context, cli *CLI, prefix string, list func(*client.Client, context.Context) ([]T, error),
	entry func(T) cobra.Completion,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	all := func(api *client.Client, ctx context.Context) iter.Seq2[T, error] {
		return func(yield func(T, error) bool) {
			objects, _ := list(api, ctx) // after an error, nothing is suggested
			for _, object := range objects {
				if !yield(object, nil) {
					return
				}
			}
		}
	}
	return CompleteObjects(ctx, cli, prefix, all, entry)
}

// SuggestedNames collects the names of the objects whose ids completion suggests.
type SuggestedNames struct {
	order []string
	ids   map[string][]string
}

// Add records the name of an object.
func (s *SuggestedNames) Add(name, id string) {
	if s.ids == nil {
		s.ids = map[string][]string{}
	}
	if name != id {
		s.order, s.ids[name] = append(s.order, name), append(s.ids[name], id)
	}
}

// AppendTo appends the unique names to the suggested ids.
func (s *SuggestedNames) AppendTo(ids []cobra.Completion) []cobra.Completion {
	for _, name := range s.order {
		if len(s.ids[name]) == 1 {
			ids = append(ids, cobra.CompletionWithDesc(output.OneLine(name), s.ids[name][0]))
		}
	}
	return ids
}

// mergeSuggestions appends suggestions. They replace earlier ones of the same word, as the name of a service replaces
// that of its instance.
func mergeSuggestions(earlier, more []cobra.Completion) []cobra.Completion {
	words := map[string]bool{}
	for _, c := range more {
		word, _, _ := strings.Cut(c, "\t")
		words[word] = true
	}
	return append(slices.DeleteFunc(earlier, func(c cobra.Completion) bool {
		word, _, _ := strings.Cut(c, "\t")
		return words[word]
	}), more...)
}
