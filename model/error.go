package model

import (
	"errors"
	"fmt"
	"strings"
)

// Code is the kind of an Error. The list of codes is fixed, and the same in the schema (ErrorCode), over HTTP and in
// the client.
type Code string

// The codes. Their meanings are in schema.graphqls.
const (
	Invalid           Code = "INVALID"
	Unauthenticated   Code = "UNAUTHENTICATED"
	Forbidden         Code = "FORBIDDEN"
	NotFound          Code = "NOT_FOUND"
	UnknownNode       Code = "UNKNOWN_NODE"
	AlreadyExists     Code = "ALREADY_EXISTS"
	DuplicateIdentity Code = "DUPLICATE_IDENTITY"
	Superseded        Code = "SUPERSEDED"
	Conflict          Code = "CONFLICT"
	NoCapacity        Code = "NO_CAPACITY"
	Limit             Code = "LIMIT"
	Unavailable       Code = "UNAVAILABLE"
	Compacted         Code = "COMPACTED"
	Internal          Code = "INTERNAL"
)

// Codes lists all codes in the order of the schema.
func Codes() []Code {
	return []Code{
		Invalid, Unauthenticated, Forbidden, NotFound, UnknownNode, AlreadyExists, DuplicateIdentity,
		Superseded, Conflict, NoCapacity, Limit, Unavailable, Compacted, Internal,
	}
}

// HTTPStatus returns the HTTP status of a response that reports an error of this code. Use another status only where
// HTTP has a more precise one, such as 413 for a body that is too large.
func (c Code) HTTPStatus() int {
	switch c {
	case Invalid:
		return 400 // Bad Request
	case Unauthenticated:
		return 401 // Unauthorized
	case Forbidden:
		return 403 // Forbidden
	case NotFound, UnknownNode:
		return 404 // Not Found
	case AlreadyExists, DuplicateIdentity, Superseded, Conflict, NoCapacity:
		return 409 // Conflict
	case Compacted:
		return 410 // Gone
	case Limit:
		return 429 // Too Many Requests
	case Unavailable:
		return 503 // Service Unavailable
	}
	return 500 // Internal Server Error
}

// Error is the only error type that callers of the API see. Its message states the problem and the next step.
type Error struct {
	Code    Code
	Message string
	Field   string         // INVALID: the field of the input
	Details map[string]any // additional `extensions`, such as the nodes of NO_CAPACITY
	Err     error          // the cause, for the log only
}

// Errorf creates an Error. The %w operands become its cause.
func Errorf(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	cause := errors.Unwrap(err)
	if several, ok := err.(interface{ Unwrap() []error }); ok {
		cause = errors.Join(several.Unwrap()...)
	}
	return &Error{Code: code, Message: err.Error(), Err: cause}
}

// InvalidField creates an INVALID error for a field of an input.
func InvalidField(field, format string, args ...any) *Error {
	return &Error{Code: Invalid, Field: field, Message: field + ": " + fmt.Sprintf(format, args...)}
}

// ForItem returns an error about a list as one about its item k: checks.port becomes checks[1].port. So a valid input
// costs no text for the paths of its items. Other errors, and nil, stay as they are.
func ForItem(list string, k int, err error) error {
	e, isKnown := errors.AsType[*Error](err)
	if !isKnown || e.Field != list && !strings.HasPrefix(e.Field, list+".") {
		return err
	}
	item, indexed := fmt.Sprintf("%s[%d]", list, k), *e
	indexed.Field = item + e.Field[len(list):]
	if rest, hasField := strings.CutPrefix(e.Message, e.Field+": "); hasField {
		indexed.Message = indexed.Field + ": " + rest
	}
	return &indexed
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// CodeOf returns the code of the first Error in err's chain, INTERNAL if there is none, and "" for nil.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return Internal
}

// ErrOutcomeUnknown is returned by a store that does not know whether a commit succeeded. The caller must reload its
// state before it continues.
var ErrOutcomeUnknown = errors.New("the outcome of the commit is unknown")
