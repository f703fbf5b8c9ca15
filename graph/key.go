package graph

import (
	"cmp"
	"context"
	"time"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/access"
)

func (r *queryResolver) Whoami(ctx context.Context) (*model.AccessKey, error) {
	return r.registry.View().Key(model.PrincipalOf(ctx).Key), nil
}

func (r *queryResolver) AccessKeys(_ context.Context, first *int, after *string) (*model.AccessKeyConnection, error) {
	return r.registry.Access.AccessKeys(pageOf(first, after))
}

func (r *queryResolver) JoinTokens(context.Context) ([]*model.JoinToken, error) {
	return r.registry.Access.JoinTokens(), nil
}

func (r *queryResolver) AuditLog(ctx context.Context, filter *model.AuditFilter, first *int, after *string) (*model.AuditConnection, error) {
	return r.registry.Audit(ctx, filter, pageOf(first, after))
}

func (r *mutationResolver) CreateAccessKey(ctx context.Context, input model.CreateAccessKeyInput) (*generated.CreateAccessKeyPayload, error) {
	k, text, revision, err := r.registry.Access.CreateAccessKey(ctx, input)
	if err != nil {
		return nil, err
	}
	out := &generated.CreateAccessKeyPayload{AccessKey: k, Revision: revision}
	if text != "" {
		out.Text = &text
	}
	return out, nil
}

func (r *mutationResolver) RevokeAccessKey(ctx context.Context, input generated.RevokeAccessKeyInput) (*generated.RevokeAccessKeyPayload, error) {
	k, revision, err := r.registry.Access.RevokeAccessKey(ctx, model.KeyID(input.ID), input.Acknowledge...)
	return &generated.RevokeAccessKeyPayload{AccessKey: k, Revision: revision}, err
}

func (r *mutationResolver) RotateAccessKey(ctx context.Context, input generated.RotateAccessKeyInput) (*generated.RotateAccessKeyPayload, error) {
	k, text, revision, err := r.registry.Access.RotateAccessKey(ctx, model.KeyID(input.ID), value(input.Overlap))
	return &generated.RotateAccessKeyPayload{AccessKey: k, Text: text, Revision: revision}, err
}

func (r *mutationResolver) CreateJoinToken(ctx context.Context, input model.CreateJoinTokenInput) (*generated.CreateJoinTokenPayload, error) {
	t, text, revision, err := r.registry.Access.CreateJoinToken(ctx, input)
	return &generated.CreateJoinTokenPayload{JoinToken: t, Text: text, Revision: revision}, err
}

func (r *mutationResolver) RevokeJoinToken(ctx context.Context, input generated.RevokeJoinTokenInput) (*generated.RevokeJoinTokenPayload, error) {
	t, revision, err := r.registry.Access.RevokeJoinToken(ctx, model.TokenID(input.ID))
	return &generated.RevokeJoinTokenPayload{JoinToken: t, Revision: revision}, err
}

func (r *mutationResolver) JoinNode(ctx context.Context, input model.JoinNodeInput) (*model.Joined, error) {
	return r.registry.Access.JoinNode(ctx, input)
}

func (r *mutationResolver) RenewCertificate(ctx context.Context, input generated.RenewCertificateInput) (*model.Certificates, error) {
	return r.registry.Access.RenewCertificate(ctx, input.Csr)
}

func (r *mutationResolver) CreateSignIn(ctx context.Context, input generated.CreateSignInInput) (*generated.CreateSignInPayload, error) {
	ttl := *cmp.Or(input.TTL, new(access.DefaultSignInTTL))
	session := access.SessionTTL
	if value(input.Stay) {
		session = access.LongSessionTTL
	}
	code, expires, err := r.registry.Access.CreateSignIn(ctx, ttl, session)
	return &generated.CreateSignInPayload{
		Path: "/playground/#" + code, ConsolePath: "/#" + code, ExpiresAt: expires,
	}, err
}

func (r *accessKeyResolver) Status(_ context.Context, k *model.AccessKey) (model.KeyStatus, error) {
	return r.registry.KeyStatus(k), nil
}

func (r *accessKeyResolver) LastUsedAt(_ context.Context, k *model.AccessKey) (*time.Time, error) {
	return r.registry.LastUsed(k), nil
}

// Role returns null if the token leaves the role to the agents.
func (r *joinTokenResolver) Role(_ context.Context, t *model.JoinToken) (*model.NodeRole, error) {
	if t.Role == "" {
		return nil, nil
	}
	return &t.Role, nil
}

func (r *mutationResolver) GrantAccessKey(
	ctx context.Context, input model.GrantAccessKeyInput,
) (*generated.GrantAccessKeyPayload, error) {
	k, revision, err := r.registry.Access.GrantAccessKey(ctx, input)
	return &generated.GrantAccessKeyPayload{AccessKey: k, Revision: revision}, err
}

func (r *queryResolver) CertificateAuthorities(context.Context) ([]*model.CertificateAuthority, error) {
	return r.registry.Access.Authorities(), nil
}

func (r *mutationResolver) RotateCertificateAuthority(ctx context.Context, input generated.RotateCertificateAuthorityInput) (*generated.RotateCertificateAuthorityPayload, error) {
	all, revision, err := r.registry.Access.RotateAuthority(ctx, value(input.Pin))
	return &generated.RotateCertificateAuthorityPayload{CertificateAuthorities: all, Revision: revision}, err
}
