package transport

import (
	"mime"
	"strconv"
	"strings"
)

// Media types of responses. application/json is the default.
const (
	typeJSON     = "application/json"
	typeResponse = "application/graphql-response+json"
	typeEvents   = "text/event-stream"
)

// negotiate selects the media type that the client prefers. If it prefers none, application/graphql-response+json is
// used only if the header names it. An event stream is selected only if the client accepts neither, and "" if it does
// not accept that either. events reports whether the header names event streams, which a subscription needs.
func negotiate(accept []string) (mediaType string, events bool) {
	header := strings.TrimSpace(strings.Join(accept, ","))
	if header == "" {
		return typeJSON, false
	}
	older, newer, wild := -1.0, -1.0, -1.0
	for part := range strings.SplitSeq(header, ",") {
		kind, parameters, err := mime.ParseMediaType(strings.TrimSpace(part))
		if err != nil {
			continue
		}
		q := quality(parameters["q"])
		switch kind {
		case typeJSON:
			older = max(older, q)
		case typeResponse:
			newer = max(newer, q)
		case typeEvents:
			events = events || q > 0
		case "application/*", "*/*":
			wild = max(wild, q)
		}
	}
	if older < 0 {
		older = wild // explicit types take precedence over wildcards
	}
	switch {
	case newer > 0 && newer >= older:
		return typeResponse, events
	case older > 0:
		return typeJSON, events
	case events:
		return typeEvents, true
	}
	return "", false
}

func quality(text string) float64 {
	if text == "" {
		return 1
	}
	q, err := strconv.ParseFloat(text, 64)
	if err != nil || q < 0 || q > 1 {
		return 0
	}
	return q
}
