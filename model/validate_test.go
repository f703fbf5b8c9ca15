package model_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/muster-cloud/muster/model"
)

func TestStorable_AlwaysIs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes"))
		for name, got := range map[string]string{"storable": model.Storable(s, 40), "printable": model.Printable(s, 40)} {
			if !utf8.ValidString(got) || strings.ContainsRune(got, 0) || len(got) > 40 {
				t.Fatalf("%s made %q of %q", name, got, s)
			}
		}
	})
}
