package quorum

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"time"
)

// fetch gets a path of another member, and passes the body of the response and its size to read. It takes any time, but
// fails when nothing arrives for the time patience.
func (g *Group) fetch(
	ctx context.Context, from Peer, path string, patience time.Duration, read func(body io.Reader, size int64) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(patience, cancel)
	defer stalled.Stop()
	response, err := g.send(ctx, from, path, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return read(patientReader{response.Body, func() { stalled.Reset(patience) }}, response.ContentLength)
}

// downloadFile writes a file of another member to a new file, durably. fits can refuse its size.
func (g *Group) downloadFile(
	ctx context.Context, from Peer, path string, to *os.File, fits func(size int64) error,
) error {
	err := g.fetch(ctx, from, path, stall, func(body io.Reader, size int64) error {
		if err := fits(size); err != nil {
			return err
		}
		_, err := io.Copy(to, body) // a response that is cut gives io.ErrUnexpectedEOF
		return err
	})
	if err != nil {
		return err
	}
	return to.Sync()
}

// streamFile is the other end of downloadFile.
func streamFile(w http.ResponseWriter, f *os.File) {
	info, err := f.Stat()
	if err != nil {
		answer(w, nil, err)
		return
	}
	w.Header().Set("Content-Length", fmt.Sprint(info.Size()))
	_, _ = io.Copy(patientWriter{w}, f) // the other member notices a short response
}

// patientReader renews a time limit before each read.
type patientReader struct {
	io.Reader
	renewLimit func()
}

func (r patientReader) Read(p []byte) (int, error) {
	r.renewLimit()
	return r.Reader.Read(p)
}

// patientBody returns the body of a request, which fails only if nothing arrives for the time stall.
func patientBody(w http.ResponseWriter, r *http.Request) io.Reader {
	return patientReader{r.Body, func() { _ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(stall)) }}
}

// patientWriter writes a response that fails only if the other member takes nothing for the time stall.
type patientWriter struct{ http.ResponseWriter }

func (w patientWriter) Write(p []byte) (written int, err error) {
	const recordBytes = 16 << 10 // of TLS, which can't deliver less at a time
	for record := range slices.Chunk(p, recordBytes) {
		_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(stall))
		n, err := w.ResponseWriter.Write(record)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
