package credentials

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/model"
)

// write replaces the file that marks the node as joined.
func (j joined) write(dir string) error {
	text, err := json.MarshalIndent(j, "", "  ")
	if err != nil {
		return fmt.Errorf("write the record of the join: %w", err)
	}
	return keyfile.Write(filepath.Join(dir, joinedFile), append(text, '\n'))
}

// Cluster returns the UID of the node's cluster; empty: the node has not been registered yet.
func (c *Credentials) Cluster() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.roots) > 0 {
		return auth.Trust{Roots: c.roots}.ClusterUID()
	}
	return c.cluster
}

// SetCluster records the cluster in which the node is registered.
func (c *Credentials) SetCluster(cluster string) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cluster = cluster
}

// Local reports whether the node's server is known to be on its own machine.
func (c *Credentials) Local() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.joined.Local
}

// MarkLocal records that the node's server is on its own machine.
func (c *Credentials) MarkLocal() error {
	return c.change(func(j *joined) { j.Local = true })
}

// MoveTo changes the URL of the node's server. For https, trust has the authorities of the cluster, and the node first
// gets a certificate. UNAVAILABLE: the server does not answer at the URL yet.
func (c *Credentials) MoveTo(ctx context.Context, server string, trust auth.Trust) error {
	o := client.Options{URL: server, Tries: 1}
	secure := strings.HasPrefix(server, "https:")
	if secure {
		o.Key, o.Trust = c.access, func() auth.Trust { return trust }
	}
	api, err := client.New(o)
	if err != nil {
		return err
	}
	defer func() { _ = api.Close() }()
	if !secure {
		if _, err := api.ServerTime(ctx); err != nil {
			return err
		}
		return c.change(func(j *joined) { j.Server = server })
	}
	csr, err := auth.NewRequest(c.key)
	if err != nil {
		return fmt.Errorf("create a certificate request: %w", err)
	}
	issued, err := api.RenewCertificate(ctx, csr)
	if err != nil {
		return err
	}
	if issued == nil {
		return model.Errorf(model.Internal, "the server issued no certificate: see its log")
	}
	if err := c.keep(*issued); err != nil {
		return err
	}
	return c.change(func(j *joined) { j.Server = server })
}

// change changes the record of the join. If it cannot be written, the change is lost when the agent ends.
func (c *Credentials) change(edit func(*joined)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	edit(&c.joined)
	if err := c.joined.write(c.dir); err != nil {
		return errors.Join(errNotWritten, err)
	}
	c.updateCopy()
	return nil
}

var errNotWritten = errors.New("changes of the server's address were not stored and are lost at a restart")
