package plainjson_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/muster-cloud/muster/graph/internal/plainjson"
)

func compare[T comparable](t *testing.T, text []byte, read func(*plainjson.Reader) T) {
	t.Helper()
	r := plainjson.NewReader(text)
	got := read(r)
	var want *T
	valid := json.Unmarshal(text, &want) == nil && want != nil
	if r.Done() != valid || valid && got != *want {
		t.Errorf("%q as %T: got %v, accepted: %t, valid: %t", text, got, got, r.Done(), valid)
	}
}

// Each text is cut short, and has a byte deleted, replaced and inserted, at every position.
func TestReader_AgreesWithTheGeneralDecoder(t *testing.T) {
	check := func(text []byte) {
		r := plainjson.NewReader(text)
		raw := r.Raw()
		if r.Done() != jsontext.Value(text).IsValid() || r.Done() && string(raw) != strings.TrimSpace(string(text)) {
			t.Errorf("%q: got %q, accepted: %t", text, raw, r.Done())
		}
		compare(t, text, (*plainjson.Reader).Text)
		compare(t, text, (*plainjson.Reader).Int)
		compare(t, text, (*plainjson.Reader).Float)
		compare(t, text, (*plainjson.Reader).Bool)
	}
	for _, sample := range []string{
		`{"a":[1,true,null,{}], "\u0062":{"c":"\n"}}`, `"a\"é\ud83d\ude00\\"`, `"ab"`, `-10.5e+3`, `0`, `false`,
		`9223372036854775807`,
	} {
		text := []byte(sample + " ")
		for at := range text {
			check(text[:at])
			check(slices.Concat(text[:at], text[at+1:]))
			for c := range 256 {
				check(slices.Concat(text[:at], []byte{byte(c)}, text[at:]))
				check(slices.Concat(text[:at], []byte{byte(c)}, text[at+1:]))
			}
		}
	}
}

func TestReader_RefusesMissingMembersAndDeepValues(t *testing.T) {
	deep := `{"a":` + strings.Repeat("[", 100) + strings.Repeat("]", 100) + `}`
	for text, want := range map[string]bool{`{"b":1,"a":[[]]}`: true, `{"b":1}`: false, `{}`: false, deep: false} {
		r := plainjson.NewReader([]byte(text))
		r.Object(func([]byte) { r.Raw() }, "a")
		if r.Done() != want {
			t.Errorf("%s: accepted: %t", text, r.Done())
		}
	}
}
