package proxy

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/gzip"
)

const (
	minCompressed = 1400 // bytes; less fits into one packet
	// maxCompressors bounds memory, at about 1 MiB each. Further responses stay uncompressed.
	maxCompressors = 24
	gzipLevel      = 4
	eventStream    = "text/event-stream"
)

type compressors struct {
	idle sync.Pool
	used atomic.Int32
}

// get returns nil if all compressors are in use.
func (c *compressors) get(to io.Writer) *gzip.Writer {
	if c.used.Add(1) > maxCompressors {
		c.used.Add(-1)
		return nil
	}
	w, ok := c.idle.Get().(*gzip.Writer)
	if !ok {
		w, _ = gzip.NewWriterLevel(nil, gzipLevel) // the level is valid
	}
	w.Reset(to)
	return w
}

func (c *compressors) put(w *gzip.Writer) {
	c.idle.Put(w)
	c.used.Add(-1)
}

// startCompression adapts the header of a response if its body is to be compressed.
func (x *exchange) startCompression(r *http.Response) {
	if !isCompressible(r) {
		return
	}
	r.Header.Add("Vary", "Accept-Encoding")
	if x.request.Method == http.MethodHead || !acceptsGzip(x.request.Header.Get("Accept-Encoding")) {
		return
	}
	if x.gzip = x.proxy.compressors.get(x.ResponseWriter); x.gzip == nil {
		return
	}
	r.Header.Set("Content-Encoding", "gzip")
	r.Header.Del("Content-Length")
	r.Header.Del("Accept-Ranges")
	if tag := r.Header.Get("Etag"); strings.HasPrefix(tag, `"`) {
		r.Header.Set("Etag", "W/"+tag)
	}
}

func isCompressible(r *http.Response) bool {
	if r.StatusCode != http.StatusOK || r.ContentLength >= 0 && r.ContentLength < minCompressed ||
		r.Header.Get("Content-Encoding") != "" || strings.Contains(r.Header.Get("Cache-Control"), "no-transform") {
		return false
	}
	switch kind := mediaType(r.Header); kind {
	case "application/json", "application/javascript", "application/xml", "application/wasm", "font/ttf", "font/otf":
		return true
	case eventStream, "application/grpc+json":
		return false
	default:
		return strings.HasPrefix(kind, "text/") || strings.HasSuffix(kind, "+json") || strings.HasSuffix(kind, "+xml")
	}
}

func mediaType(h http.Header) string {
	kind, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	return strings.ToLower(strings.TrimSpace(kind))
}

func acceptsGzip(header string) bool {
	for item := range strings.SplitSeq(header, ",") {
		if name, parameter, _ := strings.Cut(item, ";"); strings.EqualFold(strings.TrimSpace(name), "gzip") {
			weight, err := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(parameter), "q="), 64)
			return err != nil || weight > 0
		}
	}
	return false
}
