package transfer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"hash"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/exec"
	"github.com/muster-cloud/muster/server/registry"
)

const (
	// StallTimeout ends a download when the client accepts no data for this long. Clients can resume it.
	StallTimeout = 30 * time.Second
	// uploadSilence limits a pause in an upload, during which the client may still be building the image. The kernel
	// detects the loss of the client's machine within 3 minutes.
	uploadSilence = time.Hour
	// keyCheckInterval is the interval at which a paused upload is checked for an invalid access key.
	keyCheckInterval = time.Second
	// uploadLinger is the time that a client has to read the refusal of an upload.
	uploadLinger = 3 * time.Second
)

// Streams reads and writes long HTTP bodies for one run of the registry. All fields are required.
type Streams struct {
	Registry   *registry.Registry // set as soon as it is open
	Log        *slog.Logger
	IsStopping func() bool
	// MarkError adds to an error whether the next leader may accept the transfer.
	MarkError  func(*model.Error) *model.Error
	WriteError func(w http.ResponseWriter, status int, e *model.Error)
}

// Body reads the body of an import or upload and computes its checksum. It ends when the client's access key
// becomes invalid.
type Body struct {
	s       *Streams
	by      model.Principal
	from    io.Reader
	control *http.ResponseController
	sum     hash.Hash
}

// Receive returns the body of a request. Call stop at the end of the upload.
func (s *Streams) Receive(r *http.Request, control *http.ResponseController) (body *Body, stop func()) {
	body = &Body{s: s, by: model.PrincipalOf(r.Context()), from: r.Body, control: control, sum: sha256.New()}
	return body, body.watch()
}

// SHA256 returns the checksum of what has been read.
func (b *Body) SHA256() []byte { return b.sum.Sum(nil) }

func (b *Body) Read(p []byte) (int, error) {
	if err := b.control.SetReadDeadline(time.Now().Add(uploadSilence)); err != nil {
		return 0, err
	}
	if err := b.refused(); err != nil {
		return 0, err
	}
	n, err := b.from.Read(p)
	b.sum.Write(p[:n])
	if timedOut := errors.Is(err, os.ErrDeadlineExceeded); timedOut && b.refused() != nil {
		return n, b.refused()
	} else if timedOut {
		return n, model.Errorf(model.Invalid, "no data was received for %s: send the file again", uploadSilence)
	}
	return n, err
}

// refused returns the reason why the upload must end, or nil.
func (b *Body) refused() error {
	if b.s.IsStopping() {
		return model.Errorf(model.Unavailable, "the server is stopping: retry in a moment")
	}
	if !b.s.Registry.Access.Admitted(b.by) {
		return exec.ErrCallerExpelled
	}
	return nil
}

// watch interrupts a blocked Read when the upload must end. Call stop at the end of the upload.
func (b *Body) watch() (stop func()) {
	var watching sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	watching.Go(func() {
		for delay.Sleep(ctx, keyCheckInterval) {
			if b.refused() != nil {
				_ = b.control.SetReadDeadline(time.Unix(1, 0))
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}

// check compares the checksum of the body with Content-Digest, if that is present.
func (b *Body) check(r *http.Request) error {
	said := cmp.Or(r.Trailer.Get("Content-Digest"), r.Header.Get("Content-Digest"))
	digest, ok := strings.CutPrefix(said, "sha-256=:")
	if !ok {
		return nil // other algorithms, which muster itself never sends, are not checked
	}
	want, err := base64.StdEncoding.DecodeString(strings.TrimSuffix(digest, ":"))
	if err != nil || !bytes.Equal(want, b.sum.Sum(nil)) {
		return model.Errorf(model.Invalid,
			"the archive was damaged in transit: its checksum is %x; send it again", b.sum.Sum(nil))
	}
	return nil
}

// Refuse responds with an error. Internal errors are logged and replaced with a general message.
func (s *Streams) Refuse(w http.ResponseWriter, err error) {
	known, ok := errors.AsType[*model.Error](err)
	if !ok {
		s.Log.Error("the transfer of a file failed", "err", err)
		known = model.Errorf(model.Internal, "internal error: see the server's log")
	}
	w.Header().Set("Connection", "close") // do not read the rest of an upload
	if known.Code == model.Limit {
		s.WriteError(w, http.StatusRequestEntityTooLarge, known)
		return
	}
	known = s.MarkError(known)
	s.WriteError(w, known.Code.HTTPStatus(), known)
}

// linger sends the refusal of an upload and keeps the connection open for uploadLinger. Closing a socket with unread
// data resets the connection, and a client that still sends would see the reset instead of the refusal.
func (s *Streams) linger(w http.ResponseWriter) {
	if http.NewResponseController(w).Flush() != nil {
		return
	}
	for end := time.Now().Add(uploadLinger); time.Now().Before(end); {
		time.Sleep(uploadLinger / 10)
		if s.IsStopping() {
			return
		}
	}
}

func (s *Streams) send(w http.ResponseWriter, r *http.Request, f *os.File, digest string) {
	w.Header().Set("ETag", `"`+digest+`"`)
	http.ServeContent(s.NewDownload(w, r), r, "", time.Time{}, f)
}

// NewDownload returns a writer for a long response. It fails when the client accepts no data, its access key becomes
// invalid, or the server stops.
func (s *Streams) NewDownload(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	return &download{ResponseWriter: w, s: s, by: model.PrincipalOf(r.Context()), control: http.NewResponseController(w)}
}

type download struct {
	http.ResponseWriter
	s       *Streams
	by      model.Principal
	control *http.ResponseController
}

func (d *download) Write(p []byte) (int, error) {
	if d.s.IsStopping() {
		return 0, http.ErrServerClosed
	}
	if !d.s.Registry.Access.Admitted(d.by) {
		return 0, exec.ErrCallerExpelled
	}
	if err := d.control.SetWriteDeadline(time.Now().Add(StallTimeout)); err != nil {
		return 0, err
	}
	return d.ResponseWriter.Write(p)
}
