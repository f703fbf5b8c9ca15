package model

import (
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

// withoutValuesDetail is the extension of an error that has its message without the values of the input.
const withoutValuesDetail = "withoutValues"

var (
	leadingValue = lazy.Regexp(`^("(\\.|[^"\\])*"|-?\d\S*) `)
	quotedValue  = lazy.Regexp(`"(\\.|[^"\\])*"`)
)

// WithoutValues returns the message of an INVALID error without its field and without the values of the input, which
// can be secrets. Values are what the message quotes or begins with, unless the error has its own text for this.
func (e *Error) WithoutValues() string {
	if text, ok := e.Details[withoutValuesDetail].(string); ok {
		return text
	}
	message := leadingValue().ReplaceAllString(strings.TrimPrefix(e.Message, e.Field+": "), "the value ")
	return quotedValue().ReplaceAllString(message, "…")
}

// orWithoutValues sets the result of WithoutValues.
func (e *Error) orWithoutValues(text string) *Error {
	e.Details = map[string]any{withoutValuesDetail: text}
	return e
}

// invalidValue is InvalidField for a message that repeats a value without quotation marks.
func invalidValue(field, format string, value any) *Error {
	return InvalidField(field, format, value).orWithoutValues(fmt.Sprintf(format, "…"))
}
