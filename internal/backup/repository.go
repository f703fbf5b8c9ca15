package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/muster-cloud/muster/model"
)

// Repositories stores the files of restic's repositories in a directory or a bucket, in the layout in which restic
// reads them there by itself. Names are relative paths that the caller has checked. Its methods are safe for concurrent
// use.
type Repositories interface {
	// String returns the path or URL of the place, without secrets.
	String() string
	// Walk lists the complete files below a directory, by their last name. A missing directory has none.
	Walk(ctx context.Context, dir string) ([]Stored, error)
	// MakeDir creates a directory, if the place has directories.
	MakeDir(ctx context.Context, dir string) error
	// Put stores a file of a size in bytes. It appears only after everything has been stored.
	Put(ctx context.Context, name string, size int64, content io.Reader) error
	// Get returns the content of a file. The caller closes it. NOT_FOUND: there is none.
	Get(ctx context.Context, name string) (io.ReadSeekCloser, error)
	// Delete deletes a file. A missing file is no error.
	Delete(ctx context.Context, name string) error
}

var (
	_ Repositories = directory{}
	_ Repositories = (*bucket)(nil)
)

// OpenRepositories opens a place as OpenTarget does.
func OpenRepositories(place string) (Repositories, error) {
	target, err := OpenTarget(place)
	if err != nil {
		return nil, err
	}
	return target.(Repositories), nil // both kinds of targets implement it
}

// missing returns nil if err says that something is missing in the directory, but not the directory itself, whose file
// system may not be mounted. Otherwise it returns an error with the next step.
func (d directory) missing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(d.path)
	}
	return d.failed(err)
}

func (d directory) Walk(_ context.Context, dir string) (found []Stored, err error) {
	err = filepath.WalkDir(filepath.Join(d.path, dir), func(_ string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || strings.HasPrefix(e.Name(), ".") {
			return err
		}
		info, err := e.Info()
		if err == nil {
			found = append(found, Stored{Name: e.Name(), Size: info.Size()})
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
	return found, d.missing(err)
}

func (d directory) MakeDir(_ context.Context, dir string) error {
	_, err := os.Stat(d.path)
	if err == nil {
		err = os.MkdirAll(filepath.Join(d.path, dir), 0o700)
	}
	return d.failed(err)
}

func (d directory) Put(ctx context.Context, name string, size int64, content io.Reader) error {
	if err := d.MakeDir(ctx, path.Dir(name)); err != nil {
		return err
	}
	if err := (directory{filepath.Join(d.path, path.Dir(name))}).CleanUp(ctx, ""); err != nil {
		return err
	}
	return d.Write(ctx, name, size, func(w io.Writer) error {
		_, err := io.Copy(w, content)
		return err
	})
}

func (d directory) Get(_ context.Context, name string) (io.ReadSeekCloser, error) {
	f, err := os.Open(filepath.Join(d.path, name))
	if err == nil {
		return f, nil
	}
	if err := d.missing(err); err != nil {
		return nil, err
	}
	return nil, model.Errorf(model.NotFound, "%s has no file %s", d.path, name)
}

func (d directory) Delete(_ context.Context, name string) error {
	return d.missing(os.Remove(filepath.Join(d.path, name)))
}

func (b *bucket) Walk(ctx context.Context, dir string) ([]Stored, error) {
	found, err := b.listFiles(ctx, dir)
	for k := range found {
		found[k].Name = path.Base(found[k].Name)
	}
	return found, err
}

func (b *bucket) MakeDir(context.Context, string) error { return b.signs() }

func (b *bucket) Put(ctx context.Context, name string, size int64, content io.Reader) error {
	if err := b.signs(); err != nil {
		return err
	}
	select {
	case b.puts <- struct{}{}:
		defer func() { <-b.puts }()
	case <-ctx.Done():
		return ctx.Err()
	}
	// The client stops reading after size bytes, before the content could report that it is damaged.
	whole := make([]byte, size)
	if _, err := io.ReadFull(content, whole); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, content); err != nil {
		return err
	}
	options := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true}
	if _, err := b.client.PutObject(ctx, b.name, b.prefix+name, bytes.NewReader(whole), size, options); err != nil {
		return b.failed(err, "s3:PutObject")
	}
	return nil
}

func (b *bucket) Delete(ctx context.Context, name string) error { return b.Remove(ctx, name) }
