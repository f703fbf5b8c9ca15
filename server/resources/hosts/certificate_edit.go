package hosts

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/net/hostcert"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

const maxPairBytes = 48 << 10

// AddCertificate stores a certificate of the user's, with chain and key as PEM.
func (r *Area) AddCertificate(ctx context.Context, chain, key string) (*model.HostCertificate, int64, error) {
	parsed, err := parseOwn(hostcert.Pair{Chain: chain, Key: key}, r.now())
	if err = cmp.Or(base.RequireAllNodes(ctx), err); err != nil {
		return nil, 0, err
	}
	pair, err := hostcert.Encode(parsed) // drops whatever else the files have
	if err != nil {
		return nil, 0, err
	}
	c := newCertificate(parsed.Leaf, model.CertificateOwn)
	revision, err := r.core.Mutate(ctx, func(v View, w *Writes) error {
		if pairOf(v, c) == pair && !certificates.Get(v, c.key()).isInterim() {
			return nil
		}
		return certificates.Put(w, c.key(), c, seal(pair), "added")
	})
	return &c.HostCertificate, revision, err
}

func parseOwn(pair hostcert.Pair, now time.Time) (c tls.Certificate, err error) {
	switch {
	case len(pair.Chain)+len(pair.Key) > maxPairBytes:
		return c, model.InvalidField("chain", "chain and key have more than %d bytes; omit the roots", maxPairBytes)
	case strings.Contains(pair.Key, "ENCRYPTED"):
		return c, model.InvalidField("key", "it has a passphrase; remove that with openssl pkey")
	}
	if c, err = pair.Parse(); err != nil {
		return c, model.InvalidField("chain", "%s; give the certificate before its intermediates, and its key, as PEM",
			model.Printable(strings.TrimPrefix(err.Error(), "tls: "), 200))
	}
	switch leaf := c.Leaf; {
	case len(leaf.DNSNames) == 0:
		return c, model.InvalidField("chain", "the certificate has no DNS name in subjectAltName, which browsers need")
	case now.Before(leaf.NotBefore) || !now.Before(leaf.NotAfter):
		return c, model.InvalidField("chain", "the certificate is valid only from %s to %s",
			formatTime(leaf.NotBefore), formatTime(leaf.NotAfter))
	case len(leaf.ExtKeyUsage) > 0 && !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageServerAuth):
		return c, model.InvalidField("chain", "the certificate is not for servers; its key usage lacks serverAuth")
	}
	for _, name := range c.Leaf.DNSNames {
		if name == "" || model.CheckText("chain", name, 255) != nil {
			return c, model.InvalidField("chain", "the certificate has the invalid name %.80q", name)
		}
	}
	return c, nil
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// RemoveCertificate deletes a certificate; of two with the name, the user's. LIMIT: that would end a back-off.
func (r *Area) RemoveCertificate(ctx context.Context, name string) (*model.HostCertificate, int64, error) {
	return r.changeCertificate(ctx, name, func(v View, w *Writes, c *certificate) error {
		if until := c.backOffEnds(); c.Failures > 0 && r.now().Before(until) {
			return model.Errorf(model.Limit, "the failed orders for %s count until %s: use muster cert renew, "+
				"or remove the domain", c.Name, formatTime(until))
		}
		certificates.Delete(v, w, c.key(), "removed")
		return nil
	})
}

// backOffEnds returns the time from which no limit depends on the record.
func (c *certificate) backOffEnds() time.Time {
	if len(c.Orders) == 0 {
		return c.HoldUntil
	}
	return base.Later(c.HoldUntil, c.Orders[len(c.Orders)-1].Add(time.Hour))
}

// RenewCertificate makes a certificate due now. LIMIT: it is too early for another order; CONFLICT: the server does not
// renew it. A certificate of the user's then serves each of its hosts until that has a successor.
func (r *Area) RenewCertificate(ctx context.Context, name string) (*model.HostCertificate, int64, error) {
	return r.changeCertificate(ctx, name, func(v View, w *Writes, c *certificate) error {
		now := r.now()
		if ordered := certificates.Get(v, c.Name); ordered != nil && (c.isInterim() || !c.validAt(now)) {
			*c = *ordered
		}
		c.switchAuthority(r.directory())
		switch {
		case c.Source == model.CertificateOwn:
			return r.requestSuccessors(v, w, c)
		case len(hostsNamed(v, c.Name)) == 0 || newStock(v, now).source(c.Name) != c.Source:
			return model.Errorf(model.Conflict, "no domain uses the certificate %s: see muster host list", c.Name)
		case c.Source == model.CertificateACME && r.refusal(c.Name) != "":
			return model.Errorf(model.Conflict, "%s: use muster cert add", r.refusal(c.Name))
		case now.Before(c.earliestOrder()):
			return model.Errorf(model.Limit, "another order for %s would exceed the limits of the authority: "+
				"wait until %s", c.Name, formatTime(c.earliestOrder()))
		}
		c.RenewAt = &now
		c.RetryAt = &now
		c.Problem = ""
		return certificates.Put(w, c.key(), c, seal(pairOf(v, c)), "its renewal was requested")
	})
}

// requestSuccessors makes a certificate of the user's an interim one. CONFLICT: none of its names can be ordered.
func (r *Area) requestSuccessors(v View, w *Writes, c *certificate) error {
	canOrder := func(name string) bool {
		return routing.IsInternal(name) || r.refusal(strings.TrimPrefix(name, "*.")) == ""
	}
	if !slices.ContainsFunc(c.Names, canOrder) {
		return model.Errorf(model.Conflict, "%s is your own certificate, and %s: replace it with muster cert add",
			c.Name, r.refusal(c.Name))
	}
	c.RenewAt = new(r.now())
	return certificates.Put(w, c.key(), c, seal(pairOf(v, c)), "its replacements were requested")
}

// changeCertificate passes a copy of a certificate to change. CONFLICT: a certificate with another name serves it.
func (r *Area) changeCertificate(
	ctx context.Context, name string, change func(View, *Writes, *certificate) error,
) (*model.HostCertificate, int64, error) {
	if err := cmp.Or(base.RequireAllNodes(ctx), model.CheckText("name", name, 255)); err != nil {
		return nil, 0, err
	}
	if ascii, err := routing.ParseName(name); err == nil {
		name = ascii
	}
	return r.core.MutateObject(ctx, func(v View, w *Writes) (*model.HostCertificate, error) {
		stored := cmp.Or(certificates.Get(v, name+ownSuffix), certificates.Get(v, name))
		used := newStock(v, r.now()).best(name)
		meansHost := stored == nil || stored.Source != model.CertificateOwn && hostsNamed(v, name) != nil
		if meansHost && used != nil && used.Name != name && used.validAt(r.now()) && !used.isInterim() {
			return nil, model.Errorf(model.Conflict, "%s is covered by your own certificate for %s: replace that with "+
				"muster cert add, or delete it with muster cert remove %s",
				name, joinSome(used.Names, ", "), quoteHost(used.Name))
		}
		if stored == nil {
			return nil, model.Errorf(model.NotFound, "there is no certificate %q: see muster cert list", name)
		}
		c := *stored
		return &c.HostCertificate, change(v, w, &c)
	})
}
