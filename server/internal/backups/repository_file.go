package backups

import (
	"io"
	"net/http"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
)

// serveStoredFile is http.ServeContent. If the backup destination refuses the first read, it sends nothing and returns
// that error. A node would otherwise see only a broken connection.
func serveStoredFile(w http.ResponseWriter, r *http.Request, content io.ReadSeeker) error {
	from, to := &watchedFile{ReadSeeker: content}, &lateHeader{ResponseWriter: w, status: http.StatusOK}
	http.ServeContent(to, r, "", time.Time{}, from)
	if backup.IsFault(from.err) && !to.isSent {
		w.Header().Del("Content-Length")
		w.Header().Del("Content-Range")
		return from.err
	}
	to.sendHeader()
	return nil
}

// watchedFile remembers the error of its last read.
type watchedFile struct {
	io.ReadSeeker
	err error
}

func (f *watchedFile) Read(p []byte) (n int, err error) {
	n, f.err = f.ReadSeeker.Read(p)
	return n, f.err
}

// lateHeader holds the header of a response back until its body begins.
type lateHeader struct {
	http.ResponseWriter
	status int
	isSent bool
}

func (h *lateHeader) WriteHeader(status int) { h.status = status }

func (h *lateHeader) Write(p []byte) (int, error) {
	h.sendHeader()
	return h.ResponseWriter.Write(p)
}

func (h *lateHeader) sendHeader() {
	if !h.isSent {
		h.isSent = true
		h.ResponseWriter.WriteHeader(h.status)
	}
}
