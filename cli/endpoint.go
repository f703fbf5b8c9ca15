package cli

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/textfile"
	"github.com/muster-cloud/muster/keyfile"
	"github.com/muster-cloud/muster/local"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/auth"
)

// keyVariable is the environment variable for an access key. There is no such flag, because other users can see the
// command lines of processes.
const keyVariable = "MUSTER_KEY"

// maxCAFile is the maximum size of a file with certificates, in bytes.
const maxCAFile = 16 << 20

// endpoint is the server that a command connects to, with the credentials for it.
type endpoint struct {
	url   string
	local *localServer            // nil: not a server that announced itself on this machine
	first bool                    // the key is the server's own ADMIN key
	named bool                    // the server was named by a flag, a variable or a context
	key   string                  // empty: none found
	from  string                  // source of the key, for messages
	keep  func(text string) error // replaces the key at its source; nil: not possible
	roots []*x509.Certificate     // authorities to verify the server; nil: this machine's
	note  string                  // explains why no key was found
	here  []local.Server          // the servers on this machine, if none of them was chosen
}

// noteGiven records which flags were given before variables are read, because a flag takes precedence over every
// variable, even of another setting.
func (a *app) noteGiven(c *cobra.Command) {
	a.serverGiven, a.contextGiven = c.Flags().Changed("server"), c.Flags().Changed("context")
}

// resolveEndpoint returns the server and its credentials. The result is cached.
func (a *app) resolveEndpoint() (*endpoint, error) {
	if a.endpoint == nil {
		t, err := a.findEndpoint()
		if err != nil {
			return nil, err
		}
		a.endpoint = t
	}
	return a.endpoint, nil
}

// findEndpoint looks for a key in MUSTER_KEY, --key-file, the context and the local server's ADMIN key, in this order.
// The last two belong to one server and are never sent to another.
func (a *app) findEndpoint() (*endpoint, error) {
	t, context, err := a.chooseServer()
	if err != nil {
		return nil, err
	}
	return t, a.fill(t, context)
}

// fill finds the key and the certificates for a server. context is nil if none belongs to it.
func (a *app) fill(t *endpoint, context *configContext) (err error) {
	if t.local, err = a.findLocalServer(t); err != nil {
		return err
	}
	if err := a.findKey(t, context); err != nil {
		return err
	}
	return a.findTrust(t, context)
}

// chooseServer returns the selected server and its context, if it has one.
func (a *app) chooseServer() (*endpoint, *configContext, error) {
	context, err := a.chooseContext()
	if err != nil {
		return nil, nil, err
	}
	server, _ := a.std.LookupEnv(variableOf("server"))
	variable, _ := a.std.LookupEnv(variableOf("context"))
	// During completion, flags are parsed after noteGiven.
	serverGiven := a.serverGiven || a.server != cmp.Or(server, client.DefaultURL)
	contextGiven := a.contextGiven || a.context != variable
	named := serverGiven || server != "" && !contextGiven
	switch {
	case context == nil:
		return &endpoint{url: a.server, named: named}, nil, nil
	case !named:
		return &endpoint{url: context.Server, named: true}, context, nil
	case context.covers(a.server):
		return &endpoint{url: a.server, named: true}, context, nil
	case serverGiven && contextGiven:
		return nil, nil, usageError(
			"--server is %s, but the context %s is for %s; remove one of them", a.server, context.Name, context.Server)
	}
	return &endpoint{url: a.server, named: true}, nil, nil
}

func (a *app) chooseContext() (*configContext, error) {
	server, _ := a.std.LookupEnv(variableOf("server"))
	s, err := a.load()
	switch {
	case errors.Is(err, fs.ErrPermission) && a.context == "": // HOME can belong to another user after su or sudo
		return nil, nil
	case err != nil:
		return nil, err
	case a.context != "":
		return s.require(a.context)
	case s.Current != "" && !a.serverGiven && server == "": // a misspelled name must not select the default server
		return s.require(s.Current)
	}
	return s.find(s.Current), nil
}

// localServer is a server on this machine, with the address to reach it.
type localServer struct {
	local.Server
	at netip.AddrPort
}

// serversHere returns the servers on this machine.
func (a *app) serversHere() []local.Server { return local.Servers(local.Lookup(a.std.LookupEnv)) }

// findLocalServer returns the local server with the endpoint's URL, or nil. If the user named no server and exactly one
// runs here on another address, it uses that one.
func (a *app) findLocalServer(t *endpoint) (*localServer, error) {
	u, err := url.Parse(t.url)
	if _, invalid := origin(t.url); err != nil || invalid != nil {
		return nil, nil // the client reports the invalid URL
	}
	// origin has validated it
	port, _ := strconv.ParseUint(cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]), 10, 16)
	servers := a.serversHere()
	for _, s := range servers {
		if at, ok := s.At(u.Hostname(), uint16(port)); ok && (at.Addr().IsLoopback() || u.Scheme == "https" && s.CAFile != "") {
			u.Host = at.String() // an IP address, because a name can also resolve to another machine
			t.url = u.String()
			return &localServer{s, at}, nil
		}
	}
	if t.named || len(servers) != 1 {
		t.here = servers
		return nil, nil
	}
	return t.useLocalServer(servers[0]), nil
}

// useLocalServer makes a local server the endpoint, if the key can be sent there safely.
func (t *endpoint) useLocalServer(s local.Server) *localServer {
	if at, ok := s.Loopback(); ok {
		t.url = "http://" + at.String()
		return &localServer{s, at}
	}
	if s.CAFile == "" {
		return nil
	}
	t.url = "https://" + s.Addr.String()
	return &localServer{s, s.Addr}
}

func (a *app) findKey(t *endpoint, context *configContext) error {
	if text, _ := a.std.LookupEnv(keyVariable); text != "" {
		return t.useKey(text, keyVariable)
	}
	if a.keyFile != "" {
		return t.useKeyFile(a.keyFile)
	}
	if context != nil && context.Key != "" {
		t.keep = func(text string) error {
			return a.editContext(context.Name, func(_ *config, c *configContext) { c.Key = text })
		}
		return t.useKey(context.Key, "context "+context.Name)
	}
	if t.local == nil {
		return nil
	}
	return t.useAdminKey(t.local.KeyFile)
}

// useKeyFile uses the key in the file of --key-file.
func (t *endpoint) useKeyFile(path string) error {
	text, err := keyfile.ReadText(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && model.Redacted(path) != path:
		return usageError("--key-file takes the name of a file, but got a key; pass the key in %s", keyVariable)
	case errors.Is(err, fs.ErrNotExist):
		return usageError("there is no key file %s; see --key-file", path)
	case err != nil:
		return err
	}
	return t.useKey(string(text), path)
}

// useAdminKey uses the ADMIN key that a local server created at its first start.
func (t *endpoint) useAdminKey(path string) error {
	text, err := keyfile.ReadText(path)
	switch {
	case errors.Is(err, fs.ErrPermission):
		t.note = fmt.Sprintf("only the user of the server on this machine can read %s", path)
		return nil
	case errors.Is(err, fs.ErrNotExist):
		t.note = fmt.Sprintf("the file %s of the server on this machine does not exist", path)
		return nil
	case err != nil:
		return err
	}
	t.first, t.keep = true, func(text string) error { return keyfile.Replace(path, []byte(text+"\n")) }
	return t.useKey(string(text), path)
}

// useKey uses a key after checking its format, so that other texts are never sent.
func (t *endpoint) useKey(text, from string) error {
	key, err := auth.ParseKey(text)
	if err != nil {
		return model.Errorf(model.CodeOf(err), "%s: %w", from, err)
	}
	t.key, t.from = key.Text(), from
	return nil
}

// findTrust loads the certificates to verify the server with: from --ca, the context or the local server. Otherwise
// this machine's authorities are used.
func (a *app) findTrust(t *endpoint, context *configContext) (err error) {
	var text []byte
	switch {
	case a.caFile != "":
		if text, err = textfile.Read(a.caFile, maxCAFile); err != nil {
			return usageError("--ca cannot be read: %w", err)
		}
	case context != nil && context.CA != "":
		text = []byte(context.CA)
	case t.local != nil && t.local.CAFile != "":
		if text, err = os.ReadFile(t.local.CAFile); err != nil {
			return nil // not needed on loopback; otherwise the handshake fails
		}
	default:
		return nil
	}
	roots, err := auth.DecodeBundle(text)
	if err != nil {
		return usageError("the certificates to verify %s with cannot be read: %w; see --ca", t.url, err)
	}
	t.roots = roots
	return nil
}

// warnOfPlainText warns if the access key would be sent unencrypted to another machine.
func (a *app) warnOfPlainText(t *endpoint) {
	u, err := url.Parse(t.url)
	if err != nil || t.key == "" || u.Scheme != "http" {
		return
	}
	if ip, err := netip.ParseAddr(u.Hostname()); u.Hostname() == "localhost" || err == nil && ip.Unmap().IsLoopback() {
		return
	}
	a.say("WARNING: %s is not encrypted: anyone on the network path can read the access key; use https",
		redacted(t.url))
}

// options returns client options for the endpoint. With a cluster's own authority, the server is verified at any
// address; otherwise its certificate has to match the host name.
func (t *endpoint) options(timeout time.Duration) client.Options {
	o := client.Options{URL: t.url, Key: t.key, UserAgent: "muster/" + version(), Timeout: timeout, Within: timeout}
	if len(t.roots) > 0 {
		o.Trust = func() auth.Trust { return auth.Trust{Roots: t.roots} }
	}
	return o
}

// explain adds the source of the key to an authentication error, and advice to a connection error.
func (a *app) explain(err error) error {
	switch {
	case a.endpoint == nil:
		return err
	case model.CodeOf(err) == model.Unauthenticated && a.keyHasAppeared():
		return model.Errorf(model.Unavailable,
			"the server at %s was still starting; run the command again", redacted(a.endpoint.url))
	case model.CodeOf(err) == model.Unauthenticated:
		return a.endpoint.explain(err)
	case model.CodeOf(err) == model.Unavailable:
		return a.endpoint.explainNoServer(err)
	}
	return err
}

// keyHasAppeared reports whether the command found no key, but would find one now: the server on this machine has
// announced itself while the command was connecting.
func (a *app) keyHasAppeared() bool {
	now := &endpoint{url: a.endpoint.url, named: true}
	return a.endpoint.key == "" && a.fill(now, nil) == nil && now.first
}

func (t *endpoint) explain(err error) error {
	if t.key != "" {
		return model.Errorf(model.Unauthenticated, "%w (the key is from %s)", err, t.from)
	}
	note := ""
	if t.note != "" {
		note = " (" + t.note + ")"
	}
	return model.Errorf(model.Unauthenticated,
		"%s requires an access key, and none was found%s; run muster login %s, set MUSTER_KEY or --key-file, or run "+
			"this on the server's machine as its user or root", t.url, note, t.url)
}
