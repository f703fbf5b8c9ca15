package registration_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/internal/text/textfile/texttest"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// wrongLogin is a server and a client whose settings don't match. fix makes them match while both are running.
type wrongLogin struct {
	serverConfig string
	client       registration.ConnectOptions
	fix          func()
}

// If the NATS server refuses the login, the feed keeps running, and names the setting to correct without showing a
// secret. Once that setting is correct, the feed works without a restart.
func TestConnect_NamesTheWrongSettingOfALoginAndRecovers(t *testing.T) {
	// Each arrange function returns a server configuration and client options that disagree in one setting, and a fix
	// that makes them agree. A context is a settings file of the nats command.
	for _, test := range []struct {
		name       string
		arrange    func(*testing.T, *standaloneServer) wrongLogin
		wantReason string
	}{
		{name: "token", arrange: wrongTokenInURL, wantReason: "the token in nats-url"},
		{name: "password", arrange: wrongPasswordInURL, wantReason: "the name and the password in nats-url"},
		{name: "no login", arrange: noLoginInURL, wantReason: "nats-url, which names no user"},
		{name: "password of a context", arrange: wrongPasswordInContext, wantReason: "user and password of nats-context"},
		{name: "token of a context", arrange: wrongTokenInContext, wantReason: "token of nats-context"},
		{name: "domain of a context", arrange: wrongDomainInContext, wantReason: "jetstream_domain of nats-context"},
		{name: "nkey of a context", arrange: unknownNKeyInContext, wantReason: "nkey ("},
		{name: "credentials", arrange: unknownAccountInCredentials, wantReason: "nats-creds ("},
		{name: "credentials of a context", arrange: unknownAccountInContext, wantReason: "creds ("},
		{name: "server certificate", arrange: untrustedServerCertificate, wantReason: "set its CA as ca of a nats-context"},
		{name: "no client certificate", arrange: noClientCertificate, wantReason: "set one that it accepts"},
		{name: "client certificate", arrange: untrustedClientCertificate, wantReason: "set one that it accepts"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			server := newStandaloneServer(t)
			login := test.arrange(t, server)
			server.start(t, login.serverConfig)
			entry := entryWithTTL("web", time.Hour)

			feed := startFeed(t, registration.FeedOptions{
				Connect: login.client,
				Stream:  registration.StreamOptions{CheckEvery: time.Second},
			})
			feed.Replace(bySubject(entry))

			var reason string
			defer func() { t.Logf("the feed's reason: %s", reason) }()
			waitUntil(t, "the feed names the setting", func() bool {
				reason = feed.State().Reason
				return strings.Contains(reason, test.wantReason)
			})
			// The follower, which is told of the stream's entries, also learns why the feed can't read them.
			feed.follower.waitUntil(t, "the follower has the same reason", func() bool {
				return strings.Contains(feed.follower.lastLossReason(), test.wantReason)
			})
			state := feed.State()
			wantEqual(t, "up", state.Up, false)
			if strings.Contains(state.Reason, rightSecret) || strings.Contains(state.Reason, wrongSecret) {
				t.Errorf("the reason shows a secret: %s", state.Reason)
			}
			wantEqual(t, "pending entries", feed.Counts().Pending, 1)
			wantEqual(t, "publishes", feed.Counts().Publishes, 0)

			login.fix()

			feed.follower.waitForExactly(t, entry)
			waitUntilUp(t, feed)
		})
	}
}

// While the feed retries a refused login, it keeps logging the refusal as the reason, and no vaguer error.
func TestConnect_ARefusalStaysTheReason(t *testing.T) {
	t.Parallel()
	const refusal = "it refuses the credentials; correct the token in nats-url"
	server := startStandaloneServer(t, `authorization: {token: "right"}`)
	var log logBuffer

	feed := startFeed(t, registration.FeedOptions{
		Connect: registration.ConnectOptions{URL: "nats://wrong@" + server.addr},
		Stream:  registration.StreamOptions{CheckEvery: 100 * time.Millisecond},
		Logger:  log.logger(),
	})
	waitUntil(t, "the feed reports the refusal", func() bool { return strings.Contains(feed.State().Reason, refusal) })
	const attempts = 7 // the feed reports each failed attempt to its follower
	feed.follower.waitUntil(t, "the feed has retried", func() bool { return feed.follower.callCount() >= attempts })

	wasRefused := false
	for _, line := range log.lines() {
		if strings.Contains(line, refusal) {
			wasRefused = true
		} else if wasRefused && strings.Contains(line, "the discovery feed is down") {
			t.Errorf("after the refusal, the log has another reason: %s", line)
		}
	}
}

// A context file of the nats command can supply the URL and the token.
func TestConnect_ByContextFile(t *testing.T) {
	server := startListeningServer(t)
	file := filepath.Join(t.TempDir(), "feed.json")
	writeJSON(t, file, natsContext{URL: "nats://" + server.Addr(), Token: serverToken})

	conn := connect(t, registration.ConnectOptions{Context: file})

	// Ensure creates the stream, which proves that the server has admitted the connection.
	_, err := registration.NewStream(conn, registration.StreamOptions{Logger: discardLogger()}).Ensure(t.Context())
	noError(t, err)
}

// A context file or a file of credentials that does not exist is an invalid setting.
func TestConnect_RefusesMissingFiles(t *testing.T) {
	missingFile := filepath.Join(t.TempDir(), "missing.json")

	_, err := registration.Connect(registration.ConnectOptions{Context: missingFile})
	wantErrorCode(t, err, model.Invalid)

	url := "nats://" + testport.Address(t)
	_, err = registration.Connect(registration.ConnectOptions{URL: url, Credentials: missingFile})
	wantErrorCode(t, err, model.Invalid)
}

// An embedded server with a certificate serves its own process, and clients that trust the certificate.
func TestConnect_ByTLS(t *testing.T) {
	authority := newAuthority(t)
	certificate, err := tls.LoadX509KeyPair(authority.issueFiles(t, t.TempDir(), "server"))
	noError(t, err)
	server := startServer(t, registration.EmbeddedOptions{
		Listen: "127.0.0.1:0",
		Token:  "token",
		TLS:    &tls.Config{Certificates: []tls.Certificate{certificate}},
	})
	trusted := x509.NewCertPool()
	trusted.AddCert(authority.cert)

	// These connect, so Ensure can create or check the stream.
	for name, opts := range map[string]registration.ConnectOptions{
		"the server's own process": {Embedded: server},
		"a client that trusts it":  {URL: "tls://token@" + server.Addr(), TLS: &tls.Config{RootCAs: trusted}},
	} {
		stream := registration.NewStream(connect(t, opts), registration.StreamOptions{Logger: discardLogger()})
		if _, err := stream.Ensure(t.Context()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	// These can't connect, although they have the right token.
	for name, option := range map[string]nats.Option{
		"a client that does not trust it":    nats.Secure(),
		"a client that does not ask for TLS": nats.Name("no TLS"),
	} {
		if conn, err := nats.Connect("nats://token@"+server.Addr(), option); err == nil {
			conn.Close()
			t.Errorf("%s has connected", name)
		}
	}
}

// The secrets of the logins below. Neither may appear in a message.
const (
	rightSecret = "s3cret"
	wrongSecret = "guess"
)

func wrongTokenInURL(t *testing.T, server *standaloneServer) wrongLogin {
	return wrongLogin{
		serverConfig: `authorization: {token: "another"}`,
		client:       registration.ConnectOptions{URL: "nats://s3cret@" + server.addr},
		fix:          func() { server.reloadConfig(t, `authorization: {token: "s3cret"}`) },
	}
}

func wrongPasswordInURL(t *testing.T, server *standaloneServer) wrongLogin {
	return wrongLogin{
		serverConfig: `authorization: {user: us, password: "another"}`,
		client:       registration.ConnectOptions{URL: "nats://us:s3cret@" + server.addr},
		fix:          func() { server.reloadConfig(t, `authorization: {user: us, password: "s3cret"}`) },
	}
}

func noLoginInURL(t *testing.T, server *standaloneServer) wrongLogin {
	return wrongLogin{
		serverConfig: `authorization: {token: "another"}`,
		client:       registration.ConnectOptions{URL: "nats://" + server.addr},
		fix:          func() { server.reloadConfig(t, "") }, // admits everybody
	}
}

func wrongPasswordInContext(t *testing.T, server *standaloneServer) wrongLogin {
	return wrongLogin{
		serverConfig: `authorization: {user: us, password: s3cret}`,
		client:       writeContext(t, server, natsContext{User: "us", Password: wrongSecret}),
		fix:          func() { writeContext(t, server, natsContext{User: "us", Password: rightSecret}) },
	}
}

func wrongTokenInContext(t *testing.T, server *standaloneServer) wrongLogin {
	return wrongLogin{
		serverConfig: `authorization: {token: s3cret}`,
		client:       writeContext(t, server, natsContext{Token: wrongSecret}),
		fix:          func() { writeContext(t, server, natsContext{Token: rightSecret}) },
	}
}

func wrongDomainInContext(t *testing.T, server *standaloneServer) wrongLogin {
	server.jetStreamDomain = "hub"
	return wrongLogin{
		client: writeContext(t, server, natsContext{JetStreamDomain: "elsewhere"}),
		fix:    func() { writeContext(t, server, natsContext{JetStreamDomain: "hub"}) },
	}
}

func unknownNKeyInContext(t *testing.T, server *standaloneServer) wrongLogin {
	user, stranger := newNKey(t, nkeys.CreateUser), newNKey(t, nkeys.CreateUser)
	seedFile := filepath.Join(server.dir, "seed")
	writeFile(t, seedFile, stranger.seed)
	return wrongLogin{
		serverConfig: fmt.Sprintf("authorization: {users: [{nkey: %s}]}", user.public),
		client:       writeContext(t, server, natsContext{NKey: seedFile}),
		fix:          func() { writeFile(t, seedFile, user.seed) },
	}
}

// The corrected file comes from an editor on Windows.
func unknownAccountInCredentials(t *testing.T, server *standaloneServer) wrongLogin {
	account, stranger := newNKey(t, nkeys.CreateAccount), newNKey(t, nkeys.CreateAccount)
	file := filepath.Join(server.dir, "user.creds")
	writeFile(t, file, newUserCredentials(t, stranger))
	return wrongLogin{
		serverConfig: configWithAccount(t, account),
		client:       registration.ConnectOptions{URL: "nats://" + server.addr, Credentials: file},
		fix:          func() { writeFile(t, file, string(texttest.Windows(newUserCredentials(t, account)))) },
	}
}

func unknownAccountInContext(t *testing.T, server *standaloneServer) wrongLogin {
	account, stranger := newNKey(t, nkeys.CreateAccount), newNKey(t, nkeys.CreateAccount)
	file := filepath.Join(server.dir, "user.creds")
	writeFile(t, file, newUserCredentials(t, stranger))
	return wrongLogin{
		serverConfig: configWithAccount(t, account),
		client:       writeContext(t, server, natsContext{Credentials: file}),
		fix:          func() { writeFile(t, file, newUserCredentials(t, account)) },
	}
}

func untrustedServerCertificate(t *testing.T, server *standaloneServer) wrongLogin {
	authority, otherAuthority := newAuthority(t), newAuthority(t)
	certFile, keyFile := authority.issueFiles(t, server.dir, "server")
	caFile := otherAuthority.writeCAFile(t, server.dir)
	return wrongLogin{
		serverConfig: fmt.Sprintf("tls: {cert_file: %q, key_file: %q}", certFile, keyFile),
		client:       writeContext(t, server, natsContext{CA: caFile}),
		fix:          func() { authority.writeCAFile(t, server.dir) },
	}
}

func noClientCertificate(t *testing.T, server *standaloneServer) wrongLogin {
	authority := newAuthority(t)
	caFile := authority.writeCAFile(t, server.dir)
	return wrongLogin{
		serverConfig: configWithMutualTLS(t, server, authority, caFile),
		client:       writeContext(t, server, natsContext{CA: caFile}),
		fix: func() {
			certFile, keyFile := authority.issueFiles(t, server.dir, "client")
			writeContext(t, server, natsContext{CA: caFile, Cert: certFile, Key: keyFile})
		},
	}
}

func untrustedClientCertificate(t *testing.T, server *standaloneServer) wrongLogin {
	authority, otherAuthority := newAuthority(t), newAuthority(t)
	caFile := authority.writeCAFile(t, server.dir)
	certFile, keyFile := otherAuthority.issueFiles(t, server.dir, "client")
	return wrongLogin{
		serverConfig: configWithMutualTLS(t, server, authority, caFile),
		client:       writeContext(t, server, natsContext{CA: caFile, Cert: certFile, Key: keyFile}),
		fix:          func() { authority.issueFiles(t, server.dir, "client") }, // overwrites both files
	}
}
