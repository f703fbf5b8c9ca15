package imagepull

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

const (
	pullLook = 500 * time.Millisecond // between two reports of progress
	// serverPatience is the time for which a pull that has begun waits for a server that went away.
	serverPatience = 2 * time.Minute
)

// Pull has the server pull an image, and shows the progress.
func Pull(ctx context.Context, cli *kit.CLI, api *client.Client, in model.PullImageInput) (*client.Image, error) {
	shown := output.StartProgress(ctx, cli.Std.Err, "pulling "+in.Reference)
	defer shown.Stop()
	in.Wait = new(pullLook)
	for answered := time.Now(); ; {
		p, err := api.PullImage(ctx, in)
		away := model.CodeOf(err) == model.Unavailable && detail(err, "registry") == ""
		switch {
		case ctx.Err() != nil:
			cli.Notify("interrupted; the server continues to pull %s", in.Reference)
			return nil, exit.Status(exit.Interrupted)
		case away && in.ID != "" && time.Since(answered) < serverPatience:
			shown.Show("waiting for the server, to resume the pull")
			delay.Sleep(ctx, pullLook)
		case err != nil:
			return nil, err
		case p.Image != nil:
			return p.Image, nil
		default:
			in.ID, answered = p.ID, time.Now()
			shown.Show(pullText(in.Reference, p, shown.Live))
		}
	}
}

// Again pulls the present version of an image. It also accepts a name from --as.
func Again(ctx context.Context, cli *kit.CLI, api *client.Client, name string) error {
	in := model.PullImageInput{Reference: name}
	if model.CheckName("image", name) == nil {
		known, err := api.Image(ctx, name)
		if err != nil && model.CodeOf(err) != model.NotFound {
			return err
		}
		if err == nil && known.Name == name && known.OCI != nil && known.OCI.Reference != "" {
			in = model.PullImageInput{Reference: known.OCI.Reference, Name: name}
		}
	}
	_, err := Pull(ctx, cli, api, in)
	return err
}

// pullText describes a pull. Without a terminal each new text is a line, so it counts in tenths.
func pullText(reference string, p *client.ImagePull, live bool) string {
	text := "pulling " + reference
	switch {
	case p.Problem != "":
		return text + ": retrying: " + p.Problem
	case p.Total == 0:
		return text
	case p.Bytes >= p.Total:
		return text + ": verifying " + phrase.Size(p.Total)
	case live:
		return fmt.Sprintf("%s: %s of %s", text, phrase.Size(p.Bytes), phrase.Size(p.Total))
	}
	return fmt.Sprintf("%s: %d %% of %s", text, p.Bytes*10/p.Total*10, phrase.Size(p.Total))
}

// detail returns a text among the details of an error, or "".
func detail(err error, key string) string {
	if known, ok := errors.AsType[*model.Error](err); ok {
		text, _ := known.Details[key].(string)
		return text
	}
	return ""
}

// CallAfterPull makes a call that launches an instance. If the server is still pulling the image, it shows that pull to
// its end and calls again.
func CallAfterPull[T any](
	ctx context.Context, cli *kit.CLI, api *client.Client, image string, call func() (T, error),
) (T, error) {
	result, err := call()
	id := detail(err, "pulling")
	if id == "" {
		return result, err
	}
	if _, err := Pull(ctx, cli, api, model.PullImageInput{Reference: image, ID: id}); err != nil {
		cli.Notify("nothing was launched")
		return result, err
	}
	return call()
}
