package externalcheck

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

const defaultCertWarning = 14 * 24 * time.Hour

// openTCP connects, and makes a handshake if the check asks for TLS. A published service without a host only gets a
// warning for a failed one: it may speak STARTTLS, or have a certificate for a name that the check does not know.
func (a *attempt) openTCP(ctx context.Context) *finding {
	conn, failed := a.dialOwn(ctx, a.network, a.port())
	if failed != nil {
		return failed
	}
	defer conn.Close()
	how := ""
	if a.check.TLS {
		name, _, _ := strings.Cut(a.check.Host, ":")
		_, failed = a.shakeHands(ctx, conn, cmp.Or(name, a.checks.Service.Address()))
		isLenient := a.checks.Service.AsksForEntries() && name == ""
		switch {
		case failed == nil:
			how = " with TLS"
		case isLenient:
			how, a.warning = " without TLS", *failed
		default:
			return failed
		}
	}
	a.result.text = "connected to " + a.endpoint(a.port()) + how + " in " + a.stopClock().String()
	return nil
}

// shakeHands starts TLS on a connection, and offers the protocols.
func (a *attempt) shakeHands(ctx context.Context, conn net.Conn, name string, protocols ...string) (net.Conn, *finding) {
	secured := tls.Client(conn, &tls.Config{ServerName: name, InsecureSkipVerify: a.check.SkipVerify, NextProtos: protocols})
	err := secured.HandshakeContext(ctx)
	if err == nil {
		a.noteCertificate(secured.ConnectionState().PeerCertificates[0])
		return secured, nil
	}
	if refusal, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		a.noteCertificate(refusal.UnverifiedCertificates[0])
		return nil, failure(model.CauseCertificate, "the certificate %s", describeRefusal(refusal))
	}
	if _, isPlain := errors.AsType[tls.RecordHeaderError](err); isPlain {
		return nil, failure(model.CauseHandshake, "the TLS handshake has failed: the port does not speak TLS")
	}
	if isTimeout(err) {
		return nil, a.timedOut(model.CauseHandshake, "waiting for the TLS handshake")
	}
	reason := describeError(err, "the connection was closed, or its answer is not supported")
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		reason = alert.Err.Error() // one of the fixed names of alerts
	}
	return nil, failure(model.CauseHandshake, "the TLS handshake has failed: %s", reason)
}

func describeRefusal(refusal *tls.CertificateVerificationError) string {
	if _, ok := errors.AsType[x509.HostnameError](refusal.Err); ok {
		return "is not valid for this host"
	}
	for _, certificate := range refusal.UnverifiedCertificates {
		switch {
		case time.Now().After(certificate.NotAfter):
			return "has expired on " + formatDate(certificate.NotAfter)
		case time.Now().Before(certificate.NotBefore):
			return "is not valid before " + formatDate(certificate.NotBefore)
		}
		if _, isUnknown := errors.AsType[x509.UnknownAuthorityError](refusal.Err); isUnknown {
			return "is signed by an unknown authority, or its chain is incomplete"
		}
	}
	return "is not valid for a server"
}

// noteCertificate keeps the earliest expiry of a run, and warns of one that is near.
func (a *attempt) noteCertificate(leaf *x509.Certificate) {
	if a.expiry == nil || leaf.NotAfter.Before(*a.expiry) {
		a.expiry = new(leaf.NotAfter)
	}
	notice := time.Duration(a.check.CertDays) * 24 * time.Hour
	if notice == 0 && !a.check.SkipVerify {
		notice = min(defaultCertWarning, leaf.NotAfter.Sub(leaf.NotBefore)/10)
	}
	if notice > 0 && time.Until(leaf.NotAfter) < notice {
		a.warning = finding{model.CauseExpiry, "the certificate expires on " + formatDate(leaf.NotAfter)}
	}
}

func formatDate(at time.Time) string { return at.UTC().Format("2006-01-02 15:04 UTC") }
