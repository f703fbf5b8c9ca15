package registration

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/synadia-io/orbit.go/natscontext"

	"github.com/muster-cloud/muster/model"
)

// permission matches the server's message about a missing permission.
var permission = regexp.MustCompile(`(?i)permissions violation for (publish|subscription) to "(\S+)"`)

// denial is the error for a missing permission of our NATS user.
type denial struct {
	verb  string // "publish to" or "subscribe to"
	what  string // without parts that vary per message, so that equal causes give equal texts
	entry bool   // only entries are affected, not JetStream requests
}

func (d *denial) Error() string {
	return fmt.Sprintf("the NATS user may not %s %s; give it publish on %s.> and $JS.API.>, and subscribe on _INBOX.>",
		d.verb, d.what, Prefix)
}

// explainToReader is Error for a program that only reads a stream, and so should not be given the right to write. Each
// advised subject names the stream: the right to create a consumer of any stream is the right to read that stream.
func (d *denial) explainToReader(stream *Stream) string {
	needed := fmt.Sprintf("%[1]sSTREAM.INFO.%[2]s, %[1]sSTREAM.MSG.GET.%[2]s, %[1]sCONSUMER.CREATE.%[2]s.>, "+
		"%[1]sCONSUMER.MSG.NEXT.%[2]s.* and %[1]sCONSUMER.DELETE.%[2]s.*", stream.conn.api(), stream.opts.Name)
	return fmt.Sprintf("the NATS user may not %s %s; to read the feed, give it publish on %s, and subscribe on _INBOX.>; "+
		"keep the feed in a separate NATS account, because _INBOX.> shows the replies to all clients of an account",
		d.verb, d.what, needed)
}

// complain handles asynchronous errors of the server. A missing permission is passed to the requests that it affects,
// which report it. Otherwise it is logged here. Lost connections are reported by changed.
func (c *Conn) complain(err error) {
	told := false
	if found := permission.FindStringSubmatch(err.Error()); found != nil {
		told = c.deny(strings.EqualFold(found[1], "publish"), found[2])
	}
	level := slog.LevelDebug
	if !told && (errors.Is(err, nats.ErrPermissionViolation) || errors.Is(err, nats.ErrAuthorization)) {
		level = slog.LevelWarn
	}
	c.opts.Logger.Log(context.Background(), level, "the NATS server complains", "err", err)
}

// deny cancels the requests that a missing permission affects, and reports whether there were any.
func (c *Conn) deny(publish bool, subject string) (told bool) {
	entry := strings.HasPrefix(subject, Prefix+".")
	d := &denial{"publish to", apiOf(subject), false}
	concerns := func(w *wait) bool { return w.subject == "" }
	switch {
	case !publish:
		d = &denial{"subscribe to", "_INBOX.>, where answers come", false}
		concerns = func(*wait) bool { return true }
		c.doubt() // the client subscribes only once per connection
	case entry:
		d = &denial{"publish to", Prefix + ".>, or not to all of it", true}
		concerns = func(w *wait) bool { return w.subject == subject }
	}
	c.lost(d, func(w *wait) bool {
		told = told || concerns(w)
		return concerns(w)
	})
	return told
}

// apiOf returns a JetStream API subject without the parts that vary per call.
func apiOf(subject string) string {
	_, call, ok := strings.Cut(subject, ".API.")
	words := strings.SplitN(call, ".", 3)
	if !ok || len(words) < 2 {
		return subject
	}
	return subject[:len(subject)-len(call)] + words[0] + "." + words[1]
}

// identity describes the source of our credentials, for error messages.
func identity(o ConnectOptions, settings natscontext.Settings) string {
	at := fmt.Sprintf(" of nats-context (%.200s)", o.Context)
	switch {
	case o.Embedded != nil, o.Host != nil:
		return "the server in this process"
	case o.Credentials != "":
		return fmt.Sprintf("nats-creds (%.200s)", o.Credentials)
	case o.Token != "":
		return "the token in nats-token-file"
	case o.Context != "" && settings.User != "":
		return "user and password" + at
	case o.Context != "" && settings.Creds != "":
		return fmt.Sprintf("creds (%.200s)%s", settings.Creds, at)
	case o.Context != "" && settings.NKey != "":
		return fmt.Sprintf("nkey (%.200s)%s", settings.NKey, at)
	case o.Context != "" && settings.Token != "":
		return "token" + at
	}
	to, err := url.Parse(strings.Split(cmp.Or(settings.URL, o.URL), ",")[0])
	if err != nil || to.User == nil {
		return "nats-url, which names no user: add a name and a password, or set nats-creds or nats-context"
	}
	if _, ok := to.User.Password(); ok {
		return "the name and the password in nats-url"
	}
	return "the token in nats-url"
}

// isRefusal reports whether the server refuses access, or its certificate is not trusted.
func isRefusal(err error) bool { return advice(err, "") != "" }

// advice returns what to correct when the server refuses access, or "" for other errors.
func advice(err error, who string) string {
	remote, ok := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, nats.ErrAuthorization),
		errors.Is(err, nats.ErrAuthExpired), errors.Is(err, nats.ErrAuthRevoked),
		errors.Is(err, nats.ErrAccountAuthExpired), errors.Is(err, nats.ErrNkeysNotSupported):
		return "it refuses the credentials; correct " + who
	case is[x509.UnknownAuthorityError](err), is[x509.HostnameError](err), is[x509.CertificateInvalidError](err):
		return "its certificate is not trusted; set its CA as ca of a nats-context"
	case ok && remote.Op == "remote error":
		return "it refuses the client certificate; set one that it accepts, as cert and key of a nats-context"
	case errors.Is(err, nats.ErrTLS):
		return "it ended the connection, probably because it requires a client certificate; set one that it accepts, as cert and key of a nats-context"
	case errors.Is(err, nats.ErrSecureConnRequired):
		return "it has no TLS; write nats:// in nats-url"
	case is[*fs.PathError](err), is[*model.Error](err):
		return "the credentials cannot be read; correct " + who
	}
	return ""
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// absent returns why there is no connection, with the next step if it is known.
func (c *Conn) absent() error {
	c.mu.Lock()
	why, who := c.why, c.who
	c.mu.Unlock()
	if why == nil {
		return errNotConnected
	}
	if todo := advice(why, who); todo != "" {
		return fmt.Errorf("%w: %s: %w", errNotConnected, todo, why)
	}
	if cause := errors.Unwrap(why); cause != nil && c.opts.Host != nil {
		why = cause // the library's prefix says nothing
	}
	return fmt.Errorf("%w: %w", errNotConnected, why)
}
