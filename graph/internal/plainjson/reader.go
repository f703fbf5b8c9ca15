package plainjson

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"
)

// Deeper values and larger objects are refused.
const maxDepth, maxMembers = 16, 64

// Reader reads one value. After a failure its results mean nothing, so callers check only Done.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a reader of a text.
func NewReader(text []byte) *Reader { return &Reader{rest: text} }

// Done reports whether the whole text was read without a failure.
func (r *Reader) Done() bool { return r.peek() == 0 && len(r.rest) == 0 && !r.failed }

// Fail refuses the text.
func (r *Reader) Fail() { *r = Reader{failed: true} }

// peek skips white space and returns the next byte, or 0 at the end.
func (r *Reader) peek() byte {
	for ; len(r.rest) > 0; r.rest = r.rest[1:] {
		if c := r.rest[0]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// skip reads a token if it is next.
func (r *Reader) skip(token string) bool {
	if r.peek() != token[0] || len(token) > 1 && !bytes.HasPrefix(r.rest, []byte(token)) {
		return false
	}
	r.rest = r.rest[len(token):]
	return true
}

func (r *Reader) expect(token string) {
	if !r.skip(token) {
		r.Fail()
	}
}

// Null reads null if it is next, and reports whether it was.
func (r *Reader) Null() bool { return r.skip("null") }

// Bool reads true or false.
func (r *Reader) Bool() bool {
	if r.skip("true") {
		return true
	}
	r.expect("false")
	return false
}

// Object reads an object. member must read the value of each name. Repeated names and missing required ones are
// refused.
func (r *Reader) Object(member func(name []byte), required ...string) {
	names := make([][]byte, 0, 8)
	r.sequence("{", "}", func() {
		name := r.text()
		r.expect(":")
		if len(names) == maxMembers || slices.ContainsFunc(names, func(n []byte) bool { return bytes.Equal(n, name) }) {
			r.Fail()
		}
		names = append(names, name)
		member(name)
	})
	for _, name := range required {
		if !slices.ContainsFunc(names, func(n []byte) bool { return string(n) == name }) {
			r.Fail()
		}
	}
}

// Array reads an array. element must read one value.
func (r *Reader) Array(element func()) { r.sequence("[", "]", element) }

func (r *Reader) sequence(opening, closing string, each func()) {
	r.expect(opening)
	if r.failed || r.skip(closing) {
		return
	}
	for more := true; more; more = r.skip(",") {
		each()
	}
	r.expect(closing)
}

// Text reads a string.
func (r *Reader) Text() string { return string(r.text()) }

func (r *Reader) text() []byte {
	quoted, plain := r.quoted()
	if plain {
		return quoted[1 : len(quoted)-1]
	}
	text, err := jsontext.AppendUnquote(nil, quoted)
	if err != nil {
		r.Fail()
	}
	return text
}

// quoted reads a string with its quotes. A plain one is ASCII without escapes; any other is not validated yet.
func (r *Reader) quoted() (_ []byte, plain bool) {
	if r.peek() == '"' {
		plain = true
		for k, rest := 1, r.rest; k < len(rest); k++ {
			switch c := rest[k]; {
			case c == '"':
				r.rest = rest[k+1:]
				return rest[:k+1], plain
			case c == '\\':
				plain = false
				k++
			case c < ' ' || c > '~':
				plain = false
			}
		}
	}
	r.Fail()
	return nil, false
}

// Int reads a number without fraction and exponent.
func (r *Reader) Int() int {
	n, err := strconv.Atoi(string(r.number()))
	if err != nil {
		r.Fail()
	}
	return n
}

// Float reads a number.
func (r *Reader) Float() float64 {
	f, err := strconv.ParseFloat(string(r.number()), 64)
	if err != nil {
		r.Fail()
	}
	return f
}

func (r *Reader) number() []byte {
	r.peek()
	from := r.rest
	r.skipEither('-', '-')
	if !r.skipEither('0', '0') {
		r.expectDigits()
	}
	if r.skipEither('.', '.') {
		r.expectDigits()
	}
	if r.skipEither('e', 'E') {
		r.skipEither('+', '-')
		r.expectDigits()
	}
	return r.since(from)
}

// skipEither reads one of two bytes if it is next, without white space before it.
func (r *Reader) skipEither(a, b byte) bool {
	found := len(r.rest) > 0 && (r.rest[0] == a || r.rest[0] == b)
	if found {
		r.rest = r.rest[1:]
	}
	return found
}

func (r *Reader) expectDigits() {
	n := 0
	for n < len(r.rest) && '0' <= r.rest[n] && r.rest[n] <= '9' {
		n++
	}
	r.rest = r.rest[n:]
	if n == 0 {
		r.Fail()
	}
}

// since returns what was read since the rest was `from`.
func (r *Reader) since(from []byte) []byte {
	if r.failed {
		return nil
	}
	return from[:len(from)-len(r.rest)]
}

// Raw reads any value, and returns its part of the text.
func (r *Reader) Raw() []byte {
	r.peek()
	from := r.rest
	r.skipValue(0)
	return r.since(from)
}

func (r *Reader) skipValue(depth int) {
	if depth > maxDepth {
		r.Fail()
	}
	switch r.peek() {
	case '{':
		r.Object(func([]byte) { r.skipValue(depth + 1) })
	case '[':
		r.Array(func() { r.skipValue(depth + 1) })
	case '"':
		if quoted, plain := r.quoted(); !plain && !jsontext.Value(quoted).IsValid() {
			r.Fail()
		}
	case 't', 'f':
		r.Bool()
	case 'n':
		r.expect("null")
	default:
		r.number()
	}
}
