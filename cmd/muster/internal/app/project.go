package app

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/model"
)

// PsCommand returns `muster ps`.
func PsCommand(cli *kit.CLI) *cobra.Command {
	var project string
	var all, watch bool
	c := &cobra.Command{
		Use:   "ps",
		Short: "List apps (app list), or those of this directory's project",
		Long:  "List apps, oldest first. In the directory of a Compose project, list only its apps." + kit.WatchHelp,
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			if project == "" && !all {
				project = projectOfDirectory(c.Context(), cli)
			}
			filter := &model.AppFilter{Project: flagvalue.NilIfEmpty(project)}
			return describe.AppListing(cli).Print(c.Context(), cli, filter, watch)
		},
	}
	c.Flags().StringVarP(&project, "project", "p", "", "list only the apps of this `PROJECT`")
	c.Flags().BoolVarP(&all, "all", "a", false, "list the apps of all projects, also in the directory of one")
	kit.DeclareWatchFlag(c.Flags(), &watch)
	return c
}

// projectOfDirectory returns the project of the working directory if muster up has deployed it, or else "".
func projectOfDirectory(ctx context.Context, cli *kit.CLI) string {
	name, _, err := new(projectdir.Flags).Identify(cli)
	if err != nil {
		return ""
	}
	if api, err := cli.Connect(); err == nil { // the list reports errors
		if applied, _ := projectdir.Applied(ctx, api, name); applied != nil {
			return name
		}
	}
	return ""
}
