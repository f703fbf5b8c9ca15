package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"

	"github.com/muster-cloud/muster/server/internal/authority"
)

// probe sends a request to the server's own port to find out whether agents can reach it. Each request uses a new
// connection and so passes the listener with its connection limit.
type probe struct {
	addresses []string // tried in order
	scheme    string
	client    *http.Client
}

// newProbe creates a probe. a is nil if the server has no TLS.
func newProbe(listening net.Addr, a *authority.Authority) *probe {
	p := &probe{addresses: waysTo(listening), scheme: "http"}
	transport := &http.Transport{DisableKeepAlives: true}
	if a != nil {
		p.scheme, transport.TLSClientConfig = "https", a.Party().CallServer()
	}
	p.client = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     transport,
	}
	return p
}

// waysTo returns the addresses at which this machine reaches a listener: loopback if it listens on all addresses.
func waysTo(listening net.Addr) []string {
	at, err := netip.ParseAddrPort(listening.String())
	if err != nil || !at.Addr().IsUnspecified() {
		return []string{listening.String()}
	}
	ways := []string{netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), at.Port()).String()}
	if at.Addr().Is6() {
		ways = append(ways, netip.AddrPortFrom(netip.IPv6Loopback(), at.Port()).String())
	}
	return ways
}

// ask returns nil if the server responds.
func (p *probe) ask(ctx context.Context) (err error) {
	for _, address := range p.addresses {
		if err = p.askAt(ctx, address); err == nil {
			return nil
		}
	}
	return err
}

func (p *probe) askAt(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.scheme+"://"+address+"/healthz", nil)
	if err != nil {
		return fmt.Errorf("ask %s: %w", address, err)
	}
	request.Host = "localhost" // an accepted host on every server
	response, err := p.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, io.LimitReader(response.Body, maxAgentAnswer)); err != nil {
		return fmt.Errorf("read the answer of %s: %w", address, err)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answered %s", address, response.Status)
	}
	return nil
}
