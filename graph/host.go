package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

type hostChangeResolver struct{ *Resolver }

// HostChange returns the resolvers of a change's host and certificate.
func (r *Resolver) HostChange() generated.HostChangeResolver { return &hostChangeResolver{r} }

func (r *hostChangeResolver) Host(_ context.Context, e *model.Event) (*model.Host, error) {
	return r.registry.Hosts.ChangedHost(e.Change), nil
}

func (r *hostChangeResolver) Certificate(_ context.Context, e *model.Event) (*model.HostCertificate, error) {
	return r.registry.Hosts.ChangedCertificate(e.Change), nil
}

type hostCertificateResolver struct{ *Resolver }

// HostCertificate returns the resolvers of a certificate's state and severity.
func (r *Resolver) HostCertificate() generated.HostCertificateResolver {
	return &hostCertificateResolver{r}
}

func (r *hostCertificateResolver) State(ctx context.Context, c *model.HostCertificate) (string, error) {
	state, _ := r.at(ctx).Hosts.CertificateState(c)
	return state, nil
}

func (r *hostCertificateResolver) Severity(ctx context.Context, c *model.HostCertificate) (model.Severity, error) {
	_, severity := r.at(ctx).Hosts.CertificateState(c)
	return severity, nil
}

func (r *hostResolver) SettingsVersion(ctx context.Context, h *model.Host) (string, error) {
	return r.at(ctx).Hosts.SettingsVersion(h), nil
}

func (r *appResolver) Hosts(ctx context.Context, a *model.App) ([]*model.Host, error) {
	return r.at(ctx).Hosts.OfApp(ctx, a.ID), nil
}

func (r *instanceResolver) Hosts(ctx context.Context, i *model.Instance) ([]*model.Host, error) {
	return r.at(ctx).Hosts.OfApp(ctx, model.AppID(i.ID)), nil
}

func (r *appResolver) Requests(ctx context.Context, a *model.App) (*model.RequestStats, error) {
	return r.at(ctx).Hosts.Requests(a.ID), nil
}

func (r *queryResolver) Host(ctx context.Context, id string) (*model.Host, error) {
	return r.registry.Seen(ctx).Host(id), nil
}

func (r *queryResolver) Hosts(
	ctx context.Context, first *int, after *string, filter *model.ProjectFilter,
) (*model.HostConnection, error) {
	if filter.Selects() {
		return r.registry.Seen(ctx).LinkedHosts(filter.Source(), pageOf(first, after))
	}
	return r.registry.Hosts.List(ctx, pageOf(first, after))
}

func (r *queryResolver) HostCertificates(
	ctx context.Context, first *int, after *string,
) (*model.HostCertificateConnection, error) {
	return r.registry.Hosts.Certificates(ctx, pageOf(first, after))
}

func (r *queryResolver) Ingress(ctx context.Context) (*model.Ingress, error) {
	return r.registry.Hosts.Ingress(ctx)
}

func (r *queryResolver) ReachURL(ctx context.Context, url string) (*model.Reach, error) {
	return r.registry.Hosts.Reach(ctx, url)
}

func (r *mutationResolver) AddHostCertificate(
	ctx context.Context, input generated.AddHostCertificateInput,
) (*generated.AddHostCertificatePayload, error) {
	c, revision, err := r.registry.Hosts.AddCertificate(ctx, input.Chain, input.Key)
	return &generated.AddHostCertificatePayload{Certificate: c, Revision: revision}, err
}

func (r *mutationResolver) RemoveHostCertificate(
	ctx context.Context, input generated.RemoveHostCertificateInput,
) (*generated.RemoveHostCertificatePayload, error) {
	c, revision, err := r.registry.Hosts.RemoveCertificate(ctx, input.Name)
	return &generated.RemoveHostCertificatePayload{Certificate: c, Revision: revision}, err
}

func (r *mutationResolver) RenewHostCertificate(
	ctx context.Context, input generated.RenewHostCertificateInput,
) (*generated.RenewHostCertificatePayload, error) {
	c, revision, err := r.registry.Hosts.RenewCertificate(ctx, input.Name)
	return &generated.RenewHostCertificatePayload{Certificate: c, Revision: revision}, err
}

func (r *mutationResolver) SetConsoleHost(
	ctx context.Context, input model.SetConsoleHostInput,
) (*generated.SetConsoleHostPayload, error) {
	h, revision, err := r.registry.Hosts.SetConsole(ctx, input)
	return &generated.SetConsoleHostPayload{Host: h, Revision: revision}, err
}

func (r *mutationResolver) ReportIngress(
	ctx context.Context, input model.ReportIngressInput,
) (*generated.ReportIngressPayload, error) {
	revision, err := r.registry.Hosts.Report(ctx, input)
	return &generated.ReportIngressPayload{Revision: revision}, err
}

func (r *subscriptionResolver) HostChanges(
	ctx context.Context, _ *model.Cursor, _ *bool, filter *model.ProjectFilter,
) (<-chan *model.Event, error) {
	if filter.Selects() {
		return r.registry.Links.Watch(ctx, model.KindHost, *filter.Project, watch.Request{})
	}
	return r.registry.Hosts.Watch(ctx, watch.Request{})
}

func (r *subscriptionResolver) Routes(
	ctx context.Context, uid string, incarnation int64,
) (<-chan *model.DirectoryPart, error) {
	return transport.Produce(ctx, func(ctx context.Context, yield func(*model.DirectoryPart) error) error {
		return r.registry.Hosts.ServeNode(ctx, model.NodeUID(uid), incarnation, yield)
	}), nil
}
