package externalcheck

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync/atomic"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

// callGRPC makes the call that an agent would make.
func (a *attempt) callGRPC(ctx context.Context) *finding {
	conn, failed := a.dialOwn(ctx, a.network, a.port())
	if failed != nil {
		return failed
	}
	defer conn.Close()
	var leaf atomic.Pointer[x509.Certificate]
	probe := check.Probe{
		HostName:     a.checks.Service.Address(),
		Port:         a.port(),
		OmitsAnswers: true,
		Dial:         dialOnce(conn),
		OnHandshake:  func(state tls.ConnectionState) { leaf.Store(state.PeerCertificates[0]) },
	}
	once := a.check
	once.Tries = 1
	outcome := probe.Run(ctx, once)
	cause := model.CauseAnswer
	if certificate := leaf.Load(); certificate != nil {
		a.noteCertificate(certificate)
	} else if a.check.TLS {
		cause = model.CauseHandshake
	}
	switch {
	case outcome.Status == model.CheckOK:
		a.stopClock()
		a.result.text = outcome.Output
		return nil
	case ctx.Err() != nil:
		return a.timedOut(cause, "waiting for the answer")
	}
	return failure(cause, "%s", outcome.Output)
}

// dialOnce hands an open connection to package http, which must not get it a second time.
func dialOnce(conn net.Conn) func(context.Context, string, string) (net.Conn, error) {
	var isTaken atomic.Bool
	return func(context.Context, string, string) (net.Conn, error) {
		if isTaken.Swap(true) {
			return nil, net.ErrClosed
		}
		return conn, nil
	}
}
