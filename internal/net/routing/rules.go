package routing

import (
	"encoding/json"
	"net/netip"
	"time"
)

// NotEnabled names the untranslated protection of a service that lacks this label of Traefik.
const NotEnabled = "traefik.enable"

// Rules has the settings of a route that the first ingresses lack.
type Rules struct {
	Headers   []Header   `json:"headers,omitempty"`
	Redirects []Redirect `json:"redirects,omitempty"`
	Rate      *Rate      `json:"rate,omitempty"` // nil: no limit
	Auth      *Auth      `json:"auth,omitempty"` // nil: no forward authentication
}

// IsZero reports whether there is no rule.
func (r Rules) IsZero() bool {
	return len(r.Headers)+len(r.Redirects) == 0 && r.Rate == nil && r.Auth == nil
}

// Header replaces a header of responses. An empty value removes it.
type Header struct {
	Name  string `json:"name"` // in canonical form
	Value string `json:"value"`
}

// Redirect replaces the first match of a regular expression in the URL of a request.
type Redirect struct {
	Pattern   string `json:"pattern"`
	Target    string `json:"target"`
	Permanent bool   `json:"permanent,omitempty"`
}

// Rate lets a client send Burst requests at once, and one more after each Interval.
type Rate struct {
	Interval time.Duration `json:"interval"`
	Burst    int           `json:"burst"`
}

// Auth is the app that admits the requests of a route.
type Auth struct {
	URL string `json:"url"`
	// Route has App, Stopped, Port and Protocol.
	Route Route `json:"route"`
	// Headers are copied from its answer to the request. They are in canonical form.
	Headers []string `json:"headers,omitempty"`
}

// NoAddresses returns the value of Route.AllowFrom with which every version of the ingress refuses all requests.
func NoAddresses() []netip.Prefix { return []netip.Prefix{{}} }

type plainRoute Route

// wireRoute is a Route as JSON. If it has rules, AllowFrom allows no address. Servers, agents and the stored routes of
// a node share this format, and an ingress without rules can still run after an upgrade that skips releases.
type wireRoute struct {
	plainRoute
	AllowFromWithRules []netip.Prefix `json:"allowFromWithRules,omitempty"`
}

// MarshalJSON encodes the route so that a reader which ignores its rules refuses its requests.
func (r *Route) MarshalJSON() ([]byte, error) {
	wire := wireRoute{plainRoute: plainRoute(*r)}
	if !r.Rules.IsZero() {
		wire.AllowFromWithRules = r.AllowFrom
		wire.AllowFrom = NoAddresses()
	}
	return json.Marshal(wire)
}

// UnmarshalJSON decodes the result of MarshalJSON.
func (r *Route) UnmarshalJSON(text []byte) error {
	var wire wireRoute
	err := json.Unmarshal(text, &wire)
	*r = Route(wire.plainRoute)
	if !r.Rules.IsZero() {
		r.AllowFrom = wire.AllowFromWithRules
	}
	return err
}
