package secret

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Command returns `muster secret`.
func Command(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("SECRET", completeSecrets)
	return kit.NewGroup("secret", "Passwords and keys for apps", setCommand(cli), listCommand(cli), removeCommand(cli))
}

func listCommand(cli *kit.CLI) *cobra.Command {
	var project string
	c := &cobra.Command{
		Use:         "list",
		Short:       "List the secrets and their users, without values",
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			all, err := api.Secrets(c.Context())
			if err != nil {
				return err
			}
			all = slices.DeleteFunc(all, func(s *model.Secret) bool {
				return project != "" && !strings.EqualFold(s.Project, project)
			})
			return cli.PrintResult(all, func(w io.Writer) { printSecrets(w, all) })
		}),
	}
	c.Flags().StringVarP(&project, "project", "p", "", "only the secrets of the project with this `NAME`")
	return c
}

func printSecrets(w io.Writer, all []*model.Secret) {
	t := &output.Table{Whole: []int{0}}
	t.AddRow("NAME", "VERSION", "AGE", "SET BY", "USED BY")
	for _, s := range all {
		users := slices.Clone(s.Users)
		for i, user := range users {
			if slices.Contains(s.Outdated, user) {
				users[i] += " (earlier value)"
			}
		}
		age := phrase.Ago(time.Now(), s.UpdatedAt)
		t.AddRow(s.Path(), strconv.Itoa(s.Version), age, s.UpdatedBy, strings.Join(users, ", "))
	}
	t.Print(w)
}

func removeCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "remove SECRET",
		Short:       "Delete a secret that is not in use",
		Args:        kit.ExactArgs(1, "a secret, as [PROJECT/]NAME"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).RemoveSecret, args[0],
				func(w io.Writer, s *model.Secret) {
					_, _ = fmt.Fprintln(w, "the secret", s.Path(), "was removed")
				})
		},
	}
}

func completeSecrets(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	return kit.CompleteList(ctx, cli, prefix, (*client.Client).Secrets, (*model.Secret).Path)
}
