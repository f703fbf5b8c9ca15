package volume

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/textfile"
)

const keyAdvice = `Store this key now, outside of the cluster: in a password manager, or on paper. If the
server is lost together with its own backups, nobody can read the backups of volumes
without the key. A new server gets it by muster volume key import.`

func volumeKeyCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("key", "The key that encrypts the backups of volumes",
		volumeKeyCreateCommand(cli), volumeKeyImportCommand(cli), volumeKeyShowCommand(cli))
}

func writeVolumeKey(cli *kit.CLI, key string) error {
	return cli.PrintResult(map[string]string{"key": key}, func(w io.Writer) { _, _ = fmt.Fprintln(w, key) })
}

func volumeKeyCreateCommand(cli *kit.CLI) *cobra.Command {
	var replace bool
	c := &cobra.Command{
		Use: "create", Short: "Create the key, and print it", Args: kit.ExactArgs(0, "no arguments"),
		Long:        "Create the key that encrypts the backups of volumes, and print it.\n\n" + keyAdvice,
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			key, err := api.SetVolumeBackupKey(c.Context(), "", replace)
			if err != nil {
				return err
			}
			_, _ = fmt.Fprintf(cli.Std.Err, "%s\n\n", keyAdvice)
			return writeVolumeKey(cli, key)
		}),
	}
	replaceKeyFlag(c, &replace)
	return c
}

func replaceKeyFlag(c *cobra.Command, replace *bool) {
	c.Flags().BoolVar(replace, "replace", false,
		"replace the server's key; backups that were made with it still need it")
}

func volumeKeyImportCommand(cli *kit.CLI) *cobra.Command {
	var replace bool
	c := &cobra.Command{
		Use: "import FILE", Short: "Give the server the key of existing backups",
		Long: "Give the server the key of existing backups. FILE has the key as its only line; " +
			"- is standard input.",
		Args:        kit.ExactArgs(1, "a file with the key, or -"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			key, err := readVolumeKey(cli.Std.In, args[0])
			if err != nil {
				return err
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			if _, err := api.SetVolumeBackupKey(c.Context(), key, replace); err != nil {
				return err
			}
			return cli.PrintResult(map[string]bool{"imported": true}, func(w io.Writer) {
				_, _ = fmt.Fprintln(w, "the server has the key; test it with muster volume list-backups VOLUME --scan")
			})
		},
	}
	replaceKeyFlag(c, &replace)
	return c
}

func readVolumeKey(stdin io.Reader, path string) (string, error) {
	const limit = 4096
	read := func() ([]byte, error) { return textfile.Read(path, limit) }
	if path == "-" {
		read = func() ([]byte, error) { return textfile.ReadFrom(stdin, "standard input", limit) }
	}
	text, err := read()
	if err != nil {
		return "", exit.UsageError("%w", err)
	}
	key := strings.TrimSpace(string(text))
	if key == "" || strings.ContainsAny(key, "\r\n") {
		return "", exit.UsageError("%s must have the key as its only line", output.Quote(path))
	}
	return key, nil
}

func volumeKeyShowCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "Print the key; this is recorded in the audit log", Args: kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			key, err := api.RevealVolumeBackupKey(c.Context(), "")
			if err != nil {
				return err
			}
			return writeVolumeKey(cli, key)
		}),
	}
}
