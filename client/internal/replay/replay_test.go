package replay_test

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/muster-cloud/muster/client/internal/replay"
)

func TestContent_IsReadAgain(t *testing.T) {
	const text = "0123456789"
	stream := func(more ...io.Reader) io.Reader {
		return io.MultiReader(strings.NewReader(text), io.MultiReader(more...))
	}
	begun := strings.NewReader("-" + text)
	_, _ = begun.ReadByte()
	for name, c := range map[string]struct {
		from   io.Reader
		dir    string
		intact bool
	}{
		"a stream":             {stream(), "", true},
		"a file needs no copy": {begun, "/missing", true},
		"no place for a copy":  {stream(), "/missing", false},
		"a stream that fails":  {stream(iotest.ErrReader(io.ErrClosedPipe)), "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("TMPDIR", t.TempDir()+c.dir)
			content := replay.New(c.from)
			defer content.Close()
			if first, err := io.ReadAll(iotest.OneByteReader(io.LimitReader(content.NewReader(), 4))); string(first) != text[:4] {
				t.Fatalf("first %q, %v", first, err)
			}
			all, err := io.ReadAll(content.NewReader())
			if content.IsIntact() != c.intact || (err == nil) != c.intact || c.intact && string(all) != text {
				t.Errorf("then %q, %v; intact: %t", all, err, content.IsIntact())
			}
		})
	}
}
