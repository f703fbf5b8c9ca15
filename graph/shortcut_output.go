package graph

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/internal/encodehook"
	"github.com/muster-cloud/muster/graph/scalar"
	"github.com/muster-cloud/muster/model"
)

// encoder appends a value as JSON.
type encoder[T any] func(b []byte, v T) []byte

// fieldOf returns the encoder of a field with its selections, or nil when it has none for them.
type fieldOf[T any] func(*graphql.OperationContext, ast.SelectionSet) encoder[T]

// object has the fields of a type that shortcuts can encode.
type object[T any] struct {
	name   string
	fields map[string]fieldOf[T]
}

// encoder returns the encoder of a selection, or nil when it has an unknown field or a directive.
func (o object[T]) encoder(op *graphql.OperationContext, set ast.SelectionSet) encoder[T] {
	if hasDirective(set) {
		return nil
	}
	var names []string
	var values []encoder[T]
	for _, f := range graphql.CollectFields(op, set, []string{o.name}) {
		compile := o.fields[f.Name]
		if f.Name == "__typename" {
			compile = text(func(T) string { return o.name })
		}
		if compile == nil || compile(op, f.Selections) == nil {
			return nil
		}
		names, values = append(names, `,"`+f.Alias+`":`), append(values, compile(op, f.Selections))
	}
	names[0] = "{" + names[0][1:]
	return func(b []byte, v T) []byte {
		for k, value := range values {
			b = value(append(b, names[k]...), v)
		}
		return append(b, '}')
	}
}

func hasDirective(set ast.SelectionSet) bool {
	return slices.ContainsFunc(set, func(selection ast.Selection) bool {
		switch s := selection.(type) {
		case *ast.Field:
			return len(s.Directives) > 0
		case *ast.InlineFragment:
			return len(s.Directives) > 0 || hasDirective(s.SelectionSet)
		case *ast.FragmentSpread:
			return len(s.Directives)+len(s.Definition.Directives) > 0 || hasDirective(s.Definition.SelectionSet)
		}
		return true
	})
}

func leaf[T any](e encoder[T]) fieldOf[T] {
	return func(*graphql.OperationContext, ast.SelectionSet) encoder[T] { return e }
}

func text[T any](get func(T) string) fieldOf[T] {
	return leaf(func(b []byte, v T) []byte { return appendText(b, get(v)) })
}

func number[T any](get func(T) int64) fieldOf[T] {
	return leaf(func(b []byte, v T) []byte { return strconv.AppendInt(b, get(v), 10) })
}

func flag[T any](get func(T) bool) fieldOf[T] {
	return leaf(func(b []byte, v T) []byte { return strconv.AppendBool(b, get(v)) })
}

func moment[T any](get func(T) time.Time) fieldOf[T] {
	return leaf(func(b []byte, v T) []byte {
		return append(get(v).UTC().AppendFormat(append(b, '"'), time.RFC3339Nano), '"')
	})
}

func appendText(b []byte, s string) []byte {
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			return appendMarshaled(b, graphql.MarshalString(s))
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

func appendMarshaled(b []byte, m graphql.Marshaler) []byte {
	buffer := bytes.NewBuffer(b)
	m.MarshalGQL(buffer)
	return buffer.Bytes()
}

func appendList[T any](b []byte, list []T, element encoder[T]) []byte {
	b = append(b, '[')
	for k, v := range list {
		if k > 0 {
			b = append(b, ',')
		}
		b = element(b, v)
	}
	return append(b, ']')
}

// inner returns a field whose value consists of objects.
func inner[T, U any](o object[U], encode func(b []byte, v T, each encoder[U]) []byte) fieldOf[T] {
	return func(op *graphql.OperationContext, set ast.SelectionSet) encoder[T] {
		each := o.encoder(op, set)
		if each == nil {
			return nil
		}
		return func(b []byte, v T) []byte { return encode(b, v, each) }
	}
}

func beatFields() object[*model.Beat] {
	type beat = *model.Beat
	return object[beat]{"HeartbeatPayload", map[string]fieldOf[beat]{
		"nextBeatIn":      text(func(v beat) string { return v.NextBeatIn.String() }),
		"epoch":           text(func(v beat) string { return v.Epoch }),
		"desiredRevision": number(func(v beat) int64 { return v.DesiredRevision }),
		"reportSequence":  number(func(v beat) int64 { return v.ReportSequence }),
		"peers":           text(func(v beat) string { return v.Peers }),
	}}
}

func registerFields() object[*generated.RegisterPayload] {
	type payload = *generated.RegisterPayload
	return object[payload]{"RegisterPayload", map[string]fieldOf[payload]{
		"revision": number(func(v payload) int64 { return v.Revision }),
		"registration": inner(entryFields(), func(b []byte, v payload, each encoder[*model.Entry]) []byte {
			return each(b, v.Registration)
		}),
	}}
}

// limitedLookUp is the result of a lookup with the limit of its text.
type limitedLookUp struct {
	*model.Registrations
	limiter encodehook.Limiter // nil: no limit
}

// appendEntries stops when the limiter refuses a larger buffer.
func appendEntries(b []byte, found *limitedLookUp, each encoder[*model.Entry]) []byte {
	allowed := cap(b)
	b = append(b, '[')
	for k, entry := range found.Entries {
		if cap(b) > allowed && found.limiter != nil && !found.limiter.Allows(cap(b)) {
			break
		}
		allowed = cap(b)
		if k > 0 {
			b = append(b, ',')
		}
		b = each(b, entry)
	}
	return append(b, ']')
}

func registrationsFields() object[*limitedLookUp] {
	type found = *limitedLookUp
	return object[found]{"Registrations", map[string]fieldOf[found]{
		"complete": flag(func(v found) bool { return v.Complete }),
		"asOf":     moment(func(v found) time.Time { return v.AsOf }),
		"revision": number(func(v found) int64 { return v.Revision }),
		"entries":  inner(entryFields(), appendEntries),
	}}
}

func entryFields() object[*model.Entry] {
	type entry = *model.Entry
	return object[entry]{"Registration", map[string]fieldOf[entry]{
		"key":          text(func(e entry) string { return e.Key }),
		"cluster":      text(func(e entry) string { return e.Cluster }),
		"protocol":     text(func(e entry) string { return e.Protocol }),
		"service":      text(func(e entry) string { return e.Service }),
		"address":      text(func(e entry) string { return e.Address }),
		"priority":     number(func(e entry) int64 { return int64(e.Priority) }),
		"ttl":          text(ttlText),
		"own":          flag(func(e entry) bool { return e.Own }),
		"origin":       text(func(e entry) string { return e.Origin }),
		"owners":       leaf(func(b []byte, e entry) []byte { return appendList(b, e.Owners, appendText) }),
		"status":       text(func(e entry) string { return string(e.Status) }),
		"stale":        flag(func(e entry) bool { return e.Status == model.EntryStale }),
		"registeredAt": moment(func(e entry) time.Time { return e.RegisteredAt }),
		"revision":     number(func(e entry) int64 { return e.Revision }),
		"port": leaf(func(b []byte, e entry) []byte {
			if e.Port == nil {
				return append(b, "null"...)
			}
			return strconv.AppendInt(b, int64(*e.Port), 10)
		}),
		"annotations": leaf(func(b []byte, e entry) []byte {
			switch {
			case e.Annotations == nil:
				return append(b, "null"...)
			case len(e.Annotations) == 0:
				return append(b, "{}"...)
			}
			return appendMarshaled(b, scalar.MarshalMap(e.Annotations))
		}),
	}}
}
