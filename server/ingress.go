package server

import (
	"net/http"
	"net/netip"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/httpguard"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// serveConsoleHost answers a request that claims to come from an ingress as if its client had sent it. The response
// does not list the servers, whose addresses are not meant for such a client.
func (t *leaderTerm) serveConsoleHost(w http.ResponseWriter, r *http.Request) {
	host := r.Header.Get(routing.HostHeader)
	client, err := netip.ParseAddr(r.Header.Get(routing.ClientHeader))
	if err != nil || !t.registry.Hosts.IsConsoleRequest(httpguard.HostOf(host), r.Header.Get(routing.SecretHeader)) {
		respond.ErrorStatus(w, http.StatusMisdirectedRequest,
			model.Errorf(model.Forbidden, "the console is not served under this name: see muster host list"))
		return
	}
	r.Host = host
	r.RemoteAddr = netip.AddrPortFrom(client, 0).String()
	t.handler.ServeHTTP(w, r)
}

func fromIngress(r *http.Request) bool { return len(r.Header.Values(routing.SecretHeader)) > 0 }
