package access_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// noOverlap makes a rotation end the previous secret at once.
const noOverlap = 0

// authenticate returns the error with which the server refuses the text of a key, or nil.
func authenticate(w *fixture.Server, text string) error {
	_, err := w.Access.Authenticate(text, "192.0.2.1")
	return err
}

// The text of a new key authenticates its holder with the key's name, role and scope. Any other text is refused, with
// an error that neither repeats the text nor reveals which keys exist.
func TestKey_CreatedAndPresented(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	scope := &model.KeyScope{Nodes: []string{"web-*"}}
	k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Operator, Scope: scope})
	if k.ID != "k-1" || k.CreatedBy != "alice" || !strings.HasPrefix(text, "muster_k-1_") {
		t.Fatalf("key %+v, text %s", k, text)
	}
	p, err := w.Access.Authenticate(" "+text+"\n", "192.0.2.1")
	if err != nil || p.Key != "k-1" || p.Name != "ci" || p.Role != model.Operator || p.Addr != "192.0.2.1" || p.Scope.Nodes[0] != "web-*" || !p.Expires.IsZero() {
		t.Fatalf("presented: %+v, %v", p, err)
	}
	other := auth.Key{ID: "k-1", Secret: auth.NewSecret()}.Text()
	nobody := auth.Key{ID: "k-99", Secret: auth.NewSecret()}.Text()
	for name, c := range map[string]struct{ text, says string }{
		"another secret":    {text: other, says: "does not know this key"},
		"another cluster's": {text: nobody, says: "does not know this key"},
		"with a typo":       {text: text[:len(text)-1] + "~", says: "typo"},
		"cut off":           {text: text[:30], says: "typo"},
		"a join token": {
			text: auth.JoinToken{ID: "t-1", Secret: auth.NewSecret()}.Text(),
			says: "does not know this join token",
		},
		"nothing":                {text: "", says: "not an access key"},
		"somebody else's secret": {text: "hunter2", says: "not an access key"},
	} {
		err := authenticate(w, c.text)
		fixture.WantCode(t, err, model.Unauthenticated)
		if !strings.Contains(err.Error(), c.says) || c.text != "" && strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: %v", name, err)
		}
	}
	// A stranger learns the same of a key that there is and of one that there is not.
	if a, b := authenticate(w, other), authenticate(w, nobody); a.Error() != b.Error() {
		t.Errorf("%v, and %v", a, b)
	}
}

// A new key with a bad name, role, expiry, scope or request id is INVALID. The error names the field, and does not
// repeat a key that was pasted as the name.
func TestKey_RefusesInputs(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	soon := time.Now().Add(time.Hour)
	for name, c := range map[string]struct {
		in    model.CreateAccessKeyInput
		field string
	}{
		"no name":                    {model.CreateAccessKeyInput{Role: model.Viewer}, "name"},
		"a name with a space":        {model.CreateAccessKeyInput{Name: "a b", Role: model.Viewer}, "name"},
		"a key's text as the name":   {model.CreateAccessKeyInput{Name: auth.Key{ID: "k-1", Secret: auth.NewSecret()}.Text(), Role: model.Viewer}, "name"},
		"no role":                    {model.CreateAccessKeyInput{Name: "a"}, "role"},
		"the role of who joins":      {model.CreateAccessKeyInput{Name: "a", Role: model.JoiningNode}, "role"},
		"ended already":              {model.CreateAccessKeyInput{Name: "a", Role: model.Viewer, ExpiresAt: new(time.Now())}, "expiresAt"},
		"in the year 10000":          {model.CreateAccessKeyInput{Name: "a", Role: model.Viewer, ExpiresAt: new(time.Date(9999, 12, 31, 23, 0, 0, 0, time.FixedZone("", -7200)))}, "expiresAt"},
		"a NODE key for no node":     {model.CreateAccessKeyInput{Name: "a", Role: model.NodeAgent, ExpiresAt: &soon}, "scope.nodes"},
		"an ADMIN with a scope":      {model.CreateAccessKeyInput{Name: "a", Role: model.Admin, Scope: &model.KeyScope{Nodes: []string{"a"}}}, "scope"},
		"clusters of an OPERATOR":    {model.CreateAccessKeyInput{Name: "a", Role: model.Operator, Scope: &model.KeyScope{Clusters: []string{"a"}}}, "scope"},
		"nodes of a REGISTRAR":       {model.CreateAccessKeyInput{Name: "a", Role: model.Registrar, Scope: &model.KeyScope{Nodes: []string{"a"}}}, "scope.nodes"},
		"no nodes, which is all":     {model.CreateAccessKeyInput{Name: "a", Role: model.Operator, Scope: &model.KeyScope{Nodes: []string{}}}, "scope.nodes"},
		"an empty pattern":           {model.CreateAccessKeyInput{Name: "a", Role: model.Operator, Scope: &model.KeyScope{Nodes: []string{""}}}, "scope.nodes"},
		"a pattern of another kind":  {model.CreateAccessKeyInput{Name: "a", Role: model.Operator, Scope: &model.KeyScope{Nodes: []string{"[a-z]"}}}, "scope.nodes"},
		"a pattern with a NUL":       {model.CreateAccessKeyInput{Name: "a", Role: model.Operator, Scope: &model.KeyScope{Nodes: []string{"a\x00"}}}, "scope.nodes"},
		"too many patterns":          {model.CreateAccessKeyInput{Name: "a", Role: model.Operator, Scope: &model.KeyScope{Nodes: strings.Split(strings.Repeat("a,", 40)+"a", ",")}}, "scope.nodes"},
		"a requestId that is a book": {model.CreateAccessKeyInput{Name: "a", Role: model.Viewer, RequestID: strings.Repeat("a", 200)}, "requestId"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, _, err := w.Access.CreateAccessKey(fixture.Ctx, c.in)
			fixture.WantCode(t, err, model.Invalid)
			if e := err.(*model.Error); e.Field != c.field || len(c.in.Name) > 40 && strings.Contains(e.Message, c.in.Name) {
				t.Errorf("field %q: %v", e.Field, err)
			}
		})
	}
}

// Repeating the creation of a key with the same request id returns the same key, without its text. That id conflicts
// with another input of the same caller, but is free for other callers.
func TestKey_RequestID(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	in := model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer, RequestID: "r1"}
	first, text := w.MustCreateKey(t, in)
	again, none := w.MustCreateKey(t, in)
	if again.ID != first.ID || text == "" || none != "" {
		t.Errorf("%s with a text of %d bytes, then %s with %d", first.ID, len(text), again.ID, len(none))
	}
	in.Role = model.Admin
	_, _, _, err := w.Access.CreateAccessKey(fixture.Ctx, in)
	fixture.WantCode(t, err, model.Conflict)
	if k, text, _, err := w.Access.CreateAccessKey(fixture.As("bob"), in); err != nil || k.ID == first.ID || text == "" {
		t.Errorf("somebody else's requestId: %v, %v", k, err)
	}
}

// A revoked key is refused at once, even for a caller who has already authenticated, and can't be rotated. Revoking the
// key again changes nothing.
func TestKey_Revoked(t *testing.T) {
	t.Parallel()
	told := 0
	w := fixture.Open(t, fixture.Setup{KeysChanged: func() { told++ }})
	k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Operator})
	holder := w.Holder(t, text)
	joinNode(t, w, "n1")
	before := told
	got, _, err := w.Access.RevokeAccessKey(fixture.Ctx, k.ID)
	if err != nil || got.RevokedAt == nil || w.KeyStatus(got) != model.KeyRevoked {
		t.Fatalf("%+v, %v", got, err)
	}
	if told != before+1 {
		t.Errorf("told %d times that keys changed, want once", told-before)
	}
	err = authenticate(w, text)
	fixture.WantCode(t, err, model.Unauthenticated)
	if !strings.Contains(err.Error(), "k-1 (ci) was revoked") {
		t.Errorf("its holder is told: %v", err)
	}
	if w.Access.Admitted(model.PrincipalOf(holder)) {
		t.Error("who was let in before still is")
	}
	// What was under way when it was revoked does not happen any more.
	_, _, err = w.Fleet.LaunchInstance(holder, fixture.Launch(model.Nano))
	fixture.WantCode(t, err, model.Unauthenticated)
	again, _, err := w.Access.RevokeAccessKey(fixture.Ctx, k.ID)
	if err != nil || again.Revision != got.Revision {
		t.Errorf("a second time: %+v, %v", again, err)
	}
	for _, f := range []func(model.KeyID) error{
		func(id model.KeyID) error { _, _, err := w.Access.RevokeAccessKey(fixture.Ctx, id); return err },
		func(id model.KeyID) error {
			_, _, _, err := w.Access.RotateAccessKey(fixture.Ctx, id, noOverlap)
			return err
		},
	} {
		fixture.WantCode(t, f("k-77"), model.NotFound)
		fixture.WantCode(t, f(""), model.Invalid)
		err := f(model.KeyID(text))
		fixture.WantCode(t, err, model.Invalid)
		if strings.Contains(err.Error(), text) {
			t.Errorf("the text that was pasted is repeated: %v", err)
		}
	}
	_, _, _, err = w.Access.RotateAccessKey(fixture.Ctx, k.ID, noOverlap)
	fixture.WantCode(t, err, model.Conflict)
}

// The last ADMIN key without an expiry can't be revoked, even while another ADMIN key that will expire is valid.
func TestKey_TheLastAdminStays(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	first, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "a", Role: model.Admin})
	soon, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "b", Role: model.Admin, ExpiresAt: new(time.Now().Add(time.Hour))})
	_, _, err := w.Access.RevokeAccessKey(fixture.Ctx, first.ID) // the other one ends by itself
	fixture.WantCode(t, err, model.Conflict)
	if _, _, err := w.Access.RevokeAccessKey(fixture.Ctx, soon.ID); err != nil {
		t.Error(err)
	}
	second, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "c", Role: model.Admin})
	if _, _, err := w.Access.RevokeAccessKey(fixture.Ctx, first.ID); err != nil {
		t.Error(err)
	}
	_, _, err = w.Access.RevokeAccessKey(fixture.Ctx, second.ID)
	fixture.WantCode(t, err, model.Conflict)
}

// After a rotation, the previous secret and its open streams work until the overlap ends. A rotation without an overlap
// ends all previous secrets.
func TestKey_Rotated(t *testing.T) {
	t.Parallel()
	const overlap = time.Hour
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		k, first := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
		stream := model.PrincipalOf(w.Holder(t, first)) // one that goes on, as a stream does
		_, second, _, err := w.Access.RotateAccessKey(fixture.Ctx, k.ID, overlap)
		if err != nil || second == first {
			t.Fatal(second, err)
		}
		late := model.PrincipalOf(w.Holder(t, first))
		if !late.Expires.Equal(time.Now().Add(overlap)) {
			t.Errorf("a stream that the former secret opens ends at %v", late.Expires)
		}
		if err := authenticate(w, second); err != nil || !w.Access.Admitted(stream) {
			t.Errorf("within the overlap: %v", err)
		}
		synctest.Sleep(overlap + 2*time.Second)
		fixture.WantCode(t, authenticate(w, first), model.Unauthenticated)
		if w.Access.Admitted(stream) || w.Access.Admitted(late) || authenticate(w, second) != nil {
			t.Error("after the overlap the former secret is in, or the present one is not")
		}
		if now := w.View().Key(k.ID); now.FormerUntil != nil || now.FormerHash != "" {
			t.Errorf("the former secret is kept: %+v", now)
		}
		// Twice within an overlap: both previous secrets stay good.
		_, third, _, _ := w.Access.RotateAccessKey(fixture.Ctx, k.ID, overlap)
		_, fourth, _, _ := w.Access.RotateAccessKey(fixture.Ctx, k.ID, overlap)
		for text, good := range map[string]bool{first: false, second: true, third: true, fourth: true} {
			if (authenticate(w, text) == nil) != good {
				t.Errorf("%v, want good %v", authenticate(w, text), good)
			}
		}
		_, fifth, _, _ := w.Access.RotateAccessKey(fixture.Ctx, k.ID, noOverlap)
		for text, good := range map[string]bool{second: false, third: false, fourth: false, fifth: true} {
			if (authenticate(w, text) == nil) != good {
				t.Errorf("without an overlap: %v, want good %v", authenticate(w, text), good)
			}
		}
		for _, span := range []time.Duration{-1, model.MaxKeyOverlap + 1} {
			_, _, _, err := w.Access.RotateAccessKey(fixture.Ctx, k.ID, span)
			fixture.WantCode(t, err, model.Invalid)
		}
	})
}

// If a revocation is committed but the answer of the database is lost, the caller gets UNAVAILABLE. The server still
// calls KeysChanged, and refuses the key.
func TestKey_TellsOfARevocationThatWasFoundOutLater(t *testing.T) {
	t.Parallel()
	var told atomic.Int64
	armed := false
	w := fixture.Open(t, fixture.Setup{KeysChanged: func() { told.Add(1) }, Fault: func(p store.Point) error {
		if armed && (p == store.AfterCommit || p == store.Verify) {
			armed = p != store.Verify
			return errors.New("the disk is gone")
		}
		return nil
	}})
	k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
	before := told.Load()
	armed = true
	_, _, err := w.Access.RevokeAccessKey(fixture.Ctx, k.ID)
	fixture.WantCode(t, err, model.Unavailable)
	fixture.Eventually(t, "it is told", func() bool { return told.Load() > before })
	fixture.WantCode(t, authenticate(w, text), model.Unauthenticated)
}

// When the overlap of a rotation ends, the server calls KeysChanged once, without any request, so that streams with the
// previous secret are closed.
func TestKey_TellsThatAnOverlapHasEnded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var told atomic.Int32
		w := fixture.Open(t, fixture.Setup{Dir: dir, KeysChanged: func() { told.Add(1) }})
		k, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
		if _, _, _, err := w.Access.RotateAccessKey(fixture.Ctx, k.ID, time.Minute); err != nil {
			t.Fatal(err)
		}
		before := told.Load()
		synctest.Sleep(59 * time.Second)
		if told.Load() != before {
			t.Error("told before its end")
		}
		synctest.Sleep(2 * time.Second)
		if n := told.Load() - before; n != 1 {
			t.Errorf("told %d times, want once", n)
		}
		w.Stop()
	})
}

// A key works until its ExpiresAt. From then on it is refused, also for a caller who authenticated earlier, and can't
// be rotated.
func TestKey_Expires(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		end := time.Now().Add(time.Hour)
		k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer, ExpiresAt: &end})
		p := model.PrincipalOf(w.Holder(t, text))
		if !p.Expires.Equal(end) {
			t.Errorf("it ends at %v, not %v", p.Expires, end)
		}
		time.Sleep(time.Hour - time.Second)
		if err := authenticate(w, text); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		err := authenticate(w, text)
		fixture.WantCode(t, err, model.Unauthenticated)
		if !strings.Contains(err.Error(), "k-1 (ci) has expired") || w.Access.Admitted(p) || w.KeyStatus(k) != model.KeyExpired {
			t.Errorf("at its end: %v", err)
		}
		_, _, _, err = w.Access.RotateAccessKey(fixture.Ctx, k.ID, noOverlap)
		fixture.WantCode(t, err, model.Conflict)
	})
}

// An agent's key is checked only when its socket opens, so a heartbeat three hours later must itself count as the last
// use of that key.
func TestKey_AHeartbeatIsAUse(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "agents", Role: model.Admin})
		agent := w.Holder(t, text)
		time.Sleep(3 * time.Hour)
		n := joinNode(t, w, "n1")
		if _, err := w.Heartbeats.Heartbeat(agent, model.HeartbeatInput{UID: n.UID, Incarnation: 1}); err != nil {
			t.Fatal(err)
		}
		if at := w.LastUsed(k); time.Since(*at) > time.Minute {
			t.Errorf("last used %s ago", time.Since(*at))
		}
	})
}

// If a key is used every minute, the server writes its last use once an hour and without a commit. The server writes
// nothing while the key is unused.
func TestKey_LastUsedToTheHour(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	fixture.InVirtualTimeWith(t, fixture.ForDays(core.Options{}), func(t *testing.T, w *fixture.Server, l *fixture.CountingStore) {
		k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
		if w.LastUsed(k) != nil {
			t.Error("it was used before it was made")
		}
		commits, began := l.Commits, time.Now()
		for range 3 * 60 { // three hours, once a minute
			if err := authenticate(w, text); err != nil {
				t.Fatal(err)
			}
			_ = authenticate(w, text+"x") // no use of the key
			time.Sleep(time.Minute)
		}
		synctest.Wait()
		if l.Uses != 3 || l.Commits != commits {
			t.Errorf("%d writes of last uses and %d commits in three hours, want 3 and none", l.Uses, l.Commits-commits)
		}
		if at := w.LastUsed(k); at == nil || at.Sub(began) < 2*time.Hour-time.Minute || at.Sub(began) > 2*time.Hour {
			t.Errorf("last used %v, it began at %v", at, began)
		}
		synctest.Sleep(24 * time.Hour)
		if l.Uses != 3 {
			t.Errorf("%d writes while nobody used it", l.Uses-3)
		}
	})
}

// A key that was used and then rotated still has a last use after a restart of the server.
func TestKey_KeepsItsLastUseThroughARotation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w := fixture.Open(t, fixture.Setup{Dir: dir})
		k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
		fixture.Equal(t, "the use", nil, authenticate(w, text))
		time.Sleep(5 * time.Minute) // for the flush
		_, _, _, err := w.Access.RotateAccessKey(fixture.Ctx, k.ID, noOverlap)
		fixture.Equal(t, "the rotation", nil, err)
		w.Stop()
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		defer w.Stop()
		if w.LastUsed(w.View().Key(k.ID)) == nil {
			t.Error("it counts as never used")
		}
	})
}

// After a restart of the server, a rotated key, its previous secret, its session and a join token all still work, a
// revoked key does not, and no id of a key is issued again.
func TestKey_OutlivesARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	scope := &model.KeyScope{Nodes: []string{"a*", "b"}}
	k, former := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Operator, Scope: scope, ExpiresAt: new(time.Now().Add(time.Hour))})
	_, text, _, err := w.Access.RotateAccessKey(fixture.Ctx, k.ID, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	gone, revoked := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "gone", Role: model.Viewer})
	if _, _, err := w.Access.RevokeAccessKey(fixture.Ctx, gone.ID); err != nil {
		t.Fatal(err)
	}
	token, tokenText, _, err := w.Access.CreateJoinToken(fixture.Ctx, model.CreateJoinTokenInput{Labels: model.Map{"zone": "a"}, Role: model.ServiceRole})
	if err != nil {
		t.Fatal(err)
	}
	session, _ := w.Session(t, w.Holder(t, text))
	before, used := *w.View().Key(k.ID), w.LastUsed(k)
	w.Stop()

	w = fixture.Open(t, fixture.Setup{Dir: dir})
	after := *w.View().Key(k.ID)
	if used == nil || after.LastUsedAt == nil || !after.LastUsedAt.Equal(*used) || !w.LastUsed(&after).Equal(*used) {
		t.Errorf("last used %v, %v before", after.LastUsedAt, used)
	}
	after.LastUsedAt = nil
	if fmt.Sprintf("%+v", deref(after)) != fmt.Sprintf("%+v", deref(before)) {
		t.Errorf("it was\n%+v, and is\n%+v", deref(before), deref(after))
	}
	for name, text := range map[string]string{"the present secret": text, "the former one": former, "a session": session} {
		if err := authenticate(w, text); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	fixture.WantCode(t, authenticate(w, revoked), model.Unauthenticated)
	if got := w.View().Token(token.ID); got == nil || got.Labels["zone"] != "a" || got.Role != model.ServiceRole {
		t.Errorf("the token is %+v", got)
	}
	if p, err := w.Access.Authenticate(tokenText, ""); err != nil || p.Token != token.ID {
		t.Errorf("the token: %+v, %v", p, err)
	}
	if next, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "next", Role: model.Viewer}); next.ID != "k-4" {
		t.Errorf("the next key is %s", next.ID)
	}
}

// deref is a key with its times in place of the pointers to them.
func deref(k model.AccessKey) []any {
	until, ends := value(k.FormerUntil), value(k.ExpiresAt)
	k.FormerUntil, k.ExpiresAt = nil, nil
	return []any{k, until, ends}
}

func value(at *time.Time) string {
	if at == nil {
		return "never"
	}
	return at.UTC().Format(time.RFC3339Nano)
}

// Revoked and expired keys, and expired join tokens, are kept for as long as the audit log, and are then deleted. A
// valid key stays.
func TestKey_EndedOnesAreForgottenWithTheAudit(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.ForDays(core.Options{KeepAudit: 24 * time.Hour})})
		good, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "good", Role: model.Viewer})
		revoked, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "revoked", Role: model.Viewer})
		expired, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "expired", Role: model.Viewer, ExpiresAt: new(time.Now().Add(time.Hour))})
		if _, _, err := w.Access.RevokeAccessKey(fixture.Ctx, revoked.ID); err != nil {
			t.Fatal(err)
		}
		token, _, _, err := w.Access.CreateJoinToken(fixture.Ctx, model.CreateJoinTokenInput{})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(23 * time.Hour)
		if w.View().Key(revoked.ID) == nil || w.View().Key(expired.ID) == nil {
			t.Error("forgotten too early")
		}
		if len(w.Access.JoinTokens()) != 0 || w.View().Token(token.ID) == nil {
			t.Error("a token that has expired is listed, or forgotten too early")
		}
		synctest.Sleep(3 * time.Hour)
		v := w.View()
		if v.Key(revoked.ID) != nil || v.Key(expired.ID) != nil || v.Token(token.ID) != nil || v.Key(good.ID) == nil {
			t.Error("what has ended is kept for longer, or what is good was forgotten")
		}
		fixture.WantCode(t, authenticate(w, text), model.Unauthenticated)
		w.Stop()
	})
}

// The server creates an ADMIN key unless it has one that never expires. A key from an earlier call that nobody has used
// may have been lost, so the server replaces that key.
func TestEnsureAdminKey(t *testing.T) {
	t.Parallel()
	admin := model.CreateAccessKeyInput{Name: "ops", Role: model.Admin}
	for name, c := range map[string]struct {
		before     func(t *testing.T, w *fixture.Server) (former string)
		wantNewKey bool
	}{
		"the first start": {before: func(*testing.T, *fixture.Server) string { return "" }, wantNewKey: true},
		"a key that was lost on the way to the disk": {
			before: func(_ *testing.T, w *fixture.Server) string {
				text, _ := w.Access.EnsureAdminKey(context.Background(), "admin")
				return text
			},
			wantNewKey: true,
		},
		"a key that was used": {
			before: func(t *testing.T, w *fixture.Server) string {
				text, _ := w.Access.EnsureAdminKey(context.Background(), "admin")
				w.Holder(t, text)
				return ""
			},
			wantNewKey: false,
		},
		"another ADMIN": {
			before:     func(t *testing.T, w *fixture.Server) string { w.MustCreateKey(t, admin); return "" },
			wantNewKey: false,
		},
		"an ADMIN that ends by itself": {
			before: func(t *testing.T, w *fixture.Server) string {
				in := admin
				in.ExpiresAt = new(time.Now().Add(time.Hour))
				w.MustCreateKey(t, in)
				return ""
			},
			wantNewKey: true,
		},
		"an OPERATOR": {
			before: func(t *testing.T, w *fixture.Server) string {
				w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "admin", Role: model.Operator})
				return ""
			},
			wantNewKey: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{})
			former := c.before(t, w)
			text, err := w.Access.EnsureAdminKey(context.Background(), "admin")
			if err != nil || (text != "") != c.wantNewKey {
				t.Fatalf("made %v, want %v, %v", text != "", c.wantNewKey, err)
			}
			if text == "" {
				return
			}
			if p, err := w.Access.Authenticate(text, ""); err != nil || p.Role != model.Admin {
				t.Errorf("%+v, %v", p, err)
			}
			if former != "" {
				fixture.WantCode(t, authenticate(w, former), model.Unauthenticated)
			}
		})
	}
}

// Keys are listed in pages in the order of their creation, so k-10 follows k-9. A malformed cursor is INVALID.
func TestKeys_InPages(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	for k := range 12 {
		w.MustCreateKey(t, model.CreateAccessKeyInput{Name: fmt.Sprintf("key-%d", k), Role: model.Viewer})
	}
	var got []string
	page := model.PageInput{First: new(5)}
	for {
		c, err := w.Access.AccessKeys(page)
		if err != nil || c.TotalCount() != 12 {
			t.Fatal(c, err)
		}
		for _, e := range c.Edges {
			got = append(got, string(e.Node.ID))
		}
		if !c.PageInfo.HasNextPage {
			break
		}
		page.After = c.PageInfo.EndCursor
	}
	want := "k-1 k-2 k-3 k-4 k-5 k-6 k-7 k-8 k-9 k-10 k-11 k-12"
	if strings.Join(got, " ") != want {
		t.Errorf("%v", got)
	}
	_, err := w.Access.AccessKeys(model.PageInput{After: new("?")})
	fixture.WantCode(t, err, model.Invalid)
}
