package nameserver_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/nameserver"
)

func knowsNothing(*dns.Msg) *dns.Msg { return nil }

func TestRelay_GivesTheRepliesOfTheOtherServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := newDirectory()
		other := nameserver.New(nameserver.Options{
			Answer:     func(query *dns.Msg) *dns.Msg { return nameserver.Answer(names, names.Member("i-3"), query) },
			MaxUDPSize: 2000,
			Relay: func(context.Context, string, []byte) []byte {
				t.Error("a query was relayed twice")
				return nil
			},
		})
		s := &site{t: t}
		s.run(nameserver.Options{
			Answer: knowsNothing,
			Relay: func(_ context.Context, network string, packet []byte) []byte {
				return other.AnswerPacket(network, packet)
			},
		})
		s.expect(s.udp, "db", "10.9.255.1")
		s.expect(s.udp, "wiki.test", "REFUSED")
		query := question("all.many.main.internal", dns.TypeA)
		plain, whole := send(s.udp, pack(query)), send(s.connect(), pack(query))
		extended := send(s.udp, pack(query.SetEdns0(9000, false)))
		for reply, want := range map[*dns.Msg]int{plain: 29, extended: 121, whole: 200} {
			if len(reply.Answer) != want || reply.Truncated != (want < 200) {
				t.Errorf("%d records, truncated: %t; want %d", len(reply.Answer), reply.Truncated, want)
			}
		}
	})
}

func TestRelay_HasADeadlineAndABound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		s := &site{t: t}
		s.run(nameserver.Options{Answer: knowsNothing, Relay: func(ctx context.Context, _ string, _ []byte) []byte {
			calls.Add(1)
			<-ctx.Done()
			return nil
		}})
		began := time.Now()
		s.expect(s.udp, "db", "REFUSED")
		if waited := time.Since(began); waited != 2*time.Second {
			t.Errorf("the refusal came after %s, want 2s", waited)
		}
		synctest.Wait()
		calls.Store(0)
		for range nameserver.MaxForwarded {
			_ = s.udp.WriteMsg(question("db", dns.TypeA))
		}
		s.expect(s.udp, "db", "SERVFAIL")
		synctest.Wait()
		if got := calls.Load(); got != nameserver.MaxForwarded {
			t.Errorf("%d queries were relayed at once, want %d", got, nameserver.MaxForwarded)
		}
	})
}
