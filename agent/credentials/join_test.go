package credentials_test

import (
	"encoding/json"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/agent/credentials/credentialstest"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

func refusal(code model.Code, message string) func(int, string) (int, string) {
	return func(int, string) (int, string) {
		body, _ := json.Marshal(map[string]any{"errors": []any{map[string]any{"message": message, "extensions": map[string]any{"code": code}}}})
		return 200, string(body)
	}
}

// Join saves the credentials in private files and doesn't repeat itself for the same token, but a new token joins again
// with the same name and private key.
func TestJoin_KeepsWhatItGets(t *testing.T) {
	g := credentialstest.NewGate(t, time.Now())
	c, err := g.Join()
	if err != nil {
		t.Fatal(err)
	}
	if c.UID() != "n-1" || !c.Secure() || c.Server() != "https://"+g.At.String() || !strings.HasPrefix(c.Key(), "muster_k-7_") {
		t.Errorf("it is %s at %s", c.UID(), c.Server())
	}
	for _, name := range []string{"node.key", "node.crt", "ca.crt", "access.key", "joined.json"} {
		info, err := os.Stat(filepath.Join(g.Dir, name))
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	again, err := credentials.Open(g.Dir)
	if err != nil {
		t.Fatal(err)
	}
	if again.Key() != c.Key() || again.UID() != "n-1" || again.NodeID() != "node-a" || again.Trust().ClusterUID() != credentialstest.ClusterUID || !again.Secure() {
		t.Error("after a restart it is somebody else")
	}
	for _, token := range g.Others {
		if token != "" {
			t.Error("the token was presented where it is not needed")
		}
	}
	// The unit's command line keeps the token that was used.
	if _, err := g.Join(); err != nil || g.Requests() != 1 {
		t.Errorf("it joined once more: %v", err)
	}
	// Another one is a wish to join anew, with the same private key.
	before := keyOf(t, g.Asked[0])
	g.Token = auth.JoinToken{ID: "t-2", Secret: auth.NewSecret(), Pin: g.CA.Pin()}
	g.Answer = func(_ int, csr string) (int, string) { return 200, g.Admit(csr, "n-2") }
	o := g.Options()
	o.ID = "" // it keeps its name, too
	if c, err = credentials.Join(t.Context(), o); err != nil || c.UID() != "n-2" || c.NodeID() != "node-a" || keyOf(t, g.Asked[1]) != before {
		t.Errorf("it joined anew as %s: %v", c.UID(), err)
	}
}

func keyOf(t *testing.T, csr string) auth.Pin {
	t.Helper()
	public, err := auth.ParseRequest(csr)
	if err != nil {
		t.Fatal(err)
	}
	pin, err := auth.PinOfKey(public)
	if err != nil {
		t.Fatal(err)
	}
	return pin
}

// After a lost answer and a 503, Join asks again with the same private key and succeeds.
func TestJoin_AsksAgainWhenTheAnswerGotLost(t *testing.T) {
	g := credentialstest.NewGate(t, time.Now())
	g.Answer = func(n int, csr string) (int, string) {
		switch n {
		case 1:
			return 0, ""
		case 2:
			return 503, ""
		}
		return 200, g.Admit(csr, "n-1")
	}
	if _, err := g.Join(); err != nil {
		t.Fatal(err)
	}
	if len(g.Asked) != 3 || keyOf(t, g.Asked[0]) != keyOf(t, g.Asked[2]) {
		t.Errorf("%d requests, not of one key", len(g.Asked))
	}
}

// If the server's authority doesn't match the token's pin, Join sends no request and warns of interception.
func TestJoin_SendsNothingToStrangers(t *testing.T) {
	g, between := credentialstest.NewGate(t, time.Now()), credentialstest.NewGate(t, time.Now())
	o := g.Options()
	o.Join.Port = int(between.At.Port())
	_, err := credentials.Join(t.Context(), o)
	if model.CodeOf(err) != model.Unauthenticated || !strings.Contains(err.Error(), "may be intercepted") {
		t.Errorf("got %v", err)
	}
	if n := between.Requests() + len(between.Others); n != 0 {
		t.Errorf("it heard %d requests", n)
	}
	if _, err := credentials.Open(g.Dir); err == nil {
		t.Error("it believes that it has joined")
	}
}

// If the clocks of node and server differ by six minutes or more, Join says by how much and doesn't send the token, but
// four minutes are tolerated.
func TestJoin_TellsOfClocksThatAreOff(t *testing.T) {
	const days = 24 * time.Hour
	for name, c := range map[string]struct {
		issued time.Duration // when the server's certificate was, from now
		there  time.Duration // how far the server's clock is ahead
		told   bool
	}{
		"ahead":                              {0, -time.Hour, true},
		"behind":                             {0, 6 * time.Minute, true},
		"ahead of the certificate's end":     {-40 * days, -40 * days, true},
		"behind the certificate's beginning": {time.Hour, time.Hour, true},
		"close enough":                       {0, 4 * time.Minute, false},
	} {
		g := credentialstest.NewGate(t, time.Now().Add(c.issued))
		g.Clock = func() time.Time { return time.Now().Add(c.there) }
		_, err := g.Join()
		if !c.told {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		if model.CodeOf(err) != model.Invalid || !strings.Contains(err.Error(), "timedatectl") {
			t.Errorf("%s: %v", name, err)
			continue
		}
		m := skew.FindStringSubmatch(err.Error())
		if m == nil {
			t.Errorf("%s: it does not say how far: %v", name, err)
			continue
		}
		off, err := time.ParseDuration(m[1])
		if m[2] == "ahead of" {
			off = -off
		}
		if err != nil || (off-c.there).Abs() > 5*time.Second {
			t.Errorf("%s: the server is said to be %s ahead, and is %s", name, off, c.there)
		}
		if g.Requests() != 0 {
			t.Errorf("%s: the token was presented", name)
		}
	}
}

var skew = regexp.MustCompile(`is (\S+) (ahead of|behind) the server's \(\d{4}-.*Z\)`)

// If the server refuses or returns unusable credentials, Join fails with the reason, doesn't retry and leaves the node
// unjoined.
func TestJoin_Refusals(t *testing.T) {
	for name, c := range map[string]struct {
		answer func(g *credentialstest.Gate) func(int, string) (int, string)
		code   model.Code
		want   string
	}{
		"used": {func(*credentialstest.Gate) func(int, string) (int, string) {
			return refusal(model.Forbidden, "the join token t-1 has been used")
		}, model.Forbidden, "has been used"},
		"expired": {func(*credentialstest.Gate) func(int, string) (int, string) {
			return refusal(model.Unauthenticated, "the join token t-1 expired")
		}, model.Unauthenticated, "expired"},
		"the name is taken": {func(*credentialstest.Gate) func(int, string) (int, string) {
			return refusal(model.AlreadyExists, "the name node-a belongs to the node at")
		}, model.AlreadyExists, "node-a"},
		"another's certificate": {func(g *credentialstest.Gate) func(int, string) (int, string) {
			key, err := auth.NewKey()
			if err != nil {
				t.Fatal(err)
			}
			csr, err := auth.NewRequest(key)
			if err != nil {
				t.Fatal(err)
			}
			return func(int, string) (int, string) { return 200, g.Admit(csr, "n-1") }
		}, model.Internal, "not this node's"},
		"no key": {func(g *credentialstest.Gate) func(int, string) (int, string) {
			return func(_ int, csr string) (int, string) {
				return 200, strings.Replace(g.Admit(csr, "n-1"), "muster_k-7_", "muster_k-8_", 1)
			}
		}, model.Internal, "valid access key"},
	} {
		g := credentialstest.NewGate(t, time.Now())
		g.Answer = c.answer(g)
		_, err := g.Join()
		if model.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s with %q", name, err, c.code, c.want)
		}
		if g.Requests() != 1 {
			t.Errorf("%s: it asked %d times", name, g.Requests())
		}
		if _, err := credentials.Open(g.Dir); err == nil {
			t.Errorf("%s: it believes that it has joined", name)
		}
	}
}

// Open fails with the cause or the fix if a credentials file is missing, damaged, readable by others or not this
// node's.
func TestOpenCredentials_Refuses(t *testing.T) {
	for name, c := range map[string]struct {
		file  string
		spoil func(path string) error
		code  model.Code
		want  string
	}{
		"a key that others read": {"node.key", func(p string) error { return os.Chmod(p, 0o644) }, model.Forbidden, "chmod 600"},
		"an access key, too":     {"access.key", func(p string) error { return os.Chmod(p, 0o640) }, model.Forbidden, "chmod 600"},
		"a key that is lost":     {"node.key", os.Remove, model.Invalid, "join the node again"},
		"a lost certificate":     {"node.crt", os.Remove, model.Invalid, "join the node again"},
		"half an access key":     {"access.key", func(p string) error { return os.Truncate(p, 20) }, model.Invalid, "typo"},
		"garbage":                {"joined.json", func(p string) error { return os.Truncate(p, 3) }, model.Invalid, "joined.json"},
		"a lost authority":       {"ca.crt", os.Remove, model.Invalid, "join the node again"},
		"no authority":           {"ca.crt", func(p string) error { return os.Truncate(p, 0) }, model.Invalid, "authorities"},
		"another's certificate": {"node.crt", func(p string) error {
			other := credentialstest.Issue(t, credentialstest.NewCA(t, time.Now()), auth.NodeIdentity(credentialstest.ClusterUID, "n-1"), time.Now())
			return os.WriteFile(p, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: other.Certificate[0]}), 0o600)
		}, model.Invalid, "not this node's"},
	} {
		g := credentialstest.NewGate(t, time.Now())
		if _, err := g.Join(); err != nil {
			t.Fatal(err)
		}
		if err := c.spoil(filepath.Join(g.Dir, c.file)); err != nil {
			t.Fatal(err)
		}
		if _, err := credentials.Open(g.Dir); model.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// TestJoin_ReplacesDamagedCredentials has a node join again with a damaged file that has no copy.
func TestJoin_ReplacesDamagedCredentials(t *testing.T) {
	for _, name := range []string{"joined.json", "access.key", "node.key"} {
		g := credentialstest.NewGate(t, time.Now())
		if _, err := g.Join(); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(filepath.Join(g.Dir, name), 0); err != nil {
			t.Fatal(err)
		}
		g.Token = auth.JoinToken{ID: "t-2", Secret: auth.NewSecret(), Pin: g.CA.Pin()}
		g.Answer = func(_ int, csr string) (int, string) { return 200, g.Admit(csr, "n-2") }
		if c, err := g.Join(); err != nil || c.UID() != "n-2" {
			t.Errorf("with an empty %s: %v", name, err)
		}
	}
}
