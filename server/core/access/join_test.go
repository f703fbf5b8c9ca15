package access_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"sync"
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

// certificates issues texts that name whom they are for.
type certificates struct{ failing error }

func (c *certificates) Issue(csr string, node model.NodeUID) (string, string, error) {
	if c.failing != nil {
		return "", "", c.failing
	}
	_, err := auth.ParseRequest(csr)
	return "certificate of " + string(node), "ca", err
}

func (c *certificates) Pin() auth.Pin { return auth.Pin{1} }

func (c *certificates) Authorities() []*model.CertificateAuthority {
	return []*model.CertificateAuthority{{Pin: c.Pin().String(), Issues: true}}
}

func (c *certificates) Rotate(string) error { return c.failing }

// A machine that joins with a token gets a uid, a certificate and a key for its own node. The token's role and labels
// override those of the agent, also after the agent has restarted.
func TestJoin_GivesAUIDAKeyAndACertificate(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Certs: &certificates{}})
	token, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Role: model.ServiceRole, Labels: model.Map{"zone": "a", "rack": "7"}})
	if parsed, err := auth.ParseJoinToken(text); err != nil || parsed.Pin != (auth.Pin{1}) {
		t.Errorf("the token pins %v, %v", parsed.Pin, err)
	}
	j := w.MustJoin(t, text, fixture.NewMachine(t), "n1")
	if j.Certificate != "certificate of "+string(j.NodeUID) || j.CA != "ca" || j.NodeUID == "" {
		t.Errorf("joined: %+v", j)
	}
	p := model.PrincipalOf(w.Holder(t, j.Key))
	if p.Role != model.NodeAgent || p.NodeUID != j.NodeUID || fmt.Sprint(p.Scope.Nodes) != "[n1]" {
		t.Errorf("its key: %+v", p)
	}
	in := nodeInput("n1")
	in.Labels = model.Map{"zone": "b", "disk": "ssd"}
	out, err := w.RegisterJoined(t, j, in)
	if err != nil || out.Node.UID != j.NodeUID || out.Node.Role != model.ServiceRole {
		t.Fatalf("%+v, %v", out, err)
	}
	if fmt.Sprint(out.Node.Labels) != fmt.Sprint(model.Map{"zone": "a", "rack": "7", "disk": "ssd"}) {
		t.Errorf("labels: %v", out.Node.Labels)
	}
	used := w.View().Token(token.ID)
	if used.Left() != 0 || used.Used[0].NodeID != "n1" || used.Used[0].Addr != "192.0.2.9" || used.Used[0].Key != p.Key {
		t.Errorf("the token: %+v", used)
	}
	in.Incarnation, in.Role = 2, model.Compute // a restart that says otherwise
	if out, err := w.RegisterJoined(t, j, in); err != nil || out.Node.Role != model.ServiceRole || out.Node.Labels["zone"] != "a" {
		t.Errorf("registered again: %+v, %v", out, err)
	}
}

// If eight machines present a token for one use at the same time, exactly one joins and gets a key. The others are told
// how to create another token.
func TestJoin_OnceAndByOneAtATime(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
	const machines = 8
	won, errs := make([]*model.Joined, machines), make([]error, machines)
	var wait sync.WaitGroup
	for k := range machines {
		m := fixture.NewMachine(t)
		wait.Go(func() { won[k], errs[k] = w.TryJoin(text, m, model.NodeID(fmt.Sprintf("n%d", k))) })
	}
	wait.Wait()
	winners := 0
	for k, err := range errs {
		if err == nil {
			winners++
			continue
		}
		fixture.WantCode(t, err, model.Forbidden)
		if won[k] != nil || !strings.Contains(err.Error(), "has been used by n") || !strings.Contains(err.Error(), "muster token create") {
			t.Errorf("loser %d: %v", k, err)
		}
	}
	keys := 0
	for range w.View().Keys() {
		keys++
	}
	if winners != 1 || keys != 1 {
		t.Errorf("%d of %d machines got in, there are %d keys", winners, machines, keys)
	}
}

// A machine that repeats its join keeps its uid, gets a new key in place of the first, and spends no further use of the
// token. That machine can't join under another name.
func TestJoin_TheSameMachineAgain(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	token, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Uses: new(2)})
	m := fixture.NewMachine(t)
	first := w.MustJoin(t, text, m, "n1")
	again := w.MustJoin(t, text, m, "n1") // the answer got lost
	if again.NodeUID != first.NodeUID || again.Key == first.Key {
		t.Errorf("uid %s and then %s", first.NodeUID, again.NodeUID)
	}
	fixture.WantCode(t, authenticate(w, first.Key), model.Unauthenticated)
	if used := w.View().Token(token.ID); used.Left() != 1 {
		t.Errorf("it has used the token %d times", len(used.Used))
	}
	_, err := w.TryJoin(text, m, "n2") // by another name
	fixture.WantCode(t, err, model.Conflict)
	if !strings.Contains(err.Error(), "--id n1") || !strings.Contains(err.Error(), "muster node forget n1") {
		t.Error(err)
	}
	if _, err := w.RegisterJoined(t, again, nodeInput("n1")); err != nil {
		t.Error(err)
	}
	w.MustJoin(t, text, fixture.NewMachine(t), "n2")
	// Used up: the machines that are in may still ask again, others may not.
	if last := w.MustJoin(t, text, m, "n1"); last.NodeUID != first.NodeUID {
		t.Errorf("uid %s", last.NodeUID)
	}
	_, err = w.TryJoin(text, fixture.NewMachine(t), "n3")
	fixture.WantCode(t, err, model.Forbidden)
}

// If a join fails at its commit or at its certificate, the same machine can try again with a token for one use, and no
// other machine can use that token afterwards.
func TestJoin_AnswerLostWithTheCommitOrTheCertificate(t *testing.T) {
	t.Parallel()
	var point store.Point
	certs := &certificates{}
	w := fixture.Open(t, fixture.Setup{Certs: certs, Fault: func(p store.Point) error {
		if p == point {
			point = ""
			return errors.New("the disk is gone")
		}
		return nil
	}})
	_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
	m := fixture.NewMachine(t)
	for _, at := range []store.Point{store.BeforeCommit, store.DuringCommit} {
		point = at
		if _, err := w.TryJoin(text, m, "n1"); err == nil {
			t.Fatalf("%s: it joined", at)
		}
	}
	fixture.Eventually(t, "the state is loaded", func() bool { return w.Ready() == nil })
	certs.failing = errors.New("no")
	if _, err := w.TryJoin(text, m, "n1"); err == nil {
		t.Fatal("it joined without a certificate")
	}
	certs.failing = nil
	j := w.MustJoin(t, text, m, "n1")
	if _, err := w.RegisterJoined(t, j, nodeInput("n1")); err != nil {
		t.Error(err)
	}
	_, err := w.TryJoin(text, fixture.NewMachine(t), "n2")
	fixture.WantCode(t, err, model.Forbidden)
}

// A revoked or expired token admits no machine, not even one that presented the token before the expiry and kept its
// connection open.
func TestJoin_TokensThatEnded(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		_, short := w.JoinTokenWith(t, model.CreateJoinTokenInput{TTL: new(time.Minute)})
		revoked, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
		waiting, err := w.Access.Authenticate(short, "") // and keeps the connection open
		if err != nil || !w.Access.Admitted(waiting) {
			t.Fatal(err)
		}
		if _, _, err := w.Access.RevokeJoinToken(fixture.Ctx, revoked.ID); err != nil {
			t.Fatal(err)
		}
		_, err = w.TryJoin(text, fixture.NewMachine(t), "n1")
		fixture.WantCode(t, err, model.Unauthenticated)
		_, _, err = w.Access.RevokeJoinToken(fixture.Ctx, revoked.ID)
		fixture.WantCode(t, err, model.NotFound)
		time.Sleep(time.Minute)
		_, err = w.TryJoin(short, fixture.NewMachine(t), "n1")
		fixture.WantCode(t, err, model.Unauthenticated)
		if !strings.Contains(err.Error(), "expired at") {
			t.Error(err)
		}
		if w.Access.Admitted(waiting) || !waiting.Expires.Equal(time.Now()) {
			t.Errorf("who presented it before is in until %v", waiting.Expires)
		}
		_, err = w.Access.JoinNode(model.WithPrincipal(fixture.Ctx, waiting), model.JoinNodeInput{NodeID: "n1", CSR: fixture.NewMachine(t).CSR})
		fixture.WantCode(t, err, model.Unauthenticated)
	})
}

// A join with a bad name or certificate request is INVALID, names the field, and spends no use of the token. A new
// token with bad settings is INVALID too.
func TestJoin_RefusesInputs(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	token, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, rsaKey)
	if err != nil {
		t.Fatal(err)
	}
	fine := fixture.NewMachine(t).CSR
	for name, c := range map[string]struct{ id, csr, field string }{
		"no name":                  {id: "", csr: fine, field: "nodeId"},
		"a name that is none":      {id: "a/b", csr: fine, field: "nodeId"},
		"no request":               {id: "n1", csr: "", field: "csr"},
		"a request that is none":   {id: "n1", csr: "hello", field: "csr"},
		"a request that is a book": {id: "n1", csr: strings.Repeat(fine, 20), field: "csr"},
		"a key that is no P-256": {
			id:    "n1",
			csr:   string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})),
			field: "csr",
		},
		"a request that was tampered": {id: "n1", csr: tampered(t, fine), field: "csr"},
	} {
		_, err := w.TryJoin(text, fixture.Machine{CSR: c.csr}, model.NodeID(c.id))
		if e, ok := errors.AsType[*model.Error](err); !ok || e.Code != model.Invalid || e.Field != c.field {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, in := range map[string]model.CreateJoinTokenInput{
		"no time":      {TTL: new(time.Duration)},
		"a year":       {TTL: new(365 * 24 * time.Hour)},
		"no use":       {Uses: new(0)},
		"endless uses": {Uses: new(model.MaxTokenUses + 1)},
		"a role":       {Role: "KING"},
		"a label":      {Labels: model.Map{"": "a"}},
	} {
		_, _, _, err := w.Access.CreateJoinToken(fixture.Ctx, in)
		if model.CodeOf(err) != model.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
	if left := w.View().Token(token.ID).Left(); left != 1 {
		t.Errorf("%d uses are left", left)
	}
}

func tampered(t *testing.T, csr string) string {
	t.Helper()
	block, _ := pem.Decode([]byte(csr))
	block.Bytes[len(block.Bytes)-1] ^= 1
	return string(pem.EncodeToMemory(block))
}

// A join under the name of a machine that could come back is refused, and the error says who has the name and what to
// run. The join succeeds once that machine is forgotten.
func TestJoin_NamesThatAreTaken(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare func(t *testing.T, w *fixture.Server) // somebody has the name n1
		says    []string
	}{
		"by a node that beats": {func(t *testing.T, w *fixture.Server) {
			joinNode(t, w, "n1")
		}, []string{"127.0.0.1", time.Now().UTC().Format("2006-"), "muster node forget n1", "--id"}},
		"by a node that was removed": {func(t *testing.T, w *fixture.Server) {
			joinNode(t, w, "n1")
			if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "n1"); err != nil {
				t.Fatal(err)
			}
		}, []string{"127.0.0.1", "muster node forget n1"}},
		"by a machine that joined and has not registered yet": {func(t *testing.T, w *fixture.Server) {
			_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
			w.MustJoin(t, text, fixture.NewMachine(t), "n1")
		}, []string{"joined at", "muster node forget n1", "--id"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{})
			c.prepare(t, w)
			_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Uses: new(2)})
			m := fixture.NewMachine(t)
			_, err := w.TryJoin(text, m, "n1")
			fixture.WantCode(t, err, model.AlreadyExists)
			for _, part := range c.says {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("%v; want %q in it", err, part)
				}
			}
			w.MustJoin(t, text, fixture.NewMachine(t), "n2") // no use was spent
			if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "n1"); err != nil && model.CodeOf(err) != model.NotFound {
				t.Fatal(err)
			}
			if _, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1"); err != nil {
				t.Fatal(err)
			}
			j := w.MustJoin(t, text, m, "n1")
			if out, err := w.RegisterJoined(t, j, nodeInput("n1")); err != nil || out.Node.UID != j.NodeUID {
				t.Errorf("after it was forgotten: %+v, %v", out, err)
			}
		})
	}
}

// Forgetting a pruned node terminates its instances, revokes its key and drops its volumes, so that a new machine can
// take its name. A node that still sends heartbeats can't be forgotten.
func TestForget_ClearsEveryTrace(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Uses: new(2)})
		old := w.MustJoin(t, text, fixture.NewMachine(t), "n1")
		in := nodeInput("n1")
		in.Volumes = []string{"data"}
		if _, err := w.RegisterJoined(t, old, in); err != nil {
			t.Fatal(err)
		}
		i := w.Launch(t, fixture.Launch(model.Nano))
		_, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1")
		fixture.WantCode(t, err, model.Conflict) // it beats
		synctest.Sleep(10 * time.Minute)
		if w.View().LiveNode("n1") != nil {
			t.Fatal("it is not pruned")
		}
		_, err = w.TryJoin(text, fixture.NewMachine(t), "n1")
		fixture.WantCode(t, err, model.AlreadyExists) // the pruned one could come back
		fixture.WantStatus(t, w, i.ID, model.Lost)
		if _, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1", model.WarnNodeInUse); err != nil {
			t.Fatal(err)
		}
		fixture.WantStatus(t, w, i.ID, model.Terminated)
		err = authenticate(w, old.Key)
		fixture.WantCode(t, err, model.Unauthenticated)
		if !strings.Contains(err.Error(), "(node n1) was revoked: to join this machine again, run muster token create ") {
			t.Errorf("who has the node's old key is told: %v", err)
		}
		if c, err := w.Seen(fixture.Ctx).Volumes(nil, model.PageInput{}); err != nil || c.TotalCount() != 0 {
			t.Errorf("%d volumes are left, %v", c.TotalCount(), err)
		}
		_, _, err = w.Fleet.ForgetNode(fixture.Ctx, "n1")
		fixture.WantCode(t, err, model.NotFound)
		fresh := w.MustJoin(t, text, fixture.NewMachine(t), "n1")
		if _, err := w.RegisterJoined(t, fresh, nodeInput("n1")); err != nil || fresh.NodeUID == old.NodeUID {
			t.Errorf("uid %s, %v", fresh.NodeUID, err)
		}
		volume := fixture.Launch(model.Nano)
		volume.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
		if _, _, err := w.Fleet.LaunchInstance(fixture.Ctx, volume); err != nil {
			t.Errorf("the forgotten node's volume is in the way: %v", err)
		}
	})
}

// A silent node can be forgotten before it is pruned, which terminates its running and its provisioning instances.
func TestForget_ASilentNodeWithInstances(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		n := joinNode(t, w, "n1")
		running, provisioning := w.Launch(t, fixture.Launch(model.Nano)), w.Launch(t, fixture.Launch(model.Nano))
		w.Report(t, n, firstReport, map[model.InstanceID]model.InstanceStatus{running.ID: model.Running})
		synctest.Sleep(time.Minute)
		if s := w.View().LiveNode("n1").Status; s != model.Unhealthy {
			t.Fatal("it is", s)
		}
		if _, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1", model.WarnNodeInUse); err != nil {
			t.Fatal(err)
		}
		fixture.WantStatus(t, w, running.ID, model.Terminated)
		fixture.WantStatus(t, w, provisioning.ID, model.Terminated)
	})
}

// After the record of a pruned node was deleted, its name stays taken, because the node still has its key. Forgetting
// the name revokes that key and frees the name.
func TestForget_AlsoANodeThatWasBuried(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: core.Options{Tombstone: time.Hour}})
		_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Uses: new(2), TTL: new(24 * time.Hour)})
		old := w.MustJoin(t, text, fixture.NewMachine(t), "n1")
		if _, err := w.RegisterJoined(t, old, nodeInput("n1")); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(3 * time.Hour)
		if w.View().NodeByUID(old.NodeUID) != nil {
			t.Fatal("it is not buried")
		}
		_, err := w.TryJoin(text, fixture.NewMachine(t), "n1")
		fixture.WantCode(t, err, model.AlreadyExists)
		if n, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1"); err != nil || n != nil {
			t.Fatal(n, err)
		}
		fixture.WantCode(t, authenticate(w, old.Key), model.Unauthenticated)
		w.MustJoin(t, text, fixture.NewMachine(t), "n1")
		w.Stop()
	})
}

// A node renews its certificate with its own key and a valid request. The server refuses an ADMIN and a removed node,
// and refuses everyone if it issues no certificates.
func TestRenewCertificate(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Certs: &certificates{}})
	_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
	j := w.MustJoin(t, text, fixture.NewMachine(t), "n1")
	holder := w.Holder(t, j.Key)
	csr := fixture.NewMachine(t).CSR
	if c, err := w.Access.RenewCertificate(holder, csr); err != nil || c.Certificate != "certificate of "+string(j.NodeUID) {
		t.Errorf("%+v, %v", c, err)
	}
	_, err := w.Access.RenewCertificate(holder, "hello")
	fixture.WantCode(t, err, model.Invalid)
	_, err = w.Access.RenewCertificate(holder, strings.Repeat("a", model.MaxCSRBytes+1))
	fixture.WantCode(t, err, model.Invalid)
	_, err = w.Access.RenewCertificate(fixture.Ctx, csr) // an ADMIN is no node
	fixture.WantCode(t, err, model.Forbidden)
	if _, err := w.RegisterJoined(t, j, nodeInput("n1")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "n1"); err != nil {
		t.Fatal(err)
	}
	_, err = w.Access.RenewCertificate(holder, csr)
	fixture.WantCode(t, err, model.Forbidden)

	plain := fixture.Open(t, fixture.Setup{})
	_, text = plain.JoinTokenWith(t, model.CreateJoinTokenInput{})
	_, err = plain.Access.RenewCertificate(plain.Holder(t, plain.MustJoin(t, text, fixture.NewMachine(t), "n1").Key), csr)
	fixture.WantCode(t, err, model.Conflict)
}
