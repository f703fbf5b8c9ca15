package server_test

import (
	"bytes"
	"crypto/x509"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store"
	"github.com/muster-cloud/muster/server/store/restore"
)

// authorityIn is the certificate authority in the file of a data directory, after a start of the server.
func authorityIn(t *testing.T, o server.Options) *auth.CA {
	t.Helper()
	o.Listen, o.TLS, o.Logger = "127.0.0.1:0", true, slog.New(slog.DiscardHandler)
	s, err := server.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	text, err := keyfile.Read(filepath.Join(o.DataDir, "ca", "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	ca, err := auth.DecodeCA(text)
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// rotated writes an authority that was rotated into the file alone, as versions did that had no other place.
func rotated(t *testing.T, dir string, ca *auth.CA) *auth.CA {
	t.Helper()
	next, err := ca.Rotate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	text, err := next.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if err := keyfile.Write(filepath.Join(dir, "ca", "ca.pem"), text); err != nil {
		t.Fatal(err)
	}
	return next
}

// withoutStored takes the authority out of the database, as it was before there was a place for it.
func withoutStored(t *testing.T, dir string) {
	t.Helper()
	s, err := store.Open(t.Context(), store.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.SaveAuthority(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
}

func roots(ca *auth.CA) (pins []string) {
	for _, root := range ca.Roots() {
		pins = append(pins, auth.PinOf(root).String())
	}
	return pins
}

func sameRoots(t *testing.T, what string, got, want *auth.CA) {
	t.Helper()
	a, b := roots(got), roots(want)
	if len(a) != len(b) {
		t.Errorf("%s: %d authorities, want %d", what, len(a), len(b))
		return
	}
	for i := range a {
		if a[i] != b[i] {
			t.Errorf("%s: authority %d is another one", what, i)
		}
	}
}

func TestAuthority_SurvivesWhatHappensToItsFiles(t *testing.T) {
	t.Parallel()
	o := server.Options{DataDir: t.TempDir()}
	first := authorityIn(t, o)
	sameRoots(t, "the next start", authorityIn(t, o), first)

	// A directory of a version that had the file alone, in the middle of a rotation.
	second := rotated(t, o.DataDir, first)
	withoutStored(t, o.DataDir)
	sameRoots(t, "taken over", authorityIn(t, o), second)

	// The database alone is enough.
	if err := os.RemoveAll(filepath.Join(o.DataDir, "ca")); err != nil {
		t.Fatal(err)
	}
	sameRoots(t, "without its files", authorityIn(t, o), second)

	// An older database, put back beside the file of a later rotation.
	third := rotated(t, o.DataDir, second)
	sameRoots(t, "with an older database", authorityIn(t, o), third)

	// An older file, left by a crash between the two writes of a rotation.
	text, err := second.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if err := keyfile.Write(filepath.Join(o.DataDir, "ca", "ca.pem"), text); err != nil {
		t.Fatal(err)
	}
	sameRoots(t, "with an older file", authorityIn(t, o), third)

	o.NewAuthority = true
	replaced := authorityIn(t, o)
	pool := x509.NewCertPool()
	for _, root := range replaced.Roots() {
		pool.AddCert(root)
	}
	if _, err := third.Roots()[0].Verify(x509.VerifyOptions{Roots: pool, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}); err == nil {
		t.Error("the replaced authority is still trusted")
	}
}

// Nodes trust the authority that the server uses once it listens for other machines. A backup from before has it too.
func TestAuthority_IsInABackupFromBeforeTLS(t *testing.T) {
	t.Parallel()
	o := server.Options{DataDir: t.TempDir()}
	s := open(t, o)
	stop := run(t, s)
	data := backedUp(t, connect(t, s), false)
	if err := errors.Join(stop(), s.Close()); err != nil {
		t.Fatal(err)
	}
	trusted := authorityIn(t, o)
	o.DataDir = t.TempDir()
	if _, err := restore.Into(t.Context(), bytes.NewReader(data), o.DataDir, restore.Options{}); err != nil {
		t.Fatal(err)
	}
	sameRoots(t, "restored", authorityIn(t, o), trusted)
}
