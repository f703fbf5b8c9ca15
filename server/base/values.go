package base

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// JoinFunc joins the texts of the elements of a list.
func JoinFunc[T any](list []T, separator string, text func(T) string) string {
	texts := make([]string, len(list))
	for i, element := range list {
		texts[i] = text(element)
	}
	return strings.Join(texts, separator)
}

// QuoteWord quotes text unless it is one plain word.
func QuoteWord(text string) string {
	special := func(r rune) bool { return r <= ' ' || strings.ContainsRune(`";=`, r) }
	if text == "" || strings.ContainsFunc(text, special) {
		return strconv.Quote(text)
	}
	return text
}

// MaxNamedObjects is the number of objects that a reason names. It counts the others.
const MaxNamedObjects = 5

// JoinFirst joins the first texts, and counts the others.
func JoinFirst(texts []string, separator string) string {
	if more := len(texts) - MaxNamedObjects; more > 0 {
		return fmt.Sprintf("%s%sand %d more", strings.Join(texts[:MaxNamedObjects], separator), separator, more)
	}
	return strings.Join(texts, separator)
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// ValueOrZero returns the value that p points to, or the zero value when p is nil.
func ValueOrZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// NewUID returns a random uid for a node.
func NewUID() model.NodeUID {
	var raw [16]byte
	_, _ = rand.Read(raw[:]) // never fails
	return model.NodeUID("n-" + hex.EncodeToString(raw[:]))
}

// OrEmpty returns m, or an empty map for nil.
func OrEmpty(m model.Map) model.Map {
	if m == nil {
		return model.Map{}
	}
	return m
}

// Sorted returns a sorted copy of a list.
func Sorted(s []string) []string {
	s = slices.Clone(s)
	slices.Sort(s)
	if s = slices.Compact(s); s == nil {
		return []string{}
	}
	return s
}

// EqualPointees reports whether two pointers are both nil or point to equal values.
func EqualPointees[T comparable](a, b *T) bool { return a == b || a != nil && b != nil && *a == *b }

// SameJSON reports whether two values have the same encoding.
func SameJSON(a, b any) bool {
	x, _ := json.Marshal(a) // cannot fail for the types of package model
	y, _ := json.Marshal(b)
	return bytes.Equal(x, y)
}

// Edited returns a copy of a list in which edit has changed each element.
func Edited[T any](list []T, edit func(*T)) []T {
	list = slices.Clone(list)
	for k := range list {
		edit(&list[k])
	}
	return list
}

// CheckCount refuses a list of an input that has more than most elements.
func CheckCount(field string, n, most int) error {
	if n > most {
		return model.InvalidField(field, "there are %d, at most %d are allowed", n, most)
	}
	return nil
}

// ReplaceMatching returns a copy of present in which the given items replace those with the same key.
func ReplaceMatching[T any](present, given []T, key func(T) string) []T {
	present = slices.Clone(present)
	for _, item := range given {
		if k := slices.IndexFunc(present, func(old T) bool { return key(old) == key(item) }); k >= 0 {
			present[k] = item
		}
	}
	return present
}

// partBytes limits the data in one message of a stream to a node.
const partBytes = 64 << 10

// SendParts passes a document for a node to yield, in as many parts as it needs.
func SendParts(document []byte, yield func(*model.DirectoryPart) error) error {
	left := len(document)
	for data := range slices.Chunk(document, partBytes) {
		left -= len(data)
		if err := yield(&model.DirectoryPart{Data: data, More: left > 0}); err != nil {
			return err
		}
	}
	return nil
}

// LimitError returns a LIMIT error whose details name the limit.
func LimitError(limit, format string, args ...any) *model.Error {
	err := model.Errorf(model.Limit, format, args...)
	err.Details = map[string]any{"limit": limit}
	return err
}
