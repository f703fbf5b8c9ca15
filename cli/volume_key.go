package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/internal/textfile"
)

const keyAdvice = `Store this key now, outside of the cluster: in a password manager, or on paper. If the
server is lost together with its own backups, nobody can read the backups of volumes
without the key. A new server gets it by muster volume key import.`

func (a *app) volumeKeyCommand() *cobra.Command {
	return group("key", "The key that encrypts the backups of volumes",
		a.volumeKeyCreateCommand(), a.volumeKeyImportCommand(), a.volumeKeyShowCommand())
}

func (a *app) writeVolumeKey(key string) error {
	return a.write(map[string]string{"key": key}, func(w io.Writer) { _, _ = fmt.Fprintln(w, key) })
}

func (a *app) volumeKeyCreateCommand() *cobra.Command {
	var replace bool
	c := &cobra.Command{
		Use: "create", Short: "Create the key, and print it", Args: exactly(0, "no arguments"),
		Long: "Create the key that encrypts the backups of volumes, and print it.\n\n" + keyAdvice,
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			key, err := api.SetVolumeBackupKey(c.Context(), "", replace)
			if err != nil {
				return err
			}
			_, _ = fmt.Fprintf(a.std.Err, "%s\n\n", keyAdvice)
			return a.writeVolumeKey(key)
		},
	}
	replaceKeyFlag(c, &replace)
	return c
}

func replaceKeyFlag(c *cobra.Command, replace *bool) {
	c.Flags().BoolVar(replace, "replace", false,
		"replace the server's key; backups that were made with it still need it")
}

func (a *app) volumeKeyImportCommand() *cobra.Command {
	var replace bool
	c := &cobra.Command{
		Use: "import FILE", Short: "Give the server the key of existing backups",
		Long: "Give the server the key of existing backups. FILE has the key as its only line; - is standard input.",
		Args: exactly(1, "a file with the key, or -"),
		RunE: func(c *cobra.Command, args []string) error {
			key, err := readVolumeKey(a.std.In, args[0])
			if err != nil {
				return err
			}
			api, err := a.connect()
			if err != nil {
				return err
			}
			if _, err := api.SetVolumeBackupKey(c.Context(), key, replace); err != nil {
				return err
			}
			return a.write(map[string]bool{"imported": true}, func(w io.Writer) {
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
		return "", usageError("%w", err)
	}
	key := strings.TrimSpace(string(text))
	if key == "" || strings.ContainsAny(key, "\r\n") {
		return "", usageError("%s must have the key as its only line", quote(path))
	}
	return key, nil
}

func (a *app) volumeKeyShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "Print the key; this is recorded in the audit", Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			key, err := api.RevealVolumeBackupKey(c.Context(), "")
			if err != nil {
				return err
			}
			return a.writeVolumeKey(key)
		},
	}
}
