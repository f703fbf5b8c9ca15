package credentials

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// maxSkew is the maximum difference between the clocks of a node and its server when the node joins.
const maxSkew = 5 * time.Minute

// JoinOptions configures Join. StateDir and Join are required.
type JoinOptions struct {
	StateDir  string          // of the agent; created if missing
	Join      auth.Join       // address of the server, and the token
	ID        model.NodeID    // name for the node; default its earlier name, or else the hostname
	UserAgent string          // default the client's
	Transport *http.Transport // default the client's
	Logger    *slog.Logger    // default none
	Waiting   chan<- struct{} // receives a value, if it can take one, when the server does not answer; default none
}

// Join exchanges a join token for a node's credentials and stores them. A token that has been exchanged here is not
// sent again, even if the node has since joined with another one. If the node had joined before, the new credentials
// replace the old ones, and its agent keeps the running instances. While the server is unreachable, Join retries until
// ctx ends. All attempts use the same private key, so a lost answer does no harm.
//
// UNAUTHENTICATED: the token is invalid, or another server than the issuer answers, which does not receive the token;
// FORBIDDEN: the token has been used; ALREADY_EXISTS: another machine has the name; INVALID: the clocks differ by more
// than 5 minutes; CONFLICT: an agent uses the state directory.
func Join(ctx context.Context, o JoinOptions) (*Credentials, error) {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	file, err := identity.Open(ctx, o.StateDir) // fails while an agent uses the directory
	if err != nil {
		return nil, err
	}
	defer file.Close()
	self := joined{Server: "http://" + o.Join.Address(), Token: auth.Hash(o.Join.Token.Secret)}
	if !o.Join.Token.Pin.IsZero() {
		self.Server = "https://" + o.Join.Address()
	}
	before, err := Open(o.StateDir)
	switch {
	case err == nil && before.joined.usedBefore(self.Token):
		return before, nil
	case err == nil:
		o.ID = cmp.Or(o.ID, before.joined.ID)
		self.Used = before.joined.tokens()
		o.Logger.Info("the node joins again with another token", "node", o.ID)
	case model.CodeOf(err) == model.Invalid:
		o.Logger.Warn("the node joins again because its stored credentials cannot be used", "err", err)
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	if self.ID, err = o.name(); err != nil {
		return nil, err
	}
	key, err := nodeKey(o.StateDir)
	if err != nil {
		return nil, err
	}
	return o.joinBy(ctx, self, key)
}

// name returns the name for the node.
func (o JoinOptions) name() (model.NodeID, error) {
	if o.ID != "" {
		return o.ID, nil
	}
	hostname, err := os.Hostname()
	if err != nil {
		return "", model.InvalidField("id", "the hostname cannot be read (%v): name the node with --id", err)
	}
	return model.NodeID(hostname), nil
}

// nodeKey reads the node's private key. It creates a new one if there is none, or if the file is damaged. A new key is
// on the disk before it is used.
func nodeKey(dir string) (*ecdsa.PrivateKey, error) {
	path := filepath.Join(dir, nodeKeyFile)
	text, err := keyfile.Read(path)
	if err == nil {
		if key, err := auth.DecodeKey(text); err == nil {
			return key, nil
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	key, err := auth.NewKey()
	if err != nil {
		return nil, fmt.Errorf("create the node's private key: %w", err)
	}
	if text, err = auth.EncodeKey(key); err != nil {
		return nil, err
	}
	return key, keyfile.Write(path, text)
}

// joinBy retries until the server answers, and stores the credentials.
func (o JoinOptions) joinBy(ctx context.Context, self joined, key *ecdsa.PrivateKey) (*Credentials, error) {
	csr, err := auth.NewRequest(key)
	if err != nil {
		return nil, fmt.Errorf("create a certificate request: %w", err)
	}
	p := loop.NewPauses(nil)
	for {
		answer, err := o.ask(ctx, self, csr)
		if err == nil {
			self.UID = answer.NodeUID
			return o.keep(self, key, answer)
		}
		if code := model.CodeOf(err); ctx.Err() != nil || code != model.Unavailable && code != model.Limit {
			return nil, err
		}
		select {
		case o.Waiting <- struct{}{}:
		default:
		}
		pause := min(p.Next(), 10*time.Second)
		o.Logger.Warn("the node has not joined yet", "node", self.ID, "err", err, "again_in", pause)
		if !delay.Sleep(ctx, pause) {
			return nil, err
		}
	}
}

// ask makes one attempt. It sends the token only to the server that issued it, which the pin identifies, and only if
// the clocks agree. The first request, for the time, contains no token.
func (o JoinOptions) ask(ctx context.Context, self joined, csr string) (*model.Joined, error) {
	token := o.Join.Token
	clock, err := o.client(self.Server, auth.Trust{Pin: token.Pin, AnyTime: true}, "")
	if err != nil {
		return nil, err
	}
	defer func() { _ = clock.Close() }()
	at, err := clock.ServerTime(ctx)
	if err != nil {
		return nil, err
	}
	if err := compareClocks(time.Now(), at); err != nil {
		return nil, err
	}
	api, err := o.client(self.Server, auth.Trust{Pin: token.Pin}, token.Text())
	if err != nil {
		return nil, err
	}
	defer func() { _ = api.Close() }()
	return api.JoinNode(ctx, model.JoinNodeInput{NodeID: self.ID, CSR: csr})
}

func (o JoinOptions) client(server string, trust auth.Trust, key string) (*client.Client, error) {
	options := client.Options{URL: server, Key: key, UserAgent: o.UserAgent, Transport: o.Transport}
	if !trust.Pin.IsZero() {
		options.Trust = func() auth.Trust { return trust }
	}
	return client.New(options)
}

// compareClocks returns INVALID if certificates could seem expired or not valid yet.
func compareClocks(here, there time.Time) error {
	off := here.Sub(there)
	which := "ahead of"
	if off < 0 {
		off, which = -off, "behind"
	}
	if off <= maxSkew {
		return nil
	}
	return model.Errorf(model.Invalid,
		"the clock of this machine (%s) is %s %s the server's (%s): synchronize both, for example with timedatectl set-ntp true, then join again",
		here.UTC().Format(time.RFC3339), off.Round(time.Second), which, there.UTC().Format(time.RFC3339))
}

// keep stores the credentials from the server's answer. The file that marks the node as joined is written last.
func (o JoinOptions) keep(self joined, key *ecdsa.PrivateKey, answer *model.Joined) (*Credentials, error) {
	c := &Credentials{dir: o.StateDir, joined: self, key: key}
	access, err := auth.ParseKey(answer.Key)
	if err != nil {
		return nil, model.Errorf(model.Internal,
			"the server accepted the node without returning a valid access key: see its log")
	}
	c.access = access.Text()
	if c.Secure() {
		if err := c.keep(model.Certificates{Certificate: answer.Certificate, CA: answer.CA}); err != nil {
			return nil, fmt.Errorf("store the node's certificate: %w", err)
		}
	}
	if err := keyfile.Write(filepath.Join(c.dir, accessKeyFile), []byte(c.access+"\n")); err != nil {
		return nil, err
	}
	if err := c.joined.write(c.dir); err != nil {
		return nil, err
	}
	o.Logger.Info("the node has joined", "node", self.ID, "uid", self.UID, "server", self.Server)
	return c, nil
}
