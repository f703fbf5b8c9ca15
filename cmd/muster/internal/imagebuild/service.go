package imagebuild

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"sync"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/imageupload"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/protocol/readahead"
)

// Builder builds images, and sends the server what it lacks of them.
type Builder struct {
	CLI     *kit.CLI
	API     *client.Client
	Program string // docker, podman or buildah; default: the first found
	Dir     string // of the Compose project

	nodes    []*client.Node
	hasAsked bool // askServer has succeeded
}

// BuildService runs the build of Compose services once, and returns its image on the server under each of the names.
func (r *Builder) BuildService(ctx context.Context, from compose.Build, names []string) ([]*client.Image, error) {
	b := Build{
		Name:     from.Name,
		File:     from.Dockerfile,
		Builder:  r.Program,
		dir:      from.Context,
		Extra:    from.Args,
		workDir:  r.Dir,
		env:      from.Env,
		platform: from.Platform,
	}
	if err := b.chooseBuilder(); err != nil {
		return nil, err
	}
	r.Program = b.Builder
	if from.Inline != "" {
		temporary, err := os.MkdirTemp("", "muster-build-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(temporary)
		b.File = filepath.Join(temporary, "Dockerfile")
		if err := os.WriteFile(b.File, []byte(from.Inline), 0o600); err != nil {
			return nil, err
		}
	}
	return r.BuildImage(ctx, b, names)
}

// askServer reads the nodes. It fails before a long build if the server would refuse the image.
func (r *Builder) askServer(ctx context.Context) (err error) {
	if r.hasAsked {
		return nil
	}
	ctx = readahead.Fetch(ctx, readahead.Call(r.API.StoredLayers, []string{}), readahead.List(r.API.AllNodes, nil))
	if _, err := r.API.StoredLayers(ctx, []string{}); err != nil {
		return err
	}
	r.nodes, err = kit.Collect(r.API.AllNodes(ctx, nil))
	r.hasAsked = err == nil
	return err
}

// BuildImage builds an image and stores it on the server under each name. It uploads nothing for a name that has this
// image already.
func (r *Builder) BuildImage(ctx context.Context, b Build, names []string) ([]*client.Image, error) {
	if err := r.askServer(ctx); err != nil {
		return nil, err
	}
	b.choosePlatform(r.nodes)
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "muster-build-") // /tmp may be in memory
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := b.keyCacheByArguments(ctx, dir); err != nil {
		return nil, err
	}
	archive := filepath.Join(dir, "image.tar")
	build, save := b.commands(ctx, archive)
	if err := b.run(ctx, r.CLI, build); err != nil {
		return nil, err
	}
	saveOnce := sync.OnceValue(func() error { return b.run(ctx, r.CLI, save) })
	built := b.inspect(ctx)
	images := r.findUnchanged(ctx, built, names)
	for i, name := range names {
		if images[i] != nil {
			continue
		}
		layers := filepath.Join(dir, "layers-"+name)
		in := imageupload.Import{Name: name, From: layers, Source: imageupload.SourceOf(b.dir)}
		if b.exportMissing(ctx, r.API, built, in.From) != nil { // every builder can save the whole image
			_ = os.RemoveAll(in.From)
			in.From = archive
			if err := saveOnce(); err != nil {
				return nil, err
			}
		}
		if images[i], err = imageupload.Upload(ctx, r.CLI, r.API, in); err != nil {
			return nil, err
		}
		// Another checkout on this machine may have moved the tag before the export.
		if images[i].Digest != built.id && b.inspect(ctx).fingerprint == built.fingerprint {
			r.writeReceipt(built, images[i])
		}
	}
	return images, nil
}
