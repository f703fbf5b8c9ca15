package listener

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
)

// maxProbeAnswer limits how much of a response is read, in bytes.
const maxProbeAnswer = 4096

// Probe sends a request to the server's own port to find out whether agents can reach it. Each request uses a new
// connection and so passes the listener with its connection limit.
type Probe struct {
	addresses []string // tried in order
	scheme    string
	client    *http.Client
}

// NewProbe creates a probe. config is nil if the server has no TLS.
func NewProbe(listening net.Addr, config *tls.Config) *Probe {
	p := &Probe{addresses: WaysTo(listening), scheme: "http"}
	transport := &http.Transport{DisableKeepAlives: true}
	if config != nil {
		p.scheme, transport.TLSClientConfig = "https", config
	}
	p.client = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     transport,
	}
	return p
}

// Ask returns nil if the server responds.
func (p *Probe) Ask(ctx context.Context) (err error) {
	for _, address := range p.addresses {
		if err = p.askAt(ctx, address); err == nil {
			return nil
		}
	}
	return err
}

func (p *Probe) askAt(ctx context.Context, address string) error {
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
	if _, err := io.Copy(io.Discard, io.LimitReader(response.Body, maxProbeAnswer)); err != nil {
		return fmt.Errorf("read the answer of %s: %w", address, err)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answered %s", address, response.Status)
	}
	return nil
}
