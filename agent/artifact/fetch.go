package artifact

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// Defaults of Options.
const (
	DefaultLimit = 1 << 30
	DefaultKeep  = 2 << 30
	DefaultStall = 30 * time.Second
	maxRedirects = 5
)

// Options are the settings of a Fetcher. The zero value works.
type Options struct {
	// Dir is the directory of the cache. Downloads are written there as well, as unnamed files. It is created if it is
	// missing, and must not contain anything else. Default: downloads are written to the system's directory for
	// temporary files, and nothing is cached.
	Dir       string
	Limit     int64             // maximum size of an artifact in bytes; default DefaultLimit, 1 GiB
	Keep      int64             // maximum size of the cache in bytes; default DefaultKeep, 2 GiB; negative: no cache
	Stall     time.Duration     // maximum time without data before a download fails; default DefaultStall, 30 s
	HostPaths []string          // absolute, clean directories in which file URLs may read; default: none
	Transport http.RoundTripper // default http.DefaultTransport
	Logger    *slog.Logger      // default: none
}

// Fetcher fetches artifacts. It is safe for concurrent use.
type Fetcher struct {
	o  Options
	mu sync.Mutex // guards the named files in Dir
}

// New returns a Fetcher. It changes nothing on the disk.
func New(o Options) *Fetcher {
	if o.Limit <= 0 {
		o.Limit = DefaultLimit
	}
	o.Keep = cmp.Or(o.Keep, DefaultKeep)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Stall <= 0 {
		o.Stall = DefaultStall
	}
	return &Fetcher{o: o}
}

// Fetched is an artifact on the node. The caller has to close it.
type Fetched struct {
	*os.File        // positioned at its beginning
	SHA256   string // in lower-case hex
	Size     int64
	kept     bool // it comes from the cache
}

// Fetch returns an artifact. If checksum, its SHA-256 in hex, is not empty, the artifact must match it, and a cached
// copy is used without asking the source. INVALID: the checksum differs, or the URL is invalid; LIMIT: the artifact is
// too large; FORBIDDEN: the node does not allow the file; NOT_FOUND: the source does not have it; UNAVAILABLE: it
// cannot be fetched now, and a retry may help.
func (f *Fetcher) Fetch(ctx context.Context, from, checksum string) (*Fetched, error) {
	u, err := url.Parse(from)
	if err != nil {
		return nil, model.InvalidField("deployUrl", "%.200q is not a URL", from)
	}
	if err := f.check(u); err != nil {
		return nil, explain(ctx, u, err)
	}
	if got, err := f.kept(ctx, strings.ToLower(checksum)); got != nil || err != nil {
		return got, err
	}
	got, err := f.download(ctx, u, f.open)
	if err != nil {
		return nil, err
	}
	if checksum != "" && !strings.EqualFold(checksum, got.SHA256) {
		err := model.InvalidField("sha256", "the file at %s has the checksum %s, not %s: replace the file, or deploy the service again with the right checksum", u.Redacted(), got.SHA256, strings.ToLower(checksum))
		return nil, errors.Join(err, got.Close())
	}
	return got, nil
}

// opener opens the source of an artifact.
type opener func(context.Context, *url.URL) (io.ReadCloser, error)

// download copies an artifact from its source to an unnamed file.
func (f *Fetcher) download(ctx context.Context, u *url.URL, open opener) (*Fetched, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(f.o.Stall, func() { cancel(fmt.Errorf("no data received for %s", f.o.Stall)) })
	defer stall.Stop()
	source, err := open(ctx, u)
	if err != nil {
		return nil, explain(ctx, u, err)
	}
	defer source.Close()
	to, err := f.nameless()
	if err != nil {
		return nil, err
	}
	got := &Fetched{File: to}
	if err := f.copy(ctx, got, source, stall); err != nil {
		return nil, errors.Join(explain(ctx, u, err), to.Close())
	}
	return got, nil
}

func (f *Fetcher) dir() string { return cmp.Or(f.o.Dir, os.TempDir()) }

// nameless creates an unnamed file. It disappears when it is closed or this process ends, unless it gets a name.
func (f *Fetcher) nameless() (*os.File, error) {
	dir := f.dir()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the artifact cache: %w", err)
	}
	file, err := createUnnamed(dir)
	if err != nil {
		return nil, fmt.Errorf("create a file in %s: %w", dir, err)
	}
	return file, nil
}

// copy copies the source to the file and computes its size and checksum. Each read restarts the timer stall.
func (f *Fetcher) copy(ctx context.Context, to *Fetched, source io.Reader, stall *time.Timer) error {
	sum := sha256.New()
	buffer := make([]byte, 256<<10)
	for {
		n, err := source.Read(buffer)
		stall.Reset(f.o.Stall)
		if to.Size += int64(n); to.Size > f.o.Limit {
			return model.Errorf(model.Limit,
				"the file has more than %d bytes: make it smaller, or raise the agent's --artifact-limit", f.o.Limit)
		}
		sum.Write(buffer[:n])
		if _, err := to.Write(buffer[:n]); err != nil {
			return f.full(fmt.Errorf("write the file: %w", err))
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return model.Errorf(model.Unavailable, "the transfer was interrupted after %d bytes: %w", to.Size, err)
		}
	}
	to.SHA256 = hex.EncodeToString(sum.Sum(nil))
	_, err := to.Seek(0, io.SeekStart)
	return err
}

// full adds the next step to the error of a full disk.
func (f *Fetcher) full(err error) error {
	if errors.Is(err, unix.ENOSPC) {
		return model.Errorf(model.Unavailable, "%w: free some space on the disk of %s", err, f.dir())
	}
	return err
}

// explain adds the URL to an error.
func explain(ctx context.Context, u *url.URL, err error) error {
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
		err = model.Errorf(model.Unavailable, "%w", cause)
	}
	code := model.CodeOf(err)
	return &model.Error{Code: code, Message: fmt.Sprintf("fetch %.300s: %v", u.Redacted(), err), Err: err}
}

// check refuses URLs that are not allowed, even if the artifact is cached.
func (f *Fetcher) check(u *url.URL) error {
	switch u.Scheme {
	case "http", "https":
		return nil
	case "file":
		_, _, err := f.allowed(u)
		return err
	}
	return model.InvalidField("deployUrl", "the scheme is neither http, https nor file")
}

func (f *Fetcher) open(ctx context.Context, u *url.URL) (io.ReadCloser, error) {
	if u.Scheme == "file" {
		return f.file(u)
	}
	return f.get(ctx, u)
}

func (f *Fetcher) get(ctx context.Context, u *url.URL) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, model.Errorf(model.Invalid, "%w", err)
	}
	client := http.Client{Transport: f.o.Transport, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		switch {
		case len(via) >= maxRedirects:
			return fmt.Errorf("more than %d redirects", maxRedirects)
		case u.Scheme == "https" && next.URL.Scheme != "https":
			return fmt.Errorf("it redirects to %s without TLS", next.URL.Redacted())
		}
		return nil
	}}
	response, err := client.Do(request)
	if err != nil {
		if failed, ok := errors.AsType[*url.Error](err); ok {
			err = failed.Err // without the URL, which explain adds
		}
		return nil, model.Errorf(model.Unavailable, "%w", err)
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	code := model.Unavailable
	if response.StatusCode/100 == 4 && response.StatusCode != http.StatusTooManyRequests && response.StatusCode != http.StatusRequestTimeout {
		code = model.NotFound
	}
	return nil, errors.Join(model.Errorf(code, "the server answered %.100s", response.Status), response.Body.Close())
}

// allowed returns the allowed directory that contains the file, and the path of the file in it.
func (f *Fetcher) allowed(u *url.URL) (dir, name string, err error) {
	path := filepath.Clean(u.Path)
	if u.Host != "" || !filepath.IsAbs(path) {
		return "", "", model.InvalidField("deployUrl", "use three slashes and an absolute path, as in file:///app")
	}
	i := slices.IndexFunc(f.o.HostPaths, func(dir string) bool { return model.Within(path, dir) })
	if i < 0 {
		return "", "", model.Errorf(model.Forbidden, "the path is not allowed on this node: start its agent with --allow-host-path %s, or serve the file over HTTP", filepath.Dir(path))
	}
	name, err = filepath.Rel(f.o.HostPaths[i], path)
	return f.o.HostPaths[i], name, err
}

// file opens a file of the node. The file must still be in an allowed directory after all links have been followed.
func (f *Fetcher) file(u *url.URL) (io.ReadCloser, error) {
	dir, name, err := f.allowed(u)
	if err != nil {
		return nil, err
	}
	// The root follows no links to the outside: users who can write to the directory must not choose which other files
	// are read.
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, model.Errorf(model.NotFound, "%w", err)
	}
	defer root.Close()
	opened, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a pipe would wait for a writer
	if err != nil {
		return nil, model.Errorf(model.NotFound, "%w", err)
	}
	if info, err := opened.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(model.Errorf(model.Invalid, "it is not a regular file"), err, opened.Close())
	}
	return opened, nil
}

// Uploads is the source of the files that were uploaded to the server. *client.Client implements it.
type Uploads interface {
	// OpenUpload reads the upload with a SHA-256 checksum. NOT_FOUND: the server does not have it.
	OpenUpload(ctx context.Context, checksum string) (io.ReadCloser, error)
}

// FetchUpload does the same as Fetch for an upload, which it reads from the server unless it is cached.
func (f *Fetcher) FetchUpload(ctx context.Context, server Uploads, checksum string) (*Fetched, error) {
	if got, err := f.kept(ctx, checksum); got != nil || err != nil {
		return got, err
	}
	open := func(ctx context.Context, _ *url.URL) (io.ReadCloser, error) { return server.OpenUpload(ctx, checksum) }
	got, err := f.download(ctx, &url.URL{Scheme: model.UploadScheme, Host: checksum}, open)
	if err != nil {
		return nil, err
	}
	if got.SHA256 != checksum {
		return nil, errors.Join(model.Errorf(model.Invalid, "the server's copy of the upload %s is damaged: "+
			"upload the files again, then restart the service", checksum), got.Close())
	}
	return got, nil
}
