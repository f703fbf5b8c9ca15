package operations

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// convertDurations applies convert to each value of a JSON document that is a time.Duration in the Go type t. On the
// wire, a duration is text such as "10s". The rest is copied without decoding it, because assignments are large.
func convertDurations(document []byte, t reflect.Type, convert func(string) (string, error)) ([]byte, error) {
	if !json.Valid(document) {
		return nil, json.Unmarshal(document, new(any)) // which says where the error is
	}
	c := durationConverter{
		rest:    string(document),
		output:  make([]byte, 0, len(document)),
		convert: convert,
		fields:  map[reflect.Type]map[string]reflect.Type{},
	}
	err := c.copyValue(t)
	return c.output, err
}

// durationConverter copies a valid JSON document.
type durationConverter struct {
	rest    string
	output  []byte
	convert func(token string) (string, error)
	fields  map[reflect.Type]map[string]reflect.Type // by struct, and by JSON name in lower case
}

// copyValue copies the next value, whose Go type is t; nil: unknown.
func (c *durationConverter) copyValue(t reflect.Type) (err error) {
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch c.copySeparators() {
	case '{':
		return c.copyObject(t)
	case '[':
		return c.copyList(t)
	}
	token := c.takeScalar()
	if t == reflect.TypeFor[time.Duration]() {
		token, err = c.convert(token)
	}
	c.output = append(c.output, token...)
	return err
}

func (c *durationConverter) copyObject(t reflect.Type) error {
	fields := c.fieldTypes(t)
	c.copyByte()
	for c.copySeparators() != '}' {
		key := c.takeScalar()
		c.output = append(c.output, key...)
		name := unquote(key)
		if err := c.copyValue(fields[strings.ToLower(name)]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	c.copyByte()
	return nil
}

func (c *durationConverter) copyList(t reflect.Type) error {
	var element reflect.Type
	if t != nil && t.Kind() == reflect.Slice {
		element = t.Elem()
	}
	c.copyByte()
	for c.copySeparators() != ']' {
		if err := c.copyValue(element); err != nil {
			return err
		}
	}
	c.copyByte()
	return nil
}

// copySeparators copies white space, commas and colons, and returns the byte after them.
func (c *durationConverter) copySeparators() byte {
	for isSeparator(c.rest[0]) {
		c.copyByte()
	}
	return c.rest[0]
}

func isSeparator(b byte) bool { return b <= ' ' || b == ',' || b == ':' }

func (c *durationConverter) copyByte() {
	c.output = append(c.output, c.rest[0])
	c.rest = c.rest[1:]
}

// takeScalar consumes a number, true, false, null, or a string with its quotes.
func (c *durationConverter) takeScalar() string {
	token := c.rest[:scalarLength(c.rest)]
	c.rest = c.rest[len(token):]
	return token
}

func scalarLength(text string) int {
	end := 1
	if text[0] != '"' {
		for end < len(text) && !isSeparator(text[end]) && text[end] != ']' && text[end] != '}' {
			end++
		}
		return end
	}
	for ; text[end] != '"'; end++ {
		if text[end] == '\\' {
			end++
		}
	}
	return end + 1
}

// fieldTypes returns the types of a struct's fields by their JSON names in lower case, and nil for any other type.
func (c *durationConverter) fieldTypes(t reflect.Type) map[string]reflect.Type {
	if t == nil || t.Kind() != reflect.Struct {
		return nil
	}
	if c.fields[t] == nil {
		c.fields[t] = map[string]reflect.Type{}
		for _, field := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			c.fields[t][strings.ToLower(cmp.Or(name, field.Name))] = field.Type
		}
	}
	return c.fields[t]
}

// unquote returns the text of a JSON string.
func unquote(token string) string {
	if !strings.Contains(token, `\`) {
		return token[1 : len(token)-1]
	}
	var text string
	_ = json.Unmarshal([]byte(token), &text) // the document is valid
	return text
}

// toText writes a number of nanoseconds as text.
func toText(token string) (string, error) {
	if token == "null" || token[0] == '"' {
		return token, nil
	}
	nanoseconds, err := strconv.ParseInt(token, 10, 64)
	return `"` + time.Duration(nanoseconds).String() + `"`, err
}

// toNanoseconds reads a duration from text.
func toNanoseconds(token string) (string, error) {
	if token[0] != '"' {
		return token, nil
	}
	duration, err := time.ParseDuration(unquote(token))
	return strconv.FormatInt(int64(duration), 10), err
}
