package registration_test

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// Without the option Listen, only this process can reach the server.
func TestEmbedded_OpensNoPortUnlessAsked(t *testing.T) {
	server := startServer(t, registration.EmbeddedOptions{})

	wantEqual(t, "address", server.Addr(), "")
}

// A server that listens needs a valid port, and a token or users with passwords, so that it is never open to everybody.
func TestEmbeddedOptions_ListeningNeedsAPortAndASecret(t *testing.T) {
	const loopback = "127.0.0.1:0"
	valid := map[string]registration.EmbeddedOptions{
		"not listening":          {},
		"a token":                {Listen: loopback, Token: "x"},
		"a user with a password": {Listen: loopback, Users: map[string]string{"alice": "pw"}},
	}
	invalid := map[string]registration.EmbeddedOptions{
		"no secret":                 {Listen: loopback},
		"a user without a password": {Listen: loopback, Users: map[string]string{"alice": ""}},
		"no port":                   {Listen: "127.0.0.1", Token: "x"},
		"a port above 65535":        {Listen: "127.0.0.1:70000", Token: "x"},
	}
	for name, opts := range valid {
		t.Run(name, func(t *testing.T) { noError(t, opts.Validate()) })
	}
	for name, opts := range invalid {
		t.Run(name, func(t *testing.T) { wantErrorCode(t, opts.Validate(), model.Invalid) })
	}
}

// A client gets in with the token, or with a user's name and that user's password.
func TestEmbedded_AdmitsOnlyClientsThatKnowASecret(t *testing.T) {
	server := startServer(t, registration.EmbeddedOptions{
		Listen: "127.0.0.1:0",
		Token:  "sesame",
		Users:  map[string]string{"ccm": "pw"},
	})
	for _, test := range []struct {
		name         string
		login        nats.Option
		wantAdmitted bool
	}{
		{name: "the token", login: nats.Token("sesame"), wantAdmitted: true},
		{name: "the user with its password", login: nats.UserInfo("ccm", "pw"), wantAdmitted: true},
		{name: "no secret", login: nats.Name("anonymous")},
		{name: "a wrong token", login: nats.Token("sesam")},
		{name: "the user with the token as password", login: nats.UserInfo("ccm", "sesame")},
		{name: "an unknown user", login: nats.UserInfo("root", "pw")},
		{name: "a user without a name", login: nats.UserInfo("", "")},
	} {
		t.Run(test.name, func(t *testing.T) {
			conn, err := nats.Connect("nats://"+server.Addr(), test.login)
			if err == nil {
				conn.Close()
			}
			if admitted := err == nil; admitted != test.wantAdmitted {
				t.Errorf("admitted = %t (%v), want %t", admitted, err, test.wantAdmitted)
			}
		})
	}
}

// muster can publish its own entries again after a crash, but not those of other programs. So the server syncs each
// message to disk only if other programs can connect.
func TestEmbedded_SyncsEachMessageOnlyIfItListens(t *testing.T) {
	private := startServer(t, registration.EmbeddedOptions{Token: "x"})
	listening := startServer(t, registration.EmbeddedOptions{Token: "x", Listen: "127.0.0.1:0"})

	wantEqual(t, "the private server syncs", private.SyncsEachMessage(), false)
	wantEqual(t, "the listening server syncs", listening.SyncsEachMessage(), true)
}

// Heal starts the server. If a file is in the place of JetStream's directory, the error names JetStream.
func TestEmbedded_SaysThatItsStoreCannotBeOpened(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "jetstream"), "")
	server, err := registration.NewEmbedded(registration.EmbeddedOptions{Dir: dir, Logger: discardLogger()})
	noError(t, err)
	defer server.Close()

	err = server.Heal(t.Context())

	wantErrorContains(t, err, "JetStream")
}

// Heal starts the server. If another server has its port, the error says so.
func TestEmbedded_SaysThatItsPortIsInUse(t *testing.T) {
	other := startListeningServer(t)
	server, err := registration.NewEmbedded(registration.EmbeddedOptions{
		Dir:    t.TempDir(),
		Listen: other.Addr(),
		Token:  "x",
		Logger: discardLogger(),
	})
	noError(t, err)
	defer server.Close()

	err = server.Heal(t.Context())

	wantErrorContains(t, err, "in use")
}

// A server that starts again in the same directory has its stream and its last message.
func TestEmbedded_KeepsItsStreamAcrossRestarts(t *testing.T) {
	options := registration.EmbeddedOptions{Dir: t.TempDir()}
	entry := entryWithTTL("web", time.Hour)
	server := startServer(t, options)
	conn := connect(t, registration.ConnectOptions{Embedded: server})
	stream := registration.NewStream(conn, registration.StreamOptions{Logger: discardLogger()})
	wantEnsureChanges(t, stream, "created")
	publisher := registration.NewJetStream(stream, ourOrigin)
	last, err := publisher.Last(t.Context(), registration.Subject(entry))
	noError(t, err)
	wantEqual(t, "last message of a new stream", last, nil)
	sequence, err := publisher.Publish(t.Context(), entry, noPreviousMessage)
	noError(t, err)

	// Restart twice. Each time, the stream needs no repair, and has the last message, which a new one then replaces.
	for range 2 {
		conn.Close()
		noError(t, server.Close())
		server = startServer(t, options)
		conn = connect(t, registration.ConnectOptions{Embedded: server})
		stream = registration.NewStream(conn, registration.StreamOptions{Logger: discardLogger()})
		publisher = registration.NewJetStream(stream, ourOrigin)

		wantEnsureChangesNothing(t, stream)
		last, err := publisher.Last(t.Context(), registration.Subject(entry))
		noError(t, err)
		if last == nil || last.Sequence != sequence {
			t.Fatalf("last message = %+v, want the sequence %d", last, sequence)
		}
		sequence, err = publisher.Publish(t.Context(), entry, sequence)
		noError(t, err)
	}
	wantEqual(t, "sequence of the third message", sequence, 3)
	conn.Close()
	noError(t, server.Close())
}

// Close is final: a second Close does no harm, and Heal, which otherwise starts a stopped server, does nothing.
func TestEmbedded_StaysClosed(t *testing.T) {
	server := startServer(t, registration.EmbeddedOptions{})

	noError(t, server.Close())
	noError(t, server.Close())
	if _, err := server.InProcessConn(); err == nil {
		t.Error("a closed server accepts connections")
	}

	noError(t, server.Heal(t.Context()))
	if _, err := server.InProcessConn(); err == nil {
		t.Error("Heal has started a closed server")
	}
}

// A server that stops while it creates a stream leaves no goroutine of that stream behind. synctest makes the check: it
// fails a test that ends with such a goroutine.
func TestEmbedded_LeavesNoGoroutineIfItStopsWhileAStreamIsCreated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		for range 5 { // the outcome depends on a race
			dir := t.TempDir()
			server := startServer(t, registration.EmbeddedOptions{Dir: dir})
			js := connect(t, registration.ConnectOptions{Embedded: server}).JetStream()
			creationEnded := make(chan struct{})
			go func() {
				defer close(creationEnded)
				_, _ = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "NEW"}) // the crash may make it fail
			}()

			// NATS makes the stream's directory in the middle of the creation. $G is its default account.
			spinUntilFileExists(t, filepath.Join(dir, "jetstream", "$G", "streams", "NEW"))
			server.Crash()

			<-creationEnded
		}
	})
}

// spinUntilFileExists does not sleep, because virtual time would let the other goroutines finish their work first.
func spinUntilFileExists(t *testing.T, path string) {
	for t.Context().Err() == nil {
		if _, err := os.Stat(path); err == nil {
			return
		}
		runtime.Gosched()
	}
}

// JetStream switches itself off after some errors of its store. Heal then restarts the server, and no entry is lost.
func TestEmbedded_HealsAStoreThatGaveUp(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
		stream := connectStream(t, server, registration.StreamOptions{Heal: server.Heal})
		runInBackground(t, stream.Run) // calls Heal at each check
		keeper, _ := startKeeper(t, registration.NewJetStream(stream, ourOrigin), registration.KeeperOptions{})
		before, after := entryWithTTL("before", time.Hour), entryWithTTL("after", time.Hour)
		keeper.Replace(bySubject(before))
		waitUntilWritten(t, keeper)

		noError(t, server.DisableJetStream())
		keeper.Set(bySubject(after))
		time.Sleep(time.Minute)

		waitUntilWritten(t, keeper)
		wantStreamHolds(t, stream, before, after)
	})
}
