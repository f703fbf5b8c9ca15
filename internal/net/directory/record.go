package directory

import (
	"net/netip"
	"slices"
	"time"
)

// App is the record of an app. Records are shared and must not be modified. Their names are in lower case.
type App struct {
	ID      string `json:"id"`
	Project string `json:"project"`
	Name    string `json:"name"`
	// Address is the stable address. It is invalid if none was free.
	Address  netip.Addr `json:"address,omitzero"`
	Aliases  []string   `json:"aliases,omitempty"`
	Networks []string   `json:"networks,omitempty"`
	// Hosted reports that the app has a host, so the ingress of any node may send requests to its replicas.
	Hosted bool `json:"hosted,omitempty"`
	// Needs names the apps of the project that this one depends on, and NeedsHealthy those that have to be healthy.
	Needs        []string `json:"needs,omitempty"`
	NeedsHealthy []string `json:"needsHealthy,omitempty"`
	// RequestGrace is the longest one that a host of the app sets, or 0.
	RequestGrace time.Duration `json:"requestGrace,omitempty"`
	// StreamGrace is the time after which an ingress ends its streams to a replica that is Down; 0: never.
	StreamGrace time.Duration `json:"streamGrace,omitempty"`
}

// Member is the record of an instance, from its placement until its termination.
type Member struct {
	ID      string     `json:"id"`
	Node    string     `json:"node"` // uid
	Machine string     `json:"machine"`
	Address netip.Addr `json:"address"`
	Project string     `json:"project"`
	// Original is the project of which its own is a copy, or empty. For it, the names of that one lead into the copy.
	Original string `json:"original,omitempty"`
	// Names has the names of an instance outside of apps: its own, and those of its services with their aliases.
	Names []Name `json:"names,omitempty"`

	// App is the id of a replica's app, Number its number from 1, and Port its port or 0.
	App    string `json:"app,omitempty"`
	Number int    `json:"number,omitempty"`
	Port   int    `json:"port,omitempty"`
	State  State  `json:"state,omitempty"`
	// Release is the number of a replica's release; 0 if it is unknown.
	Release int `json:"release,omitempty"`

	// Groups lists the sets of senders that the instance belongs to: its project, its app and its networks.
	Groups []string `json:"groups,omitempty"`
	// Closed reports that the instance accepts connections only from instances with one of the groups in Accepts.
	Closed  bool     `json:"closed,omitempty"`
	Accepts []string `json:"accepts,omitempty"`
	// Outsiders lists the networks outside the cluster that the instance accepts although the cluster is Guarded.
	Outsiders []netip.Prefix `json:"outsiders,omitempty"`
	// Routes reports that the instance may configure its network, and so may send from other addresses than its own.
	Routes bool `json:"routes,omitempty"`
}

// Name is a name of an instance outside of apps.
type Name struct {
	Name  string `json:"name"`
	Port  int    `json:"port,omitempty"`
	State State  `json:"state,omitempty"`
}

// State ranks the instances that share a name. A higher state is preferred.
type State int

// The states. Their numbers are part of the format.
const (
	Down      State = 0 // has ended, is ending or is lost
	Starting  State = 1 // does not run yet, or its release is not admitted yet
	Running   State = 2 // gets connections while no other is published
	Published State = 3
)

// Admits reports whether the filter lets a sender connect to m.
func (m *Member) Admits(sender *Member) bool {
	return !m.Closed || sender.inAny(m.Accepts)
}

func (m *Member) inAny(groups []string) bool {
	return slices.ContainsFunc(groups, func(g string) bool { return slices.Contains(m.Groups, g) })
}

// Cluster has the facts that belong to no record.
type Cluster struct {
	Network netip.Prefix `json:"network,omitzero"` // of all instances
	// Blocks lists the /24 networks of the stable addresses.
	Blocks []netip.Prefix `json:"blocks,omitempty"`
	// Filtered reports that at least one project is closed.
	Filtered bool `json:"filtered,omitempty"`
	// Guarded reports that machines outside the cluster reach neither closed projects nor the other networks of a node.
	// With GuardsOpen, they do not reach open projects either.
	Guarded    bool `json:"guarded,omitempty"`
	GuardsOpen bool `json:"guardsOpen,omitempty"`
	// Routers has the uids of the nodes that forward between their networks nevertheless.
	Routers []string `json:"routers,omitempty"`
	// Ingresses has the bridge addresses of a few nodes that answer for hosts at port 443.
	Ingresses []netip.Addr `json:"ingresses,omitempty"`
}

// Update is a change of a directory.
type Update struct {
	// Complete reports that the update has all records, and replaces the directory.
	Complete    bool      `json:"complete,omitempty"`
	Cluster     *Cluster  `json:"cluster,omitempty"` // nil: unchanged
	Apps        []*App    `json:"apps,omitempty"`
	Members     []*Member `json:"members,omitempty"`
	GoneApps    []string  `json:"goneApps,omitempty"`
	GoneMembers []string  `json:"goneMembers,omitempty"`
	// Hosts has names of hosts, and whether instances may be led to an ingress for them.
	Hosts     map[string]bool `json:"hosts,omitempty"`
	GoneHosts []string        `json:"goneHosts,omitempty"`
	// Feed has the part of the discovery feed that instances resolve, by opaque keys.
	Feed     map[string]FeedRecord `json:"feed,omitempty"`
	GoneFeed []string              `json:"goneFeed,omitempty"`
	// Mark is set if the server waits to reuse addresses. A node reports it once it has stored and applied the update.
	Mark string `json:"mark,omitempty"`
}

// Len returns the number of records in the update. Cluster counts as one.
func (u *Update) Len() int {
	n := len(u.Apps) + len(u.Members) + len(u.GoneApps) + len(u.GoneMembers) + len(u.Hosts) + len(u.GoneHosts)
	n += len(u.Feed) + len(u.GoneFeed)
	if u.Cluster != nil {
		n++
	}
	return n
}
