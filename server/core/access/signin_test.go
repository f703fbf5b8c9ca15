package access_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/access"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// createKey makes an access key and returns it with a context of its holder.
func createKey(t *testing.T, w *fixture.Server, name string, role model.Role) (*model.AccessKey, context.Context) {
	t.Helper()
	k, text, _, err := w.Access.CreateAccessKey(fixture.Ctx, model.CreateAccessKeyInput{Name: name, Role: role})
	if err != nil {
		t.Fatal(err)
	}
	return k, w.Holder(t, text)
}

// A session, and any session that began within it, ends when its key is revoked or is rotated without an overlap. The
// sessions of other keys go on.
func TestSession_EndsWithTheKeyThatItWasSignedInWith(t *testing.T) {
	t.Parallel()
	overlap := time.Hour
	for _, test := range []struct {
		name      string
		end       func(w *fixture.Server, k *model.AccessKey) error
		wantValid bool
	}{
		{
			name: "revoked",
			end: func(w *fixture.Server, k *model.AccessKey) error {
				_, _, err := w.Access.RevokeAccessKey(fixture.Ctx, k.ID)
				return err
			},
			wantValid: false,
		},
		{
			name: "rotated",
			end: func(w *fixture.Server, k *model.AccessKey) error {
				_, _, _, err := w.Access.RotateAccessKey(fixture.Ctx, k.ID, noOverlap)
				return err
			},
			wantValid: false,
		},
		{
			name: "rotated with an overlap",
			end: func(w *fixture.Server, k *model.AccessKey) error {
				_, _, _, err := w.Access.RotateAccessKey(fixture.Ctx, k.ID, overlap)
				return err
			},
			wantValid: true,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{})
			k, holder := createKey(t, w, "carol", model.Operator)
			text, session := w.Session(t, holder)
			within, _ := w.Session(t, session)
			_, other := createKey(t, w, "dave", model.Operator)
			unconcerned, _ := w.Session(t, other)
			if got := w.View().Key(model.PrincipalOf(session).Key); got.Parent != k.ID || got.CreatedBy != "carol" {
				t.Fatalf("the session is %+v", got)
			}
			if err := test.end(w, k); err != nil {
				t.Fatal(err)
			}
			for name, text := range map[string]string{"the session": text, "one that began in it": within} {
				if _, err := w.Access.Authenticate(text, ""); (err == nil) != test.wantValid {
					t.Errorf("%s: %v", name, err)
				}
			}
			if _, err := w.Access.Authenticate(unconcerned, ""); err != nil {
				t.Errorf("a session of another key: %v", err)
			}
		})
	}
}

func TestSession_CodeIsGoodForNothingOnceItsKeyIsRevoked(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	k, holder := createKey(t, w, "carol", model.Viewer)
	code, _, err := w.Access.CreateSignIn(holder, time.Minute, access.SessionTTL)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Access.RevokeAccessKey(fixture.Ctx, k.ID); err != nil {
		t.Fatal(err)
	}
	_, err = w.Access.RedeemSignIn(context.Background(), code, "")
	fixture.WantCode(t, err, model.Unauthenticated)
}

// A key can have 100 sessions, and a further sign-in gets LIMIT until some have expired. Other keys are not affected,
// and expired sessions later leave the list of keys.
func TestSession_ThereAreOnlySoMany(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	fixture.InVirtualTimeWith(t, fixture.ForDays(core.Options{}), func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		_, holder := createKey(t, w, "carol", model.Viewer)
		_, other := createKey(t, w, "dave", model.Viewer)
		const most = 100
		for range most {
			w.Session(t, holder)
		}
		code, _, err := w.Access.CreateSignIn(holder, time.Minute, access.SessionTTL)
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.Access.RedeemSignIn(context.Background(), code, "")
		fixture.WantCode(t, err, model.Limit)
		w.Session(t, other)
		time.Sleep(13 * time.Hour)
		w.Session(t, holder)
		synctest.Sleep(37 * time.Hour) // they are not kept for as long as the audit
		c, err := w.Access.AccessKeys(model.PageInput{})
		if err != nil || c.TotalCount() != 2 {
			t.Errorf("%d keys are listed, %v", c.TotalCount(), err)
		}
	})
}

// At most 256 sign-in codes may wait, and a further one gets LIMIT until they have expired. An expired code is refused,
// and so is a lifetime that is not positive or is too long.
func TestSignIn_CodesThatWaitAreBounded(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		_, holder := createKey(t, w, "carol", model.Viewer)
		const most = 256
		for range most {
			if _, _, err := w.Access.CreateSignIn(holder, time.Minute, access.SessionTTL); err != nil {
				t.Fatal(err)
			}
		}
		_, _, err := w.Access.CreateSignIn(holder, time.Minute, access.SessionTTL)
		fixture.WantCode(t, err, model.Limit)
		time.Sleep(time.Minute)
		code, expires, err := w.Access.CreateSignIn(holder, time.Minute, access.SessionTTL)
		if err != nil || !expires.Equal(time.Now().Add(time.Minute)) {
			t.Fatal(expires, err)
		}
		time.Sleep(time.Minute)
		_, err = w.Access.RedeemSignIn(context.Background(), code, "") // too late
		fixture.WantCode(t, err, model.Unauthenticated)
		for _, ttl := range []time.Duration{0, -1, 2 * time.Hour} {
			_, _, err := w.Access.CreateSignIn(holder, ttl, access.SessionTTL)
			fixture.WantCode(t, err, model.Invalid)
		}
	})
}

// Signing out ends only the caller's session, and leaves its key and that key's other sessions valid. A caller without
// a session gets CONFLICT.
func TestSignOut_EndsASessionAlone(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	key, holder := createKey(t, w, "carol", model.Viewer)
	fixture.WantCode(t, w.Access.SignOut(holder), model.Conflict)
	text, session := w.Session(t, holder)
	other, _ := w.Session(t, holder)
	if err := w.Access.SignOut(session); err != nil {
		t.Fatal(err)
	}
	fixture.WantCode(t, w.Access.SignOut(session), model.Unauthenticated)
	_, err := w.Access.Authenticate(text, "")
	fixture.WantCode(t, err, model.Unauthenticated)
	if _, err := w.Access.Authenticate(other, ""); err != nil {
		t.Errorf("the other session of the key: %v", err)
	}
	if !w.Access.Admitted(model.PrincipalOf(holder)) {
		t.Errorf("the key %s was revoked too", key.ID)
	}
}

// A long sign-in gives a session of 30 days if the holder of a key asks for it, but only 12 hours if a session asks.
func TestSession_LastsLongOnRequestAndCannotProlongItself(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	_, holder := createKey(t, w, "carol", model.Operator)
	_, session := w.Session(t, holder)
	for want, caller := range map[time.Duration]context.Context{30 * 24 * time.Hour: holder, 12 * time.Hour: session} {
		code, _, err := w.Access.CreateSignIn(caller, time.Minute, access.LongSessionTTL)
		fixture.Equal(t, "the error", nil, err)
		text, err := w.Access.RedeemSignIn(context.Background(), code, "")
		fixture.Equal(t, "the error", nil, err)
		k := w.View().Key(model.PrincipalOf(w.Holder(t, text)).Key)
		fixture.Equal(t, "the lifetime", want, k.ExpiresAt.Sub(k.CreatedAt).Round(time.Hour))
	}
}
