// Package inbox runs an HTTP server and an SMTP server on loopback that record what they receive. Started outside of a
// synctest bubble, they serve clients inside it, whose clock stands still during a request.
package inbox

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/emersion/go-smtp"
)

// Token is the secret part of the URL of an HTTP inbox.
const Token = "t0ps3cr3t"

// RetryAfter is the pause that an HTTP inbox asks for with status 429.
const RetryAfter = 5 * time.Minute

// Item is a request or a mail.
type Item struct {
	Header http.Header // of a request
	Body   string      // of a mail: with its header
}

// Inbox is a server. Its methods are safe for concurrent use.
type Inbox struct {
	URL, Addr string

	mu                sync.Mutex
	refuse            func(Item) int
	accepted, refused []Item
}

// Refuse sets a function that returns the status or code with which to refuse an item, or 0. It may be nil.
func (b *Inbox) Refuse(with func(Item) int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuse = with
}

// Accepted returns the accepted items, oldest first.
func (b *Inbox) Accepted() []Item {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.accepted)
}

// Refused returns the refused items, oldest first.
func (b *Inbox) Refused() []Item {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.refused)
}

func (b *Inbox) recordItem(item Item) (code int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refuse != nil {
		code = b.refuse(item)
	}
	if code == 0 {
		b.accepted = append(b.accepted, item)
	} else {
		b.refused = append(b.refused, item)
	}
	return code
}

// Listen returns a listener on loopback that ends with the test.
func Listen(t testing.TB) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// HTTP starts an HTTP server that ends with the test.
func HTTP(t testing.TB) *Inbox { return HTTPOn(t, Listen(t), "") }

// HTTPOn is HTTP with a listener and the body of the answers. A redirect leads back to the server.
func HTTPOn(t testing.TB, l net.Listener, answer string) *Inbox {
	b := &Inbox{Addr: l.Addr().String(), URL: "http://" + l.Addr().String() + "/" + Token}
	serve := func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		w.Header().Set("Location", b.URL)
		status := cmp.Or(b.recordItem(Item{r.Header, string(body)}), http.StatusOK)
		if status == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", fmt.Sprint(RetryAfter.Seconds()))
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, answer)
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(serve)}}
	server.Start()
	t.Cleanup(server.Close)
	return b
}

// SMTP starts a mail server that ends with the test.
func SMTP(t testing.TB) *Inbox {
	l := Listen(t)
	b := &Inbox{Addr: l.Addr().String()}
	b.URL = "smtp://" + b.Addr + "?from=muster@example.test&to=ops+a@example.test"
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return session{b}, nil }))
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	t.Cleanup(func() {
		_ = server.Close()
		_ = l.Close()
		serving.Wait()
	})
	return b
}

type session struct{ inbox *Inbox }

func (session) Reset()                               {}
func (session) Logout() error                        { return nil }
func (session) Mail(string, *smtp.MailOptions) error { return nil }
func (session) Rcpt(string, *smtp.RcptOptions) error { return nil }

func (s session) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if code := s.inbox.recordItem(Item{Body: string(text)}); code != 0 {
		return &smtp.SMTPError{Code: code, Message: "refused"}
	}
	return nil
}
