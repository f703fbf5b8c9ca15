package client

import (
	"crypto/tls"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/protocol/readahead"
	"github.com/muster-cloud/muster/model"
)

// DefaultURL is the default address of a server.
const DefaultURL = "http://127.0.0.1:9000"

// Options configure a Client. The zero value works.
type Options struct {
	// URL of the server, http or https (or ws, wss); default DefaultURL. Its path is that of the API, by default
	// /graphql, or the path below which a proxy serves the server.
	URL string
	Key string // access key or join token; default none
	// Trust verifies the server's certificate. Default: the system's authorities, with the host name in URL.
	Trust     TrustFunc
	UserAgent string        // default "muster-client"
	Timeout   time.Duration // for each attempt of a call, and for connecting a watch; default 10 s
	Within    time.Duration // for a call with all attempts; default no limit besides the context
	Tries     uint          // maximum attempts of a call that is safe to repeat; default 4
	// Transport also provides the dialer, proxy and TLS settings of watches. Default: with the environment's proxies.
	Transport *http.Transport
	// Servers has HOST:PORT of the cluster's servers, which the client tries by https when the one in use does not
	// answer for 2 s. If Trust has the cluster's authority, the client learns them from each answer. Default: none.
	Servers []string
	// OnServers is called when the client has learned other servers, so that a program can store them for its next
	// start. It must not call the client. Default: none.
	OnServers func(addresses []string)
	// Replaced has the ids of groups of servers that a recovery has replaced. Such servers refuse this client. It also
	// learns the ids from a recovered server. Default: none.
	Replaced []string
	// OnReplaced stores the value of Replaced for the program's next start. After an error it is called again with the
	// next answer. It must not call the client. Default: none.
	OnReplaced func(groups []string) error
	// Consent is asked when the server refuses a mutation for risks. Default: the call returns that refusal; see
	// WithAcknowledge.
	Consent Consent
}

// TrustFunc returns the trusted authorities. It is called for each new connection, so that it can return a new
// authority. It has to be safe for concurrent use.
type TrustFunc = func() Trust

// Trust has the certificate authorities that a client trusts, in its field Roots.
type Trust = auth.Trust

// Client talks to one cluster. Its methods are safe for concurrent use.
type Client struct {
	endpoint        atomic.Pointer[url.URL]
	located         atomic.Pointer[url.URL] // the endpoint, once locate has found the API there
	options         Options
	once, repeating caller // for the operations that are sent once, and those that are safe to repeat
	removing        caller // for those among the latter that delete something, and return no object
	routine         caller // for the operations that an agent repeats by itself

	documents documents
	servers   servers
	replaced  replacedGroups

	windowGrowth atomic.Int64 // see maxExecGrowth

	beatSockets sync.Map // of *beatSocket, by the uid of their node
	links       sync.Map // of *nodelink.Link, likewise
}

// New returns a client without connecting. It returns INVALID for an invalid URL.
func New(o Options) (*Client, error) {
	if o.URL == "" {
		o.URL = DefaultURL
	}
	endpoint, err := parseURL(o.URL)
	if err != nil {
		return nil, err
	}
	if o.UserAgent == "" {
		o.UserAgent = "muster-client"
	}
	if o.Timeout <= 0 {
		o.Timeout = 10 * time.Second
	}
	if o.Tries == 0 {
		o.Tries = 4
	}
	if o.Transport == nil {
		o.Transport = &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: o.Trust == nil, IdleConnTimeout: 90 * time.Second}
	}
	if o.Trust != nil {
		o.Transport = o.Transport.Clone()
		o.Transport.TLSClientConfig = o.verify()
	}
	// A transport sets up HTTP/2 at its first use, which changes TLSClientConfig while other calls read it.
	_ = o.Transport.Clone() // counts as that use
	c := &Client{options: o}
	c.servers.known = slices.Clone(o.Servers)
	c.replaced.load(o.Replaced)
	c.endpoint.Store(endpoint)
	api := readahead.Client{
		Client:  adapting{graphql.NewClient(endpoint.String(), doer{c}), &c.documents},
		Timeout: o.Timeout,
	}
	c.once = caller{client: c, api: api, isPatient: true}
	c.routine = caller{client: c, api: api}
	c.removing = caller{client: c, api: api, repeats: true, removes: true}
	c.repeating = caller{client: c, api: api, repeats: true}
	return c, nil
}

// verify returns the TLS settings that verify the server.
func (o Options) verify() *tls.Config {
	if trust := o.Trust(); !trust.OfCluster() {
		return auth.CallNamed(trust.Roots)
	}
	return auth.Party{Trust: o.Trust}.CallServer()
}

// parseURL parses the address of a server. It returns INVALID for an invalid one.
func parseURL(text string) (*url.URL, error) {
	endpoint, err := url.Parse(text)
	if err == nil {
		if scheme, ok := map[string]string{"ws": "http", "wss": "https"}[endpoint.Scheme]; ok {
			endpoint.Scheme = scheme
		}
	}
	if err != nil || endpoint.Host == "" || (endpoint.Scheme != "http" && endpoint.Scheme != "https") {
		return nil, model.InvalidField("url",
			"%q is not the address of a server: use one such as %s", text, DefaultURL)
	}
	if endpoint.Path == "" || endpoint.Path == "/" {
		endpoint.Path = apiPath
	}
	return endpoint, nil
}

// URL returns the endpoint for calls. The first call appends /graphql to the path of a proxy.
func (c *Client) URL() string { return c.address().String() }

func (c *Client) address() *url.URL { return c.endpoint.Load() }

// MoveTo switches new calls and watches to another address of the same server. Those that are running end with their
// connections. It returns INVALID for an invalid URL.
func (c *Client) MoveTo(text string) error {
	endpoint, err := parseURL(text)
	if err != nil {
		return err
	}
	c.endpoint.Store(endpoint)
	c.options.Transport.CloseIdleConnections()
	return nil
}

// Close closes idle connections. Running calls and watches continue.
func (c *Client) Close() error {
	c.options.Transport.CloseIdleConnections()
	return nil
}

// header returns the headers of all requests, including those of watches.
func (c *Client) header() http.Header {
	h := http.Header{"User-Agent": {c.options.UserAgent}}
	if c.options.Key != "" {
		h.Set("Authorization", c.authorization())
	}
	c.replaced.addTo(h)
	return h
}

func (c *Client) authorization() string { return "Bearer " + c.options.Key }

// doer sends genqlient's requests.
type doer struct{ c *Client }

func (d doer) Do(req *http.Request) (*http.Response, error) {
	maps.Copy(req.Header, d.c.header())
	req.Header.Set("Accept", "application/json")
	if err := addExtensions(req); err != nil {
		return nil, err
	}
	api, err := d.c.locate(req.Context())
	if err != nil {
		return nil, err
	}
	req.URL, req.Host = new(*api), api.Host
	resp, err := d.c.exchange(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		d.c.learn(strings.Split(resp.Header.Get(model.ServersHeader), ","))
	}
	return resp, nil
}
