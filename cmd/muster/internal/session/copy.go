package session

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/attach"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
)

const copyLong = `Copy a file or a directory between this computer and one replica of an app, a service or
an instance. One of the arguments is NAME:PATH; a relative PATH starts in the working
directory of the app. Write ./a:b for a local name with a colon, and - for a tar file on
standard input or output. The image needs no programs for this.

If DESTINATION is a directory, SOURCE is copied into it; otherwise it gets that name.
DIRECTORY/. stands for the content of a directory. Permissions, times and symbolic links
are kept. Files that are copied into an app belong to its user.

Files outside of volumes are deleted with their replica. For files that every replica needs, use
muster deploy --mount-file.`

const copyExamples = `  muster cp shop/db:/tmp/dump.sql .
  muster cp ./pictures/. web:/data/pictures
  muster cp web:/data - | gzip >data.tar.gz`

// CopyCommand returns `muster cp`.
func CopyCommand(cli *kit.CLI) *cobra.Command {
	p := &attach.Copier{CLI: cli}
	var replica int
	c := &cobra.Command{
		Use:         "cp SOURCE DESTINATION",
		Short:       "Copy files from or to an app",
		Long:        copyLong,
		Example:     copyExamples,
		Args:        kit.ExactArgs(2, "a source and a destination"),
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			fromName, from := attach.SplitLocation(args[0])
			toName, to := attach.SplitLocation(args[1])
			if (fromName == "") == (toName == "") || from == "" || to == "" {
				return exit.UsageError(
					"give one local path and one NAME:PATH; write for example muster cp web:/etc/hosts .")
			}
			if p.Target, err = attach.FindTarget(c.Context(), cli, fromName+toName, replica); err != nil {
				return err
			}
			finishWatch, err := p.Target.WatchCopies(c.Context(), cli)
			if err != nil {
				return err
			}
			defer finishWatch()
			if toName == "" {
				return p.Download(c.Context(), from, to)
			}
			return p.Upload(c.Context(), from, to)
		},
	}
	declareReplica(c.Flags(), &replica)
	c.Flags().StringVarP(&p.User, "user", "u", "",
		"`USER` who reads or writes in the instance, and owns new files; if unset, root does it for the app's user")
	cli.SetCompletionIn(c, "SOURCE", kit.CompleteFiles)
	cli.SetCompletionIn(c, "DESTINATION", kit.CompleteFiles)
	return c
}

// LocateCopyName returns the NAME in the arguments of `muster cp`, or "", and a function that replaces it there.
func LocateCopyName(_ *cobra.Command, args []string) (string, func(string)) {
	for k, location := range args {
		if name, _ := attach.SplitLocation(location); name != "" {
			return name, func(other string) { args[k] = other + strings.TrimPrefix(location, name) }
		}
	}
	return "", nil
}
