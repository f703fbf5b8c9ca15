package yamlfile_test

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/muster-cloud/muster/cmd/muster/internal/yamlfile"
)

func lookalikes() []string {
	return strings.Fields(`1234e56 1E+3 .inf -.INF .NaN 007 089 0x1F 0o17 0b1 1_000 1,000 1. .5 +1 12:30 1:2:3.5
		2026-01-02 2026-01-02T03:04:05Z y No ON off True null ~ = << ::1`)
}

func TestEncode_QuotesWhatLooksLikeAnotherType(t *testing.T) {
	for _, text := range lookalikes() {
		got, err := yamlfile.Encode(map[string]string{text: text})
		if want := `"` + text + `": "` + text + "\"\n"; err != nil || string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestEncode_KeepsOrderAndTypes(t *testing.T) {
	got, err := yamlfile.Encode(json.RawMessage(
		`{"z":[{"a":"10.0.0.1","b":[]},[1e-7,null]],"m":{"big":9007199254740993,"pem":"a\nb\n"},"a":true}`))
	want := `z:
- a: 10.0.0.1
  b: []
- - 1.0e-7
  - null
m:
  big: 9007199254740993
  pem: |
    a
    b
a: true
`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

// An independent parser reads each text back unchanged.
func FuzzEncode(f *testing.F) {
	others := []string{"", " a", "a: b", "a #b", "a:", "a\n", "a\n\n b", "\x1b\u2028\ufeff", strings.Repeat("k", 1100)}
	for _, seed := range append(lookalikes(), others...) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		text = strings.ToValidUTF8(text, "?")
		want := map[string]any{text: []any{text, map[string]any{text: text}}}
		written, err := yamlfile.Encode(want)
		if err != nil {
			t.Fatal(err)
		}
		var got any
		if err := yaml.Unmarshal(written, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%q is read as %#v, %v", written, got, err)
		}
	})
}
