package joinhost

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"strconv"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/net/loopback"
)

// Find returns the server's address for --join.
func Find(ctx context.Context, cli *kit.CLI, wish string) (string, error) {
	if wish != "" {
		// Only the address is validated; the token does not exist yet.
		_, err := auth.ParseJoin(auth.JoinToken{ID: "t-0"}.Text() + "@" + wish)
		if err != nil {
			return "", exit.UsageError("--host: %w", err)
		}
		here := cli.Endpoint.Local
		if here != nil && here.Addr.Addr().Unmap().IsLoopback() && !loopback.IsURL("http://"+wish) {
			hostOfHere(cli, here.Addr) // says that other machines cannot join
		}
		return wish, nil
	}
	if cli.Endpoint.Local != nil {
		return hostOfHere(cli, cli.Endpoint.Local.Addr), nil
	}
	if tunnel := cli.Endpoint.Tunnel; tunnel != nil {
		name, _ := tunnel.HostName(ctx)
		cli.Notify("machines join without ssh, so the server needs MUSTER_LISTEN=0.0.0.0:%d in "+
			"/etc/default/muster-server, and that port open for them", auth.DefaultPort)
		return net.JoinHostPort(name, strconv.Itoa(auth.DefaultPort)), nil
	}
	u, err := url.Parse(cli.Endpoint.URL)
	if err != nil {
		return "", err
	}
	if kit.ServerPath(cli.Endpoint.URL) != "" {
		cli.Notify("machines cannot join through the proxy at %s; name the server's own address with --host", u.Host)
	} else if loopback.IsURL(cli.Endpoint.URL) {
		cli.Notify("other machines cannot reach %s; name an address that they reach with --host", u.Host)
	}
	if u.Port() == "" {
		u.Host += ":" + map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	return u.Host, nil
}

// hostOfHere returns the address at which other machines reach a server on this machine.
func hostOfHere(cli *kit.CLI, listening netip.AddrPort) string {
	addr := listening.Addr().Unmap()
	switch {
	case addr.IsLoopback():
		cli.Notify(
			"other machines cannot join yet: the server listens on %s, which only this machine reaches. Start it with "+
				"--listen 0.0.0.0:%d "+
				"(MUSTER_LISTEN in /etc/default/muster-server), then create a token for them. The token below works "+
				"on this machine only", listening, listening.Port())
	case addr.IsUnspecified():
		others, err := OwnAddresses()
		if err != nil || len(others) == 0 {
			cli.Notify(
				"this machine has no address that other machines reach; name one with --host, for example of a router "+
					"that forwards port %d",
				listening.Port())
			return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), listening.Port()).String()
		}
		if len(others) > 1 {
			cli.Notify(
				"this machine has several addresses; if the new machine cannot reach %s, name another one with --host",
				others[0])
		}
		addr = others[0]
	}
	return netip.AddrPortFrom(addr, listening.Port()).String()
}
