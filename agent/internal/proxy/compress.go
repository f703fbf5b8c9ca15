package proxy

import (
	"io"
	"net/http"
	"slices"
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

// startCompression adapts the header of a response if its body is to be compressed. The ETag stays as it is: clients
// send it back in If-Match, and compare it with those in the listings of WebDAV.
func (x *exchange) startCompression(r *http.Response) {
	if x.route.NoCompression {
		return
	}
	if r.StatusCode == http.StatusNotModified && r.Header.Get("Vary") != "" { // it replaces the one in a cache
		r.Header.Add("Vary", "Accept-Encoding")
	}
	if r.StatusCode != http.StatusOK || r.ContentLength >= 0 && r.ContentLength < minCompressed || !isCompressible(r) {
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
}

// restartCompressed replaces a part of a response by the whole if the client may have its beginning compressed.
func (x *exchange) restartCompressed(r *http.Response) error {
	asked := x.request.Header
	if r.StatusCode != http.StatusPartialContent || x.route.NoCompression || asked.Get("If-Range") == "" ||
		!acceptsGzip(asked.Get("Accept-Encoding")) || !isCompressible(r) || !isRepeatable(r.Request) {
		return nil
	}
	again := r.Request.Clone(x.request.Context())
	again.Header.Del("Range")
	whole, err := x.sendToPool(again)
	if err != nil {
		return err
	}
	_ = r.Body.Close()
	*r = *whole
	r.Header.Del("Connection")
	r.Header.Del("Keep-Alive")
	return nil
}

// isCompressible excludes downloads, which need their length and ranges, and bodies that a header vouches for.
func isCompressible(r *http.Response) bool {
	has := func(name, word string) bool {
		return slices.ContainsFunc(r.Header[name], func(v string) bool {
			return strings.Contains(strings.ToLower(v), word)
		})
	}
	for _, name := range []string{"Content-Encoding", "Content-Md5", "Content-Digest", "Repr-Digest", "Digest"} {
		if r.Header.Get(name) != "" {
			return false
		}
	}
	if has("Cache-Control", "no-transform") || has("Content-Disposition", "attachment") {
		return false
	}
	switch kind := mediaType(r.Header); kind {
	case "text/html", "text/css", "text/javascript", "application/javascript", "application/wasm", "image/svg+xml",
		"font/ttf", "font/otf":
		return true // the parts of a page, for which file servers offer ranges too
	case eventStream, "application/grpc+json":
		return false
	default:
		isText := strings.HasPrefix(kind, "text/") || kind == "application/json" || kind == "application/xml" ||
			strings.HasSuffix(kind, "+json") || strings.HasSuffix(kind, "+xml")
		return isText && !has("Accept-Ranges", "bytes") && r.StatusCode != http.StatusPartialContent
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
