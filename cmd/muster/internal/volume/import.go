package volume

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/filecopy"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/internal/volume/volumetar"
	"github.com/muster-cloud/muster/model"
)

const importLong = `Create a volume from a directory or a tar file, or replace its files. - reads a tar file
from standard input; gzip and zstd are recognised. Owners, modes, times, links, holes and
extended attributes are kept. The volume NAME of a Compose project is PROJECT.NAME.

Stop the apps of the volume first, and whatever writes to the source. Nothing changes
unless all files arrive. The previous volume is kept under another name.`

const importExamples = `  muster volume import shop.uploads ./uploads
  docker run --rm -v shop_db:/v busybox tar -c -C /v . | muster volume import shop.db -`

func volumeImportCommand(cli *kit.CLI) *cobra.Command {
	var node string
	var in model.ImportVolumeInput
	c := &cobra.Command{
		Use:     "import VOLUME SOURCE",
		Short:   "Create or replace a volume from a directory or a tar file",
		Long:    importLong,
		Example: importExamples,
		Args:    kit.ExactArgs(2, "the name of a volume, and a directory, a tar file or -"),
		RunE: func(c *cobra.Command, args []string) error {
			in.NodeID = flagvalue.NilIfEmpty(node)
			start := func(api *client.Client, ctx context.Context, name string) (*model.VolumeJob, error) {
				in.Name = name
				return importSource(ctx, cli, api, in, args[1])
			}
			return runJob(c.Context(), cli, false, start, args[0])
		},
	}
	c.Flags().StringVar(&node, "node", "", "`NODE` for the volume; if unset, its own, or that of its project's volumes")
	cli.Consent.DeclareRecovery(c.Flags())
	cli.SetCompletionIn(c, "SOURCE", kit.CompleteFiles)
	return c
}

// importSource returns the job of an import once its node has all files.
func importSource(
	ctx context.Context, cli *kit.CLI, api *client.Client, in model.ImportVolumeInput, source string,
) (*model.VolumeJob, error) {
	if source == "-" {
		if output.IsTerminal(cli.Std.In) {
			return nil, exit.UsageError("- reads a tar file from standard input, which is a terminal: use a pipe")
		}
		return sendArchive(ctx, cli, api, in, cli.Std.In)
	}
	f, err := os.Open(source)
	if err != nil {
		return nil, exit.UsageError("%s cannot be imported: %w", output.Quote(source), errors.Unwrap(err))
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.IsDir() {
		return sendArchive(ctx, cli, api, in, f)
	}
	var j *model.VolumeJob
	var summary volumetar.Summary
	err = filecopy.Pipe(func(w io.Writer) (err error) {
		summary, err = packDirectory(ctx, w, source)
		return err
	}, func(r io.Reader) (err error) {
		j, err = sendArchive(ctx, cli, api, in, r)
		return err
	})
	printNotes(cli, summary.Notes())
	return j, err
}

// packDirectory omits the end of the tar file after an error, so that the node refuses it.
func packDirectory(ctx context.Context, to io.Writer, dir string) (summary volumetar.Summary, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return summary, err
	}
	defer root.Close()
	buffered := bufio.NewWriterSize(to, 256<<10)
	archive := tar.NewWriter(buffered)
	summary, err = volumetar.Pack(ctx, archive, root, ".")
	switch {
	case err != nil:
		return summary, fmt.Errorf("nothing has changed, because %s cannot be read: %w", output.Quote(dir), err)
	case summary.Changed != "":
		return summary, model.Errorf(model.Conflict, "nothing has changed, because %s was written to during the "+
			"import: stop its writer, and try again", output.Quote(filepath.Join(dir, summary.Changed)))
	}
	return summary, cmp.Or(archive.Close(), buffered.Flush())
}

// orderImport waits for a running backup of the volume, such as the one that follows a restore.
func orderImport(
	ctx context.Context, cli *kit.CLI, api *client.Client, in model.ImportVolumeInput,
) (*model.VolumeJob, error) {
	const longestWait = 30 * time.Minute
	deadline := time.Now().Add(longestWait)
	for isFirst := true; ; isFirst = false {
		job, err := api.ImportVolume(ctx, in)
		refusal, ok := errors.AsType[*model.Error](err)
		if !ok || refusal.Details["backupJob"] == nil || time.Now().After(deadline) {
			return job, err
		}
		if isFirst {
			cli.Notify("waiting for %v, which backs up %s", refusal.Details["backupJob"], in.Name)
		}
		if !delay.Sleep(ctx, 2*time.Second) {
			return nil, ctx.Err()
		}
	}
}

func sendArchive(
	ctx context.Context, cli *kit.CLI, api *client.Client, in model.ImportVolumeInput, from io.Reader,
) (*model.VolumeJob, error) {
	var j *model.VolumeJob
	err := cli.Consent.SendRecovery(ctx, func(evenIfServing bool) (err error) {
		in.EvenIfServing = evenIfServing
		j, err = orderImport(ctx, cli, api, in)
		return err
	})
	if err != nil {
		return nil, err
	}
	var notes strings.Builder
	m := startMeter(ctx, cli, "importing "+in.Name)
	err = api.TransferVolume(ctx, model.VolumeTransfer{Volume: in.Name, Job: j.ID},
		client.ExecStreams{Stdin: io.TeeReader(from, m), Stderr: &notes})
	m.Stop()
	if err == nil {
		printNotes(cli, slices.Collect(strings.Lines(notes.String())))
		return j, nil
	}
	// The node may have all files nevertheless. Only the end of the job tells.
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	_, _ = api.CancelVolumeJob(ending, j.ID)
	if now, _ := api.VolumeJob(ending, j.ID); now != nil && now.Status == model.JobFailed {
		return nil, fmt.Errorf("nothing has changed: %w", err)
	}
	return nil, fmt.Errorf("%w; muster volume jobs shows whether %s has completed", err, j.ID)
}

func printNotes(cli *kit.CLI, notes []string) {
	for _, note := range notes {
		cli.Notify("%s", output.OneLine(strings.TrimSpace(note)))
	}
}

// meter shows how many bytes were written to it: continuously on a terminal, and otherwise every ten seconds.
type meter struct {
	*output.Progress
	title string
	bytes int64
	shown time.Time
}

func startMeter(ctx context.Context, cli *kit.CLI, title string) *meter {
	return &meter{Progress: output.StartProgress(ctx, cli.Std.Err, title), title: title, shown: time.Now()}
}

func (m *meter) Write(p []byte) (int, error) {
	m.bytes += int64(len(p))
	if m.Live || time.Since(m.shown) > 10*time.Second {
		m.shown = time.Now()
		m.Show(m.title + ": " + phrase.Size(m.bytes))
	}
	return len(p), nil
}
