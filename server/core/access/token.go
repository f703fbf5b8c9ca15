package access

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// JoinTokens returns the join tokens that have not expired, in order of their number.
func (r *Area) JoinTokens() []*model.JoinToken {
	now := r.Opts.Now()
	isValid := func(t *model.JoinToken) bool { return now.Before(t.ExpiresAt) }
	return slices.AppendSeq([]*model.JoinToken{}, state.Where(r.View().Tokens(), isValid))
}

// CreateJoinToken creates a join token and returns it with its text, which is not stored and cannot be read again.
func (r *Area) CreateJoinToken(
	ctx context.Context, in model.CreateJoinTokenInput,
) (t *model.JoinToken, text string, revision int64, err error) {
	if err := in.Validate(); err != nil {
		return nil, "", 0, err
	}
	if err := base.RequireAllNodes(ctx); in.Server && err != nil {
		return nil, "", 0, err
	}
	grants, err := normalizeGrants("grants", model.NodeAgent, in.Grants)
	if err != nil {
		return nil, "", 0, err
	}
	secret := auth.NewSecret()
	now := state.Stamp(r.Opts.Now())
	t, revision, err = r.MutateObject(ctx, func(v View, w *Writes) (*model.JoinToken, error) {
		t := &model.JoinToken{
			ID: model.TokenIDOf(v.Meta().Sequences[model.TokenSequence] + 1), Hash: auth.Hash(secret), Role: in.Role,
			Server: in.Server, Grants: grants,
			Labels: base.OrEmpty(in.Labels), Uses: 1, Used: []model.TokenUse{}, CreatedAt: now,
			CreatedBy: model.PrincipalOf(ctx).Name, ExpiresAt: now.Add(model.DefaultTokenTTL),
		}
		if in.Uses != nil {
			t.Uses = *in.Uses
		}
		if in.TTL != nil {
			t.ExpiresAt = now.Add(*in.TTL)
		}
		w.Token(t, "created")
		return t, nil
	})
	if err != nil {
		return nil, "", 0, err
	}
	token := auth.JoinToken{ID: string(t.ID), Secret: secret}
	if r.Certificates != nil {
		token.Pin = r.Certificates.Pin()
	}
	return t, token.Text(), revision, nil
}

// RevokeJoinToken deletes a join token. Nodes that joined with it keep their keys.
func (r *Area) RevokeJoinToken(ctx context.Context, id model.TokenID) (*model.JoinToken, int64, error) {
	if err := model.CheckID("id", string(id)); err != nil {
		return nil, 0, err
	}
	return r.MutateObject(ctx, func(v View, w *Writes) (*model.JoinToken, error) {
		out := v.Token(id)
		if out == nil {
			return nil, model.Errorf(model.NotFound, "there is no join token %q: see the list of tokens", id)
		}
		w.ForgetToken(out.Clone(), "revoked")
		return out, nil
	})
}

// JoinNode gives the machine that presents a join token a uid, a key and a certificate. A machine that repeats the
// call, because it did not receive the answer, is recognised by its public key and uses the token only once. FORBIDDEN:
// the token has no uses left; ALREADY_EXISTS: another machine has the name.
func (r *Area) JoinNode(ctx context.Context, in model.JoinNodeInput) (*model.Joined, error) {
	if err := in.Validate(); err != nil {
		return nil, err
	}
	machine, err := machineOf(in.CSR)
	if err != nil {
		return nil, err
	}
	p := model.PrincipalOf(ctx)
	secret, fresh := auth.NewSecret(), base.NewUID()
	var issued *model.AccessKey
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		t := v.Token(p.Token)
		if t == nil {
			return model.Errorf(model.Unauthenticated,
				"the join token was revoked: create a new one with muster token create")
		}
		if t.Server {
			return model.Errorf(model.Forbidden, "the join token %s is for a server: use it with muster server "+
				"--join-server, and create one for this agent with muster token create", t.ID)
		}
		var err error
		if issued, err = r.reissued(v, w, t, newcomer{in.NodeID, machine, secret}); issued != nil || err != nil {
			return err
		}
		if t.Left() == 0 {
			return model.Errorf(model.Forbidden,
				"the join token %s has been used by %s: create another one with muster token create", t.ID, usersOf(t))
		}
		if err := r.nameIsFree(v, in.NodeID); err != nil {
			return err
		}
		issued = r.newKey(v, p, "node "+string(in.NodeID), model.NodeAgent, secret)
		issued.NodeUID, issued.Scope = fresh, model.KeyScope{Nodes: []string{string(in.NodeID)}}
		issued.NodeRole = t.Role
		issued.Scope.Grants = t.Grants
		w.Key(issued, "its node joined")
		next := t.Clone()
		next.Used = append(next.Used, model.TokenUse{
			NodeID:  in.NodeID,
			Key:     issued.ID,
			Machine: machine,
			At:      state.Stamp(r.Opts.Now()),
			Addr:    p.Addr,
		})
		w.Token(next, "used by "+string(in.NodeID))
		return nil
	})
	if err != nil {
		return nil, err
	}
	out := &model.Joined{NodeUID: issued.NodeUID, Key: keyText(issued.ID, secret), Revision: revision}
	if r.Certificates != nil {
		if out.Certificate, out.CA, err = r.Certificates.Issue(in.CSR, issued.NodeUID); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// newcomer is a machine that joins, with the secret for its key.
type newcomer struct {
	id      model.NodeID
	machine string
	secret  auth.Secret
}

// reissued rotates the key that a machine already got with this token, because it may not have received the text. It
// returns nil when there is no such active key. CONFLICT: the machine joined under another name.
func (r *Area) reissued(v View, w *Writes, t *model.JoinToken, who newcomer) (*model.AccessKey, error) {
	for _, use := range t.Used {
		k := v.Key(use.Key)
		if use.Machine != who.machine || k == nil || r.KeyStatus(k) != model.KeyActive {
			continue
		}
		if use.NodeID != who.id {
			return nil, model.Errorf(model.Conflict,
				"this machine has joined as node %s: start its agent with --id %s, or run muster node forget %s first",
				use.NodeID, use.NodeID, use.NodeID)
		}
		return r.rotate(w, k, who.secret, 0), nil
	}
	return nil, nil
}

func usersOf(t *model.JoinToken) string {
	nameOf := func(use model.TokenUse) string { return string(use.NodeID) }
	return base.JoinFunc(t.Used[:min(len(t.Used), 5)], ", ", nameOf)
}

// nameIsFree returns ALREADY_EXISTS for a name that a node has or that is reserved for a machine that joined.
func (r *Area) nameIsFree(v View, id model.NodeID) error {
	const choice = "if this is the same machine after a reinstallation, run muster node forget %s first; if not, " +
		"give this machine another --id"
	for n := range v.NodesNamed(id) {
		if !n.Forgotten {
			seen := ""
			if at := r.heartbeats.LastSeen(n); !at.IsZero() {
				seen = ", last seen " + at.Format(time.RFC3339)
			}
			return model.Errorf(model.AlreadyExists, "the name %s belongs to the node at %s%s: "+choice,
				id, n.Addr, seen, id)
		}
	}
	for k := range r.AwaitedNodeKeys(v, string(id)) {
		return model.Errorf(model.AlreadyExists,
			"the name %s is reserved for a machine that joined at %s and has not registered: "+choice,
			id, k.CreatedAt.Format(time.RFC3339), id)
	}
	return nil
}

// AwaitedNodeKeys walks the active keys of machines that joined but have no record as a node. id is the node's id or
// uid.
func (r *Area) AwaitedNodeKeys(v View, id string) iter.Seq[*model.AccessKey] {
	return state.Where(v.Keys(), func(k *model.AccessKey) bool {
		return k.NodeUID != "" && (string(k.NodeUID) == id || slices.Contains(k.Scope.Nodes, id)) &&
			r.KeyStatus(k) == model.KeyActive && v.NodeByUID(k.NodeUID) == nil
	})
}

// machineOf returns a hash of the public key in a certificate request, which identifies the machine. It returns INVALID
// for a request that cannot be signed, before a use of the token is spent.
func machineOf(csr string) (string, error) {
	public, err := auth.ParseRequest(csr)
	if err != nil {
		return "", err
	}
	pin, err := auth.PinOfKey(public)
	return pin.String(), err
}

// RenewCertificate issues a new certificate to the node that the caller's key belongs to.
func (r *Area) RenewCertificate(ctx context.Context, csr string) (*model.Certificates, error) {
	p := model.PrincipalOf(ctx)
	switch {
	case p.NodeUID == "":
		return nil, model.Errorf(model.Forbidden,
			"the key %s does not belong to a node: only nodes that joined get certificates", p.Name)
	case r.Certificates == nil:
		return nil, model.Errorf(model.Conflict, "this server runs without TLS and issues no certificates")
	}
	if n := r.View().NodeByUID(p.NodeUID); n != nil && n.Status == model.Removed {
		return nil, model.Errorf(model.Forbidden, "node %s was removed by an operator: it gets no certificate", n.ID)
	}
	certificate, ca, err := r.Certificates.Issue(csr, p.NodeUID)
	if err != nil {
		return nil, err
	}
	return &model.Certificates{Certificate: certificate, CA: ca}, nil
}
