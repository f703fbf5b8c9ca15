package credentials

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/model"
)

// Files of a node that has joined, in the agent's state directory.
const (
	nodeKeyFile   = "node.key"    // its private key
	nodeCertFile  = "node.crt"    // its certificate; missing without TLS
	authorityFile = "ca.crt"      // the authorities that it trusts; missing without TLS
	accessKeyFile = "access.key"  // its access key
	joinedFile    = "joined.json" // written last: if it exists, the others are complete
)

// maxAuthorities is the maximum number of authorities that a node trusts.
const maxAuthorities = 16

// joined is the stored record of how a node joined.
type joined struct {
	Server string        `json:"server"` // its URL
	Token  string        `json:"token"`  // a hash of the token's secret
	UID    model.NodeUID `json:"uid"`
	ID     model.NodeID  `json:"id"` // the name with which it joined
	// Used are hashes of the tokens from earlier joins, the newest first. A command line may still contain one of them.
	Used []string `json:"used,omitempty"`
	// Local reports whether the server is, or was, on the node's own machine.
	Local bool `json:"local,omitempty"`
}

// maxUsedTokens is the maximum number of tokens that are remembered.
const maxUsedTokens = 64

// tokens returns the hashes of all tokens with which the node has joined, the newest first.
func (j joined) tokens() []string {
	all := append([]string{j.Token}, j.Used...)
	return all[:min(len(all), maxUsedTokens)]
}

func (j joined) usedBefore(token string) bool { return slices.Contains(j.tokens(), token) }

// Credentials identify a node that has joined. They are safe for concurrent use, and change when the certificate is
// renewed.
type Credentials struct {
	dir    string
	joined joined
	access string
	key    *ecdsa.PrivateKey
	files  map[string]string // content of the files that Open read, by name
	damage map[string]error  // why it read the copy of a file instead

	mu          sync.Mutex
	cluster     string           // UID of the node's cluster; empty: not known yet
	certificate *tls.Certificate // nil: the server has no TLS
	roots       []*x509.Certificate
}

// Open reads the credentials in an agent's state directory. If a file is damaged, it reads the copy that the
// agent has made. fs.ErrNotExist: the node has not joined; FORBIDDEN: other users can read a secret file; INVALID: a
// file is damaged or missing, and so is its copy.
func Open(dir string) (*Credentials, error) {
	c := &Credentials{dir: dir, files: map[string]string{}, damage: map[string]error{}}
	if _, err := os.Stat(filepath.Join(dir, joinedFile)); err != nil { // removed by a user who wants to join again
		return nil, fmt.Errorf("read the node's join record: %w", err)
	}
	if err := c.read(joinedFile, c.useJoined); err != nil {
		return nil, err
	}
	err := c.read(accessKeyFile, func(text []byte) error {
		access, err := auth.ParseKey(string(text))
		c.access = access.Text()
		return err
	})
	if err != nil {
		return nil, err
	}
	err = c.read(nodeKeyFile, func(text []byte) (err error) {
		c.key, err = auth.DecodeKey(text)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := c.readCertificates(); err != nil {
		return nil, err
	}
	c.cluster = identity.ClusterOf(dir, c.joined.UID)
	return c, nil
}

func (c *Credentials) useJoined(text []byte) error {
	var self joined
	if err := json.Unmarshal(text, &self); err != nil {
		return err
	}
	if self.UID == "" || self.Server == "" {
		return errors.New("it names no node or no server")
	}
	c.joined = self
	return nil
}

func (c *Credentials) readCertificates() error {
	if !c.Secure() {
		return nil
	}
	var authorities string
	err := c.read(authorityFile, func(text []byte) error {
		authorities = string(text)
		if _, err := auth.DecodeBundle(text); err != nil {
			return fmt.Errorf("read the server's certificate authorities: %w", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.read(nodeCertFile, func(text []byte) error {
		return c.use(model.Certificates{Certificate: string(text), CA: authorities})
	})
}

// broken returns the error for a file that cannot be used. A FORBIDDEN error already contains the next step.
func (c *Credentials) broken(file string, err error) error {
	if model.CodeOf(err) == model.Forbidden {
		return err
	}
	return model.Errorf(model.Invalid,
		"%s cannot be used: %w; restore it, or join the node again: run muster node forget %s and muster token "+
			"create with an ADMIN key, then muster agent --join TOKEN@HOST here, and muster instance adopt for its "+
			"instances, which continue to run",
		filepath.Join(c.dir, file), err, cmp.Or(string(c.joined.ID), "NAME"))
}

// use checks that certificates are for this node and its cluster, and replaces the present ones.
func (c *Credentials) use(issued model.Certificates) error {
	roots, err := auth.DecodeBundle([]byte(issued.CA))
	if err != nil {
		return fmt.Errorf("read the server's certificate authorities: %w", err)
	}
	own, err := auth.DecodeBundle([]byte(issued.Certificate))
	if err != nil {
		return fmt.Errorf("read the certificate issued by the server: %w", err)
	}
	who, ok := auth.IdentityOf(own[0])
	switch {
	case !ok || !who.IsNode() || who.Node != c.joined.UID || !c.key.PublicKey.Equal(own[0].PublicKey):
		return errors.New("the certificate issued by the server is not this node's")
	case len(roots) > maxAuthorities || who.ClusterUID != (auth.Trust{Roots: roots}).ClusterUID():
		return errors.New("the server's certificate authorities are not those of the node's cluster")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.roots = roots
	c.certificate = &tls.Certificate{Certificate: [][]byte{own[0].Raw}, PrivateKey: c.key, Leaf: own[0]}
	return nil
}

// keep replaces the present certificates and stores the new ones. Each file also works with the previous version of the
// other.
func (c *Credentials) keep(issued model.Certificates) error {
	if err := c.use(issued); err != nil {
		return err
	}
	return errors.Join(
		keyfile.Write(filepath.Join(c.dir, authorityFile), []byte(issued.CA)),
		keyfile.Write(filepath.Join(c.dir, nodeCertFile), []byte(issued.Certificate)),
	)
}

// Server returns the URL of the node's server.
func (c *Credentials) Server() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.joined.Server
}

// Key returns the text of the node's access key.
func (c *Credentials) Key() string { return c.access }

// NodeID returns the name with which the node joined. It changes only when the node joins again.
func (c *Credentials) NodeID() model.NodeID { return c.joined.ID }

// UID returns the UID of the node.
func (c *Credentials) UID() model.NodeUID { return c.joined.UID }

// Trust returns the authorities by which the node recognises its server.
func (c *Credentials) Trust() auth.Trust {
	c.mu.Lock()
	defer c.mu.Unlock()
	return auth.Trust{Roots: c.roots}
}

// Secure reports whether the server uses TLS, and the node therefore has a certificate. It is false for nil.
func (c *Credentials) Secure() bool {
	return c != nil && strings.HasPrefix(c.Server(), "https:")
}

// own returns the node's present certificate.
func (c *Credentials) own() (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.certificate == nil {
		return nil, errors.New("the node has no certificate")
	}
	return c.certificate, nil
}

// Party returns the node as one end of a TLS connection.
func (c *Credentials) Party() auth.Party { return auth.Party{Trust: c.Trust, Certificate: c.own} }
