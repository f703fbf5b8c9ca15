package hosts_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A certificate's state and severity follow from its order's problem and its expiry, with a warning two weeks before
// that.
func TestHostCertificates_StateFollowsTheirProblem(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		wantState := func(want string, c model.HostCertificate) {
			t.Helper()
			state, severity := f.Hosts.CertificateState(&c)
			fixture.Equal(t, "the state", want, state+" "+string(severity))
		}
		pair, _ := f.Root.Issue(f.Now(), "*.shop.example")
		own, _, err := f.Hosts.AddCertificate(fixture.Ctx, pair.Chain, pair.Key)
		fixture.Equal(t, "the error", nil, err)
		f.GiveHost("web", "*.shop.example")
		wantState("ORDERED BUSY", model.HostCertificate{})
		wantState("FAILING CRITICAL", model.HostCertificate{Problem: "refused"})
		wantState("NOT_RENEWED WARNING", model.HostCertificate{Problem: "refused", NotAfter: own.NotAfter})

		f.SkipDays(75)
		wantState("VALID OK", *own)
		fixture.Equal(t, "conditions", "", hostConditions(f))
		f.SkipDays(2)
		wantState("EXPIRES_SOON WARNING", *own)
		fixture.Equal(t, "conditions", "CERTIFICATE_FAILING", hostConditions(f))
		f.SkipDays(14)
		wantState("EXPIRED CRITICAL", *own)
	})
}
