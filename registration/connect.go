package registration

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/synadia-io/orbit.go/natscontext"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// ConnectOptions contains the address and credentials of a NATS server. Exactly one of Embedded, Host, Context and URL
// must be set.
type ConnectOptions struct {
	Embedded *Embedded
	Host     Host
	Context  string // name or file of a context of the nats command
	// URL contains one or more URLs, separated by commas. It may include a token or a user name with a password.
	URL         string
	Credentials string      // file with a user's JWT and seed; "": none
	Token       string      // token of the NATS server, in place of one in the URL; "": none
	TLS         *tls.Config // nil: as in the URL
	Domain      string      // JetStream domain; "": that of the context, or else the server's own
	// OnChange is called with the reason when the connection is lost, and with nil when it is restored. It must not
	// block.
	OnChange func(err error)
	Logger   *slog.Logger // nil: slog.Default()
}

// Validate returns an INVALID error that names the setting when the options can never work.
func (o *ConnectOptions) Validate() error {
	for at := range strings.SplitSeq(o.URL, ",") {
		scheme, _, given := strings.Cut(strings.TrimSpace(at), "://")
		if given && !slices.Contains([]string{"nats", "tls", "ws", "wss"}, scheme) {
			return model.InvalidField("nats-url",
				"%.80q is not a NATS scheme; write nats://HOST:4222, tls, ws or wss", scheme)
		}
	}
	if o.Credentials == "" {
		return nil
	}
	file, err := os.Open(o.Credentials)
	if err != nil {
		return model.InvalidField("nats-creds",
			"%v: give a file with a user's JWT and seed that the server may read", err)
	}
	return file.Close()
}

// Timeouts of requests, and pauses between attempts to connect.
const (
	connectTimeout = 5 * time.Second
	reconnectWait  = 500 * time.Millisecond
	reconnectMost  = 250 * time.Millisecond // maximum random addition
	pingInterval   = 10 * time.Second
	requestTimeout = 5 * time.Second
	renewPause     = time.Second // between new connections with reloaded credentials
)

// Conn is a connection to a NATS server and its JetStream. It reconnects by itself.
type Conn struct {
	opts    ConnectOptions
	dialing sync.Mutex // serialises renew

	mu      sync.Mutex
	nats    *nats.Conn
	js      jetstream.JetStream
	who     string // source of the credentials, for error messages
	why     error  // why there is no connection; nil: connected or unknown
	doubted bool   // connected, but renew should try a new connection
	dialed  time.Time
	closed  bool
	waiting map[*wait]struct{} // requests without an answer
}

// wait is a request that waits for an answer.
type wait struct {
	subject string // subject of the sent entry; "": a request to JetStream
	lose    context.CancelCauseFunc
}

// request returns a context for a message to a subject, or to JetStream itself if subject is "". The context ends after
// requestTimeout, and also when the connection is lost or the server denies the message, because no answer will come.
func (c *Conn) request(ctx context.Context, subject string) (context.Context, func()) {
	ctx, stop := context.WithTimeout(ctx, requestTimeout)
	ctx, lose := context.WithCancelCause(ctx)
	w := &wait{subject, lose}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting[w] = struct{}{}
	return ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.waiting, w)
		lose(nil)
		stop()
	}
}

// lost cancels the waiting requests that `some` selects.
func (c *Conn) lost(err error, some func(*wait) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for w := range c.waiting {
		if some(w) {
			w.lose(err)
		}
	}
}

// because returns the cause if ctx was cancelled for a known reason, otherwise err.
func because(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil && errors.Is(err, context.Canceled) {
		return cause
	}
	return err
}

// Connect connects to a NATS server. It retries in the background while the server is unreachable or refuses access. It
// returns an error only for settings that can never work. Without a connection, sending fails at once.
func Connect(opts ConnectOptions) (*Conn, error) {
	opts.Logger = cmp.Or(opts.Logger, slog.Default())
	if strings.ContainsRune(opts.Context, filepath.Separator) {
		// The library treats everything except an absolute path as a name.
		path, err := filepath.Abs(opts.Context)
		if err != nil {
			return nil, model.InvalidField("nats-context", "%.200q: %v", opts.Context, err)
		}
		opts.Context = path
	}
	c := &Conn{opts: opts, waiting: map[*wait]struct{}{}}
	if err := c.dial(); err != nil {
		return nil, err
	}
	return c, nil
}

// awaitFirstAttempt waits until the connection works, or until the reason why it does not is known. The NATS client
// reports that reason a moment after Connect has returned, and an error without it would not say what to correct.
func (c *Conn) awaitFirstAttempt(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	for !c.now().IsConnected() && !c.now().IsClosed() {
		c.mu.Lock()
		isKnown := c.why != nil
		c.mu.Unlock()
		if isKnown || !delay.Sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
}

// Close closes the connection.
func (c *Conn) Close() {
	c.mu.Lock()
	c.closed = true
	conn := c.nats
	c.mu.Unlock()
	conn.Close()
}

// JetStream returns the connection's JetStream, for operations that this package does not have.
func (c *Conn) JetStream() jetstream.JetStream {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.js
}

func (c *Conn) now() *nats.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nats
}

// Server returns the URL of the connected server without its password, or "" without a connection.
func (c *Conn) Server() string { return c.now().ConnectedUrlRedacted() }

// serverVersion returns the version of the connected server, or "" without a connection.
func (c *Conn) serverVersion() string { return c.now().ConnectedServerVersion() }

// renew replaces the connection after the server refused access, because the files with credentials may have been
// corrected since. It does nothing while the connection works.
func (c *Conn) renew() {
	if !c.dialing.TryLock() {
		return
	}
	defer c.dialing.Unlock()
	c.mu.Lock()
	old := c.nats
	due := !c.closed && (c.doubted || !old.IsConnected() && isRefusal(c.why)) && time.Since(c.dialed) >= renewPause
	c.mu.Unlock()
	if !due {
		return
	}
	if err := c.dial(); err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.why, c.dialed = err, time.Now()
		return
	}
	old.Close()
}

// doubt makes the next call of renew replace the connection.
func (c *Conn) doubt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.doubted = true
}

// changed records that the connection was lost, or restored if err is nil.
func (c *Conn) changed(err error) {
	c.mu.Lock()
	// A server that refuses access also closes the connection, which says less.
	if !errors.Is(err, nats.ErrDisconnected) || !isRefusal(c.why) {
		c.why = err
	}
	if err == nil {
		c.doubted = false
	}
	refused := isRefusal(c.why)
	c.mu.Unlock()
	if cause := err; cause != nil {
		if refused {
			cause = c.absent()
		}
		c.lost(cause, func(*wait) bool { return true })
	}
	if c.opts.OnChange != nil {
		c.opts.OnChange(err)
	}
}

func (c *Conn) given() []nats.Option {
	given := []nats.Option{
		nats.Name("muster"), nats.Timeout(connectTimeout),
		nats.MaxReconnects(-1), nats.ReconnectWait(reconnectWait), nats.ReconnectJitter(reconnectMost, reconnectMost),
		nats.RetryOnFailedConnect(true), nats.IgnoreAuthErrorAbort(), nats.PingInterval(pingInterval),
		// A buffered message could be sent after it is outdated.
		nats.ReconnectBufSize(-1),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { c.complain(err) }),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) { c.changed(cmp.Or(err, nats.ErrDisconnected)) }),
		nats.ReconnectErrHandler(func(_ *nats.Conn, err error) { c.changed(err) }),
		nats.ConnectHandler(func(*nats.Conn) { c.changed(nil) }),
		nats.ReconnectHandler(func(*nats.Conn) { c.changed(nil) }),
	}
	if c.opts.Credentials != "" {
		given = append(given, credentialsFile(c.opts.Credentials))
	}
	if c.opts.Token != "" {
		given = append(given, nats.Token(c.opts.Token))
	}
	if c.opts.TLS != nil {
		given = append(given, nats.Secure(c.opts.TLS))
	}
	return given
}

// dial opens a connection and replaces the present one.
func (c *Conn) dial() error {
	conn, settings, err := c.open()
	if err != nil {
		return err
	}
	js, err := openJetStream(conn, cmp.Or(c.opts.Domain, settings.JSDomain), settings.JSAPIPrefix)
	if err != nil {
		conn.Close()
		return model.InvalidField("nats-domain", "%v", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nats, c.js, c.who, c.doubted, c.dialed = conn, js, identity(c.opts, settings), false, time.Now()
	if c.closed {
		conn.Close()
	}
	return nil
}

func (c *Conn) open() (conn *nats.Conn, settings natscontext.Settings, err error) {
	switch to := c.opts; {
	case to.Embedded != nil:
		conn, err = nats.Connect("",
			append(c.given(), nats.InProcessServer(to.Embedded), nats.Token(to.Embedded.secret))...)
	case to.Host != nil:
		conn, err = nats.Connect("",
			append(c.given(), nats.InProcessServer(to.Host), nats.TokenHandler(to.Host.Token))...)
	case to.Context != "":
		conn, settings, err = natscontext.Connect(to.Context, c.given()...)
		if err == nil {
			err = unsupported(settings)
		}
		if err != nil {
			if conn != nil {
				conn.Close()
			}
			return nil, settings, model.InvalidField("nats-context", "%.200q cannot be used: %v", to.Context, err)
		}
	default:
		conn, err = nats.Connect(to.URL, c.given()...)
	}
	if err != nil {
		return nil, settings, model.InvalidField("nats-url", "no connection can be made: %v", err)
	}
	return conn, settings, nil
}

// unsupported returns an error for settings of a context that the library ignores.
func unsupported(settings natscontext.Settings) error {
	switch {
	case settings.NSCLookup != "":
		return errors.New("it takes a user from nsc; write the user's credentials to a file, and name that as creds")
	case settings.UserJwt != "":
		return errors.New("it has a user_jwt; write the user's credentials to a file, and name that as creds")
	}
	return nil
}

func openJetStream(conn *nats.Conn, domain, prefix string) (jetstream.JetStream, error) {
	timeout := jetstream.WithDefaultTimeout(requestTimeout)
	switch {
	case domain != "":
		return jetstream.NewWithDomain(conn, domain, timeout)
	case prefix != "":
		return jetstream.NewWithAPIPrefix(conn, prefix, timeout)
	default:
		return jetstream.New(conn, timeout)
	}
}

// api returns the prefix of the subjects for JetStream requests.
func (c *Conn) api() string {
	switch o := c.JetStream().Options(); {
	case o.Domain != "":
		return "$JS." + o.Domain + ".API."
	case o.APIPrefix != "":
		return strings.TrimSuffix(o.APIPrefix, ".") + "."
	default:
		return jetstream.DefaultAPIPrefix
	}
}
