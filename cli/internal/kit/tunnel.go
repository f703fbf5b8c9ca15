package kit

import (
	"cmp"
	"context"
	"errors"

	"github.com/muster-cloud/muster/cli/internal/remote"
)

// tunnelURL is the URL that the client gets in the place of one of ssh.
const tunnelURL = "http://" + remote.ServerAddress

// UseTunnel sets Tunnel if the URL is one of ssh. saved is nil if no context belongs to the server.
func (t *Endpoint) UseTunnel(saved *SavedContext) error {
	if !remote.IsURL(t.URL) {
		return nil
	}
	address, err := remote.ParseAddress(t.URL)
	if err != nil {
		return err
	}
	t.Tunnel = remote.NewTunnel(address, cmp.Or(saved, &SavedContext{}).SSH)
	return nil
}

// OpenTunnel lets ssh ask its questions before the timeout of a call begins. Without a tunnel it does nothing.
func (t *Endpoint) OpenTunnel(ctx context.Context) error {
	if t.Tunnel == nil {
		return nil
	}
	if err := t.Tunnel.LogIn(ctx); !errors.Is(err, remote.ErrNoServer) { // calls wait for a server that restarts
		return err
	}
	return nil
}
