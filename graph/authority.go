package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) CertificateAuthorities(context.Context) ([]*model.CertificateAuthority, error) {
	return r.registry.Access.Authorities(), nil
}

func (r *mutationResolver) RotateCertificateAuthority(ctx context.Context, input generated.RotateCertificateAuthorityInput) (*generated.RotateCertificateAuthorityPayload, error) {
	all, revision, err := r.registry.Access.RotateAuthority(ctx, value(input.Pin))
	return &generated.RotateCertificateAuthorityPayload{CertificateAuthorities: all, Revision: revision}, err
}
