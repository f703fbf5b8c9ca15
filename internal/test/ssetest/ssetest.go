// Package ssetest reads GraphQL subscriptions by server-sent events, for tests.
package ssetest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// patience limits the life of a stream.
const patience = 5 * time.Minute

// Event is an event of a stream. A comment has no fields.
type Event struct{ Name, Data, ID string }

// Stream is a sequence of events.
type Stream struct {
	Response *http.Response // nil after Read
	LastID   string         // of the last whole event that had one

	t     testing.TB
	lines *bufio.Reader
}

// Open posts a query, with further headers as pairs of name and value. The response is closed after the test.
func Open(t testing.TB, client *http.Client, url, query string, header ...string) *Stream {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	body, _ := json.Marshal(map[string]string{"query": query}) // cannot fail for strings
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "text/event-stream")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	response, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	s := Read(t, response.Body)
	s.Response = response
	t.Cleanup(s.Close)
	return s
}

// Read returns the stream in r, such as the output of curl.
func Read(t testing.TB, r io.Reader) *Stream { return &Stream{t: t, lines: bufio.NewReader(r)} }

// Close ends a stream that Open has returned.
func (s *Stream) Close() { _ = s.Response.Body.Close() }

// NextOrComment returns the next event or comment, or the error that has ended the stream.
func (s *Stream) NextOrComment() (e Event, err error) {
	for {
		line, err := s.lines.ReadString('\n')
		if err != nil {
			return Event{}, err
		}
		if line == "\n" {
			if e.ID != "" {
				s.LastID = e.ID
			}
			return e, nil
		}
		name, value, _ := strings.Cut(line, ":")
		if field := map[string]*string{"event": &e.Name, "data": &e.Data, "id": &e.ID}[name]; field != nil {
			*field = strings.TrimSpace(value)
		} else if name != "" {
			s.t.Errorf("the stream has the line %q", line)
		}
	}
}

// Next is NextOrComment without the comments.
func (s *Stream) Next() (e Event, err error) {
	for e.Name == "" && err == nil {
		e, err = s.NextOrComment()
	}
	return e, err
}

// Expect fails the test unless the next event has a text in its data.
func (s *Stream) Expect(text string) Event {
	s.t.Helper()
	e, err := s.Next()
	if e.Name != "next" || !strings.Contains(e.Data, text) {
		s.t.Fatalf("got %.300v, %v; want %s", e, err, text)
	}
	return e
}

// Await skips events until one has all texts in its data.
func (s *Stream) Await(texts ...string) Event {
	s.t.Helper()
	for {
		e, err := s.Next()
		if err != nil {
			s.t.Fatalf("the stream has ended without %q: %v", texts, err)
		}
		found := true
		for _, text := range texts {
			found = found && strings.Contains(e.Data, text)
		}
		if found {
			return e
		}
	}
}

// ExpectComplete fails the test unless the event `complete` and the regular end of the body follow.
func (s *Stream) ExpectComplete() {
	s.t.Helper()
	e, _ := s.Next()
	if _, err := s.Next(); e.Name != "complete" || err != io.EOF {
		s.t.Fatalf("got %+v and %v; want complete and EOF", e, err)
	}
}
