package secret

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const enableLong = `Encrypt environment variables, registry passwords and private keys in the database, as
secrets always are, and erase their plain form from the database and the replicated log of
each server. All servers must run and be upgraded. The command lists the earlier copies
that it finds.

It cannot be undone. Afterwards a copy of muster.db is useless without encryption.key from
the data directory. muster backup create includes that key.`

// EncryptionCommand returns `muster encryption`.
func EncryptionCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("encryption", "Encrypt the database of the servers", statusCommand(cli), enableCommand(cli))
}

func statusCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "status",
		Short:       "Show what is encrypted, and where the key is",
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			return kit.PrintQuery(c.Context(), cli, (*client.Client).Encryption, printEncryption)
		},
	}
}

func enableCommand(cli *kit.CLI) *cobra.Command {
	var plan bool
	c := &cobra.Command{
		Use:         "enable",
		Short:       "Encrypt environment variables, registry passwords and private keys too",
		Long:        enableLong,
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			out, err := api.EnableEncryption(c.Context(), plan)
			if err != nil {
				return err
			}
			if plan {
				cli.Notify("All servers are ready. Nothing was changed.")
			} else {
				cli.Notify("A copy of muster.db now needs the key too. muster backup create includes it.")
			}
			return cli.PrintResult(out, func(w io.Writer) {
				printEncryption(w, out.Encryption)
				printCopies(w, out.Copies)
			})
		}),
	}
	c.Flags().BoolVar(&plan, "plan", false, "only check the servers, and list the copies")
	return c
}

func printEncryption(w io.Writer, e *model.Encryption) {
	meanings := map[model.EncryptionStatus]string{
		model.EncryptionSecretsOnly: ": for variables, passwords and private keys, run muster encryption enable",
		model.EncryptionIncomplete:  ": files may have traces of plain values; run muster encryption enable again",
		model.EncryptionOn:          " since " + output.FormatOptionalTime(e.Since),
	}
	output.PrintFields(w, output.PaintNothing,
		"status", string(e.Status)+meanings[e.Status], "key", cmp.Or(e.KeyID, "none in use yet"), "key file", e.KeyFile)
}

func printCopies(w io.Writer, copies []string) {
	if len(copies) > 0 {
		_, _ = fmt.Fprintln(w, "\nThese earlier copies keep their plain values. Delete them after the next backup:")
	}
	for _, name := range copies {
		_, _ = fmt.Fprintln(w, " ", output.OneLine(name))
	}
}
