package externalcheck

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/model"
)

const (
	dnsPort = 53
	// dnsBytes is the size of a UDP answer that is not fragmented on the usual paths.
	dnsBytes = 1232
)

// askDNS asks the service for a record, by UDP and for a truncated answer again by TCP.
func (a *attempt) askDNS(ctx context.Context) *finding {
	name := dns.Fqdn(a.check.Query)
	if reverse, err := dns.ReverseAddr(a.check.Query); err == nil {
		name = reverse
	}
	question := new(dns.Msg).SetQuestion(name, dns.StringToType[a.check.Record])
	question.SetEdns0(dnsBytes, false)
	reply, failed := a.exchangeDNS(ctx, dialer("udp"), question)
	if failed == nil && reply.Truncated {
		reply, failed = a.exchangeDNS(ctx, a.network, question)
	}
	if failed != nil {
		return failed
	}
	took := a.stopClock()
	if reply.Rcode != dns.RcodeSuccess {
		return failure(model.CauseContent, "the answer is %s", cmp.Or(dns.RcodeToString[reply.Rcode], "an unknown error"))
	}
	hasRecord, hasMatch := false, false
	for _, record := range reply.Answer {
		if record.Header().Rrtype == question.Question[0].Qtype {
			hasRecord, hasMatch = true, hasMatch || containsText(record, a.check.Body)
		}
	}
	switch {
	case !hasRecord:
		return failure(model.CauseContent, "the answer has no %s record", a.check.Record)
	case !hasMatch:
		return failure(model.CauseContent, "no %s record contains the expected text", a.check.Record)
	}
	a.result.text = "answered in " + took.String()
	return nil
}

// containsText takes an IP address only as a whole, so that 10.0.0.25 does not pass for 10.0.0.2.
func containsText(record dns.RR, text string) bool {
	if parts, isText := record.(*dns.TXT); isText {
		return strings.Contains(strings.Join(parts.Txt, ""), text)
	}
	data := strings.TrimPrefix(record.String(), record.Header().String())
	found, _ := netip.ParseAddr(data) // invalid for other kinds of records
	if wanted, err := netip.ParseAddr(text); err == nil && found.IsValid() {
		return found == wanted
	}
	return strings.Contains(strings.ToLower(data), strings.ToLower(text))
}

func (a *attempt) exchangeDNS(ctx context.Context, network Network, question *dns.Msg) (reply *dns.Msg, _ *finding) {
	conn, failed := a.dialOwn(ctx, network, cmp.Or(a.port(), dnsPort))
	if failed != nil {
		return nil, failed
	}
	defer conn.Close()
	peer := &dns.Conn{Conn: conn, UDPSize: dnsBytes}
	err := askThrice(ctx, conn, func() (err error) {
		err = peer.WriteMsg(question)
		for err == nil && (reply == nil || reply.Id != question.Id || !reply.Response) {
			reply, err = peer.ReadMsg()
		}
		return err
	})
	a.wasAnswered = a.wasAnswered || !isSilence(err)
	if _, isOfNetwork := errors.AsType[net.Error](err); isOfNetwork {
		return nil, a.connectionFailure(err, "waiting for the answer")
	}
	if err != nil {
		return nil, failure(model.CauseAnswer, "the answer is not a DNS message")
	}
	return reply, nil
}
