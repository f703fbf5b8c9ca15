package sender_test

import (
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"net/textproto"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/internal/notify/sender"
	"github.com/muster-cloud/muster/internal/test/inbox"
)

// firstLogin answers one SMTP session that offers some mechanisms, and returns the one that the client tries.
func firstLogin(listener net.Listener, offered string) (mechanism string) {
	conn, err := listener.Accept()
	if err != nil {
		return ""
	}
	session := textproto.NewConn(conn)
	defer session.Close()
	_ = session.PrintfLine("220 mail")
	_, _ = session.ReadLine() // EHLO
	_ = session.PrintfLine("250-mail\r\n250 AUTH %s", offered)
	line, _ := session.ReadLine()
	mechanism, _, _ = strings.Cut(strings.TrimPrefix(line, "AUTH "), " ")
	return mechanism
}

// A server that stores hashed passwords may offer CRAM-MD5, but can check only PLAIN and LOGIN.
func TestSend_PrefersPlainAndLoginOverTLS(t *testing.T) {
	site := httptest.NewTLSServer(nil) // only for its certificate, which is valid for 127.0.0.1
	site.Close()
	authority := filepath.Join(t.TempDir(), "ca.crt")
	check(t, os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: site.Certificate().Raw}), 0o600))
	t.Setenv("SSL_CERT_FILE", authority)

	for offered, want := range map[string]string{
		"CRAM-MD5 SCRAM-SHA-256 LOGIN PLAIN": "PLAIN",
		"CRAM-MD5 LOGIN":                     "LOGIN",
		"CRAM-MD5":                           "CRAM-MD5",
	} {
		listener := tls.NewListener(inbox.Listen(t), &tls.Config{Certificates: site.TLS.Certificates})
		tried := make(chan string)
		go func() { tried <- firstLogin(listener, offered) }()

		url := "smtps://ann:right@" + listener.Addr().String() + "?from=a@example.test&to=b@example.test"
		err := sender.Sender{}.Send(t.Context(), notify.Address{URL: url}, oddMessage())
		if got := <-tried; got != want {
			t.Errorf("offered %s, the sender tries %q (%v); want %s", offered, got, err, want)
		}
	}
}
