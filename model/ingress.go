package model

import (
	"fmt"
	"strings"
	"time"
)

// IngressLabel is the label of nodes whose value IngressOff makes a node free the ports of its ingress.
const (
	IngressLabel = "ingress"
	IngressOff   = "off"
)

// The codes of the conditions of a node's ingress.
const (
	// IngressPortInUse: another program has a port of the ingress, or had it in the last two minutes.
	IngressPortInUse = "INGRESS_PORT_IN_USE"
	// IngressFailed: the ingress cannot start, open a port or store its routes.
	IngressFailed = "INGRESS_FAILED"
)

// HostNotServed is the code of the problem that requests to a domain keep failing. It is critical if probes fail on all
// replicas.
const HostNotServed = "HOST_NOT_SERVED"

// HostInMaintenance is the code of the notice that a domain's app answers with status 503 and Retry-After.
const HostInMaintenance = "HOST_IN_MAINTENANCE"

// The further kinds of links from a URL to an app, where LinkRoute follows LinkIngress.
const (
	LinkDNS         LinkKind = "DNS"
	LinkCertificate LinkKind = "CERTIFICATE"
	LinkIngress     LinkKind = "INGRESS"
	LinkReplica     LinkKind = "REPLICA"
	LinkCheck       LinkKind = "CHECK"
)

// IngressFeature returns the feature of an agent that offers an ingress on two ports.
func IngressFeature(httpPort, httpsPort int) string {
	return fmt.Sprintf("ingress-%d-%d", httpPort, httpsPort)
}

// IngressPorts returns the ports of the node's IngressFeature, or zeros if its agent offers no ingress.
func (n *Node) IngressPorts() (httpPort, httpsPort int) {
	for _, feature := range n.Features {
		if ports, ok := strings.CutPrefix(feature, "ingress-"); ok {
			if _, err := fmt.Sscanf(ports, "%d-%d", &httpPort, &httpsPort); err == nil {
				return httpPort, httpsPort
			}
		}
	}
	return 0, 0
}

// AccessLogKey returns the name under which nodes store the requests to the app.
func (a *App) AccessLogKey() string { return a.LogKey() + "-access" }

// Ingress describes the nodes that answer for hosts, and where certificates come from.
type Ingress struct {
	Nodes         []IngressNode `json:"nodes"`
	InternalRoot  string        `json:"internalRoot"` // PEM; empty until a host needs it
	ACMEDirectory string        `json:"acmeDirectory"`
}

// IngressNode says whether a node answers for hosts.
type IngressNode struct {
	Node      NodeID `json:"node"`
	Addr      string `json:"addr"`
	HTTPPort  int    `json:"httpPort"`
	HTTPSPort int    `json:"httpsPort"`
	Serving   bool   `json:"serving"`
	Reason    string `json:"reason"` // why it does not serve
}

// ReportIngressInput has the state of a node's ingress, and its requests since the last report.
type ReportIngressInput struct {
	UID         NodeUID `json:"uid"`
	Incarnation int64   `json:"incarnation"`
	// Sequence grows with each report. The requests of a report that repeats it are not counted again.
	Sequence int64  `json:"sequence"`
	Applied  int64  `json:"applied"` // the revision of the table that the ingress uses
	Problem  string `json:"problem"` // why it does not listen for HTTPS; empty if it does
	// Unreachable lists the replicas that it cannot connect to, as ADDRESS:PORT.
	Unreachable []string            `json:"unreachable,omitempty"`
	Requests    []RequestCountInput `json:"requests,omitempty"`
	Outages     []HostOutageInput   `json:"outages,omitempty"`
}

// HostOutageInput describes a host whose requests keep failing on one node.
type HostOutageInput struct {
	Host    string `json:"host"`    // NAME[/PATH]
	App     AppID  `json:"app"`     // that of the host, or of its forward authentication
	Cause   string `json:"cause"`   // the schema lists the values
	Replica string `json:"replica"` // one that fails; may be empty
	Partial bool   `json:"partial"` // other replicas still answer
	// Paths is the number of paths that fail while most requests succeed; 0 for any other outage.
	Paths int `json:"paths,omitempty"`
	// Status is the server error with which the replica answers the front page; 0 if that is not the cause.
	Status int `json:"status,omitempty"`
	// Since is when the first failed request began, by the node's clock; zero if that is unknown.
	Since time.Time `json:"since,omitzero"`
}

// RequestCountInput counts the requests to an app.
type RequestCountInput struct {
	App AppID `json:"app"`
	// Statuses has five counts, for the status codes 1xx to 5xx.
	Statuses []int64 `json:"statuses"`
	// Latencies has one count for each of LatencyBounds and one for longer times. Each request is in only one.
	Latencies []int64 `json:"latencies"`
	Seconds   float64 `json:"seconds"` // the sum of the latencies
}

// LatencyBounds returns the upper bounds, in seconds, for counting the time until the header of a response.
func LatencyBounds() []float64 {
	return []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30}
}

// RequestStats describes the requests to an app in the last five minutes.
type RequestStats struct {
	Count        int64   `json:"count"`
	ClientErrors int64   `json:"clientErrors"`
	ServerErrors int64   `json:"serverErrors"`
	MedianMs     float64 `json:"medianMs"`
	P99Ms        float64 `json:"p99Ms"`
}
