package server_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"testing"
)

// The test uses 127.0.0.2 and higher as new addresses: they work, but the server does not find them at its start.
func TestTLS_CertificateGainsTheAddressOfAConnection(t *testing.T) {
	t.Parallel()
	o := quick("0.0.0.0:0")
	o.DataDir, o.TLS, o.MaxConnections = t.TempDir(), true, 0
	s := open(t, o)
	defer run(t, s)()
	bundle, err := os.ReadFile(s.CAFile())
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(bundle)
	certificateAt := func(k int) *x509.Certificate {
		address := fmt.Sprintf("127.0.0.%d:%d", k, s.Addr().(*net.TCPAddr).Port)
		conn, err := tls.Dial("tcp", address, &tls.Config{RootCAs: roots})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0]
	}
	var last *x509.Certificate
	for k := 2; k <= 20; k++ {
		last = certificateAt(k)
	}
	if !certificateAt(1).Equal(last) || !certificateAt(19).Equal(last) {
		t.Error("a known address has caused a new certificate")
	}
	if last.VerifyHostname("127.0.0.2") == nil {
		t.Errorf("the addresses have no limit: %v", last.IPAddresses)
	}
}
