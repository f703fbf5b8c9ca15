package console

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io"
	"mime"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const (
	// consolePolicy allows neither inline scripts nor inline styles, and nothing from other origins.
	consolePolicy = "default-src 'none'; script-src 'self'; connect-src 'self'; style-src 'self'; img-src 'self'; " +
		"font-src 'self'; frame-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	// editorPolicy is for the playground and the terminal, which the console shows in frames. Monaco and xterm.js add
	// style elements and attributes at runtime.
	editorPolicy = "default-src 'none'; script-src 'self'; worker-src 'self' blob:; connect-src 'self'; " +
		"style-src 'self' 'unsafe-inline'; font-src 'self' data:; img-src 'self' data:; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'self'"
)

//go:embed assets/*.gz
var assets embed.FS

// asset is a compressed file of the page.
type asset struct {
	contentType string
	gzipped     []byte
	sum         string
}

// Handler serves the playground at "/" and its files, for GET and HEAD. Mount it with http.StripPrefix. It sends the
// embedded compressed bytes to clients that accept gzip, and supports If-None-Match. The page expects the API at
// ../graphql.
func Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setPolicy(w.Header(), editorPolicy)
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			http.Error(w, "the console is read-only: use GET, or POST to /graphql", http.StatusMethodNotAllowed)
			return
		}
		name := cmp.Or(strings.TrimPrefix(r.URL.Path, "/"), "index.html")
		file, ok := loaded()[name]
		if !ok || name == consolePage {
			http.Error(w, "the console has no such file: its page is index.html", http.StatusNotFound)
			return
		}
		file.serve(w, r)
	})
}

const consolePage = "console.html"

// Page serves the console to browsers, and passes requests that do not ask for HTML to other. The page expects the API
// at graphql, and Handler at both console/ and playground/.
func Page(other http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Accept")
		if !slices.ContainsFunc(members(r.Header.Values("Accept")), isHTML) {
			other.ServeHTTP(w, r)
			return
		}
		setPolicy(w.Header(), consolePolicy)
		loaded()[consolePage].serve(w, r)
	})
}

// isHTML reports whether a member of Accept asks for HTML by name.
func isHTML(member string) bool {
	kind, params, err := mime.ParseMediaType(member)
	q, noWeight := strconv.ParseFloat(params["q"], 64)
	return err == nil && kind == "text/html" && (noWeight != nil || q > 0)
}

// loaded reads the files at the first request: they take 3 MB.
var loaded = sync.OnceValue(load)

// load reads the embedded files. It panics on an error, which only a broken build can cause.
func load() map[string]asset {
	entries, err := assets.ReadDir("assets")
	if err != nil {
		panic("console: " + err.Error())
	}
	files := make(map[string]asset, len(entries))
	for _, e := range entries {
		data, err := assets.ReadFile("assets/" + e.Name())
		if err != nil {
			panic("console: " + err.Error())
		}
		name := strings.TrimSuffix(e.Name(), ".gz")
		sum := sha256.Sum256(data)
		files[name] = asset{contentType(name), data, hex.EncodeToString(sum[:12])}
	}
	return files
}

func contentType(name string) string {
	switch path.Ext(name) {
	case ".html":
		return "text/html; charset=utf-8"
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".svg":
		return "image/svg+xml"
	case ".ttf":
		return "font/ttf"
	case ".woff2":
		return "font/woff2"
	default:
		return "text/plain; charset=utf-8"
	}
}

// serversHeader is model.ServersHeader, which one of several servers has set before. The page may call them all.
const serversHeader = "Muster-Servers"

// plainAddress matches the addresses that a policy can name. That excludes those of IPv6.
var plainAddress = regexp.MustCompile(`^[A-Za-z0-9.-]+:\d+$`)

func setPolicy(h http.Header, policy string) {
	others := ""
	for address := range strings.SplitSeq(h.Get(serversHeader), ",") {
		if plainAddress.MatchString(address) {
			others += " https://" + address + " wss://" + address
		}
	}
	h.Set("Content-Security-Policy", strings.Replace(policy, "connect-src 'self'", "connect-src 'self'"+others, 1))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
}

func (a asset) serve(w http.ResponseWriter, r *http.Request) {
	compressed := acceptsGzip(r.Header.Values("Accept-Encoding"))
	etag := `"` + a.sum + `"`
	if compressed {
		etag = `"` + a.sum + `-gzip"`
	}
	h := w.Header()
	h.Add("Vary", "Accept-Encoding")
	h.Set("ETag", etag)
	h.Set("Cache-Control", "no-cache")
	if has(r.Header.Values("If-None-Match"), etag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	h.Set("Content-Type", a.contentType)
	if compressed {
		h.Set("Content-Encoding", "gzip")
		h.Set("Content-Length", strconv.Itoa(len(a.gzipped)))
	}
	if r.Method == http.MethodHead {
		return
	}
	a.write(w, compressed)
}

// write sends the content. Errors are ignored, because they mean that the client has disconnected.
func (a asset) write(w io.Writer, compressed bool) {
	if compressed {
		_, _ = w.Write(a.gzipped)
		return
	}
	plain, err := gzip.NewReader(bytes.NewReader(a.gzipped))
	if err != nil {
		panic("console: " + err.Error())
	}
	_, _ = io.Copy(w, plain)
}

// acceptsGzip reports whether Accept-Encoding allows gzip.
func acceptsGzip(headers []string) bool {
	best := false
	for _, part := range members(headers) {
		coding, params, _ := strings.Cut(part, ";")
		coding = strings.ToLower(strings.TrimSpace(coding))
		key, value, _ := strings.Cut(strings.TrimSpace(params), "=")
		q, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		wanted := !strings.EqualFold(strings.TrimSpace(key), "q") || err != nil || q > 0
		if coding == "gzip" || coding == "x-gzip" {
			return wanted
		}
		best = best || (coding == "*" && wanted)
	}
	return best
}

// has reports whether If-None-Match contains the tag.
func has(headers []string, etag string) bool {
	return slices.ContainsFunc(members(headers), func(tag string) bool {
		return tag == "*" || strings.TrimPrefix(tag, "W/") == etag
	})
}

// members splits the values of a list header.
func members(headers []string) []string {
	parts := strings.Split(strings.Join(headers, ","), ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}
