package stack

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"sync"

	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/model"
)

func (u *up) sendFiles(ctx context.Context) error {
	for _, b := range u.project.Binds {
		if err := u.sendFill(ctx, b); err != nil {
			return err
		}
	}
	for _, upload := range u.project.Uploads {
		if err := u.sendUpload(ctx, upload); err != nil {
			return err
		}
	}
	return nil
}

func (u *up) sendFill(ctx context.Context, b *compose.Bind) error {
	fill := u.fills[b]
	if fill == nil {
		return nil
	}
	if fill.Bytes > 1<<20 {
		defer output.StartProgress(ctx, u.Std.Err, "copying "+output.OneLine(b.Source)).Stop()
	}
	return fill.Upload(ctx, u.api)
}

func (u *up) sendUpload(ctx context.Context, upload compose.Upload) error {
	read, write := io.Pipe()
	var packing sync.WaitGroup
	defer packing.Wait()
	defer read.Close()
	packing.Go(func() {
		buffered := bufio.NewWriterSize(write, 256<<10)
		_ = write.CloseWithError(cmp.Or(upload.Pack(buffered), buffered.Flush()))
	})
	checksum, err := u.api.UploadMountedFile(ctx, read, upload.Size)
	if err == nil && checksum != upload.SHA256 {
		return model.Errorf(model.Conflict, "a mounted file has changed since the plan was made: run muster up again")
	}
	return err
}
